# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root and LAB are those of lab.sh
# For tests/machines/os-*: one machine with PPN OS in QEMU, in the network of a lab whose node n1 is a Debian member.
# The tests have what its owner has: the screen, the keyboard, the disks and the pool.
# shellcheck source=tests/lib/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/lab.sh"
: "${PPN_BIN:=$root/build/release/bin}" "${PPN_IMAGES:=$root/build/images}"
"$root/tools/install-packages" run image os test test-all || exit 1
export MTOOLS_SKIP_CHECK=1
work=$(mktemp -d /var/tmp/ppn-os.XXXXXX)
switch=ppn-$LAB-switch
step_s=300 # of an idle machine, for anything but a transfer of a release
# The firmware is bios, uefi, or secure: UEFI with Microsoft's keys. The CPU has only x86-64-v1, and no SVM:
# without nested paging, a KVM guest can stop the whole emulated machine.
firmware=bios tpm=0 iommu=0 cpu=qemu64,-svm memory=1G
devices=() # more arguments of QEMU, in pairs of option and value
router_options=() # more arguments of dnsmasq

# These save the emulator's time, and let a machine start while other tests have the CPU.
quick_options="norandmaps mitigations=off cryptomgr.notests init_on_alloc=0 no_timer_check nowatchdog audit=0"
quick_options+=" initcall_blacklist=ftrace_check_for_weak_functions,trace_eval_init,init_kprobe_trace"
quick_options+=" systemd.default_timeout_start_sec=900 kvm.halt_poll_ns=0"
# QEMU does not let this watchdog reset the machine. That driver would give its USB NIC a new MAC address at each boot.
quick_options+=" modprobe.blacklist=iTCO_wdt,cdc_subset"

end_os() {
    local status=$?
    if [[ $status = 1 && -e $work/qemu.pid ]]; then
        echo "---- the screen" && screen read | grep .
        echo "---- the serial console" && tail -n 60 "$work/serial" | tr -d '\r\033'
    fi
    [ -z "${power-}" ] || cut_power
    rm -rf --one-file-system "$work"
    return $status
}
trap 'end_os; leave' EXIT

# Sets $image and $release to what COMMAND writes into $folder. All clones share it, and each NAME keeps its last two keys.
# A machine refuses a release older than its own, so this is built again if it is older than the image that the test got before.
cached_image() { # NAME KEY COMMAND...
    local cache=${XDG_CACHE_HOME:-$HOME/.cache}/ppn/os-images/$1 before=${release-} lock
    local folder=$cache/${2:0:16}
    image=$folder/ppn-os.img release=$folder/ppn-os.release
    mkdir -p "$folder"
    exec {lock}>"$cache.lock"
    flock "$lock"
    if [[ ! -e $release || $release -ot $before ]]; then
        say "building PPN OS: $1"
        rm -f "$release"
        "${@:3}" {lock}>&- </dev/null || fail "no image"
    fi
    touch "$folder"
    stat -c '%Y %n' "$cache"/* | sort -rn | tail -n +3 | cut -d ' ' -f 2- | xargs -rd '\n' rm -rf
    exec {lock}>&-
    tar -xf "$release" -C "$work" --occurrence vmlinuz
}
build_image() { "$1/tools/os-image" --output "$folder" "${@:2}"; } # SOURCE [OPTION...]
content_of() { # FOLDER PATH...: the same in every clone
    (cd "$1" && find "${@:2}" -type f \( -executable -print -o -true \) -exec sha256sum {} + | LC_ALL=C sort)
}

# Fills $work/added. tests/support/os/quick logs to the serial port, and accepts the speed of an emulated KVM.
prepare_additions() { # FOLDER-IN-tests/support/os
    local file
    rm -rf "$work/added" && cp -r "$root/tests/support/os/$1" "$work/added" || fail "no additions"
    for file in /usr/sbin/hostapd $(ldd /usr/sbin/hostapd | grep -o '/[^ ]*'); do install -D -t "$work/added/opt/hostapd" "$file"; done
}

os_image() { # NAME [FOLDER-IN-tests/support/os [ARGUMENT OF THE KERNEL]]
    local deb key options=()
    deb=${PPN_DEB:-$("$root/tools/package" </dev/null)} || fail "tools/package"
    [ $# = 1 ] || { prepare_additions "$2" && options=(--no-firmware --options "$quick_options ${3-}"); }
    key=$({ cat "$deb" && echo "${options[*]}" && content_of "$root" os tools/os-image ${2:+"tests/support/os/$2"}; } | sha256sum)
    cached_image "$1" "$key" build_image "$root" --deb "$deb" "${options[@]}" ${2:+--add "$work/added"}
}
quick_image() { os_image quick quick; }

# That commit's own tools build it, with a cache of their own, since they would delete today's.
build_earlier() { # COMMIT
    mkdir "$work/earlier" && git -c safe.directory="$root" -C "$root" archive "$1" | tar -x -C "$work/earlier" &&
        XDG_CACHE_HOME=$work/earlier PPN_OBJECTS='' DEB_BUILD_OPTIONS="noopt noautodbgsym" DPKG_DEB_COMPRESSOR_TYPE=gzip \
            build_image "$work/earlier" --no-firmware --options "$quick_options" --add "$work/added" &&
        rm -rf --one-file-system "$work/earlier"
}
earlier_image() { # COMMIT
    git -c safe.directory="$root" -C "$root" cat-file -e "$1" || { echo "skipped: without commit $1" && exit 77; }
    prepare_additions quick
    cached_image "$1" "$({ echo "$quick_options" && content_of "$root" tests/support/os/quick; } | sha256sum)" build_earlier "$1"
}

# The machine has Wi-Fi and no cable, and loads Intel's graphics driver. The access point runs in it too, on a second radio
# of mac80211_hwsim, and has its NIC.
as_laptop() { devices+=(-smbios "type=1,product=laptop"); }

# Lets the test run commands as root in a machine of quick_image: to stage a fault, or to read what an owner cannot see.
as_inspected() {
    devices+=(-smbios "type=1,version=inspected" -chardev "socket,id=inside,path=$work/inside.sock,server=on,wait=off"
        -device "isa-serial,chardev=inside,index=1")
}
inside() { python3 "$root/tests/lib/os_inside.py" "$work/inside.sock" "$@"; } # COMMAND

# The router has 10.99.0.200. It gives out addresses, knows no names by default, and leads nowhere.
os_lab() { # NODES [OPTION OF tools/lab...]
    up "$@"
    in_switch sh -ec 'ip address add 10.99.0.200/16 dev lan; ip tuntap add os mode tap; ip link set os up master lan' &&
        in_switch dnsmasq -C /dev/null --no-resolv --no-hosts --pid-file= --local=/#/ --leasefile-ro \
            --dhcp-range=10.99.0.100,10.99.0.100 --dhcp-authoritative --no-ping "${router_options[@]}" || fail "no router"
}
in_switch() { ip netns exec "$switch" "$@"; }

disk_device() { # NAME DEVICE-WITH-OPTIONS: adds $work/NAME.raw to $devices
    devices+=(-drive "if=none,id=$1,format=raw,cache=unsafe,discard=unmap,file=$work/$1.raw" -device "$2,drive=$1,id=$1")
}
setup_file() { mtype -i "$work/$1.raw@@1M" ::ppn.txt; } # DISK
# The image straight on a disk, as on a rented server.
image_on_disk() { # [SETTING...]
    cp --sparse=always "$image" "$work/disk.raw" && truncate -s 8G "$work/disk.raw" || fail "no disk"
    [ $# = 0 ] || printf '%s\r\n' "$@" | mcopy -o -i "$work/disk.raw@@1M" - ::ppn.txt
    disk_device disk virtio-blk-pci,bootindex=1
}
seen_by_windows() { truncate -s 2G "$work/$1.raw" && python3 "$root/tests/lib/windows_gpt.py" "$work/$1.raw" || fail "no GPT"; } # DISK
invite() { on n1 ppn invite --ttl 1d --json | jq -er .token; }
lacks_invite() { # DISK FROM-MIB COUNT-MIB
    dd if="$work/$1.raw" of="$work/part" bs=1M skip="$2" count="$3" status=none && ! contains -a 'ppn1-[a-z0-9]' "$work/part"
}

# Sets $machine to QEMU's arguments for $firmware and $tpm. Both keep what they store until their files are removed.
start_firmware() {
    local code=OVMF_CODE_4M.fd variables=OVMF_VARS_4M.fd
    machine=(-machine "q35,accel=tcg")
    [ $iommu = 0 ] || machine+=(-device intel-iommu)
    if [ $firmware = secure ]; then
        code=OVMF_CODE_4M.secboot.fd variables=OVMF_VARS_4M.ms.fd
        machine+=(-machine smm=on -global "driver=cfi.pflash01,property=secure,value=on")
    fi
    if [ $firmware != bios ]; then
        [ -e "$work/variables" ] || cp /usr/share/OVMF/$variables "$work/variables"
        machine+=(-drive "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/$code"
            -drive "if=pflash,format=raw,file=$work/variables")
    fi
    [ $tpm = 1 ] || return 0
    [ -e "$work/tpm" ] || { mkdir "$work/tpm" && swtpm_setup --tpm2 --tpmstate "$work/tpm" --pcr-banks sha256 >/dev/null; }
    within 30 test ! -e "$work/tpm.pid" # of the last boot
    in_switch swtpm socket --tpm2 --tpmstate "dir=$work/tpm" --ctrl "type=unixio,path=$work/tpm.sock" --terminate --daemon \
        --pid "file=$work/tpm.pid"
    machine+=(-chardev "socket,id=tpm,path=$work/tpm.sock" -tpmdev "emulator,id=tpm,chardev=tpm" -device "tpm-tis,tpmdev=tpm")
}

# Sets $plugged to $devices, without each disk whose file is empty or gone. OVMF would wait for its medium for minutes.
plugged_devices() {
    local i
    plugged=()
    for ((i = 0; i < ${#devices[@]}; i += 2)); do
        [[ ${devices[i + 1]} =~ (if=none,id|,drive)=([a-z]+) && ! -s $work/${BASH_REMATCH[2]}.raw ]] || plugged+=("${devices[@]:i:2}")
    done
}

run_qemu() {
    local machine plugged
    start_firmware
    plugged_devices
    in_switch qemu-system-x86_64 -nodefaults -display none -no-reboot -pidfile "$work/qemu.pid" "${machine[@]}" \
        -cpu $cpu -m $memory -device VGA,xres=1024,yres=768 -device virtio-rng-pci -device qemu-xhci \
        -chardev "socket,id=serial,path=$work/serial.sock,server=on,wait=off,logfile=$work/serial,logappend=on" \
        -serial chardev:serial -qmp "unix:$work/qmp,server=on,wait=off" "${plugged[@]}" \
        -netdev tap,id=lan,ifname=os,script=no,downscript=no -device "${nic:-virtio-net-pci,romfile=},netdev=lan"
}
has_switched_off() { tail -n 3 "$work/serial" | contains -a 'reboot: Power down'; }
# Each boot gets a new QEMU. After a reset of the old one, OVMF can be so slow that it only serves its own timer.
power_on() {
    echo -8 2>/dev/null >/proc/self/autogroup # QEMU is in this session, and other tests must not starve it into timeouts
    printf '\n\n\n' >>"$work/serial"
    while run_qemu && ! has_switched_off; do :; done </dev/null 2>>"$work/serial" &
    power=$!
    within 60 test -s "$work/qemu.pid" || fail "QEMU: $(tail -n 3 "$work/serial")"
}
cut_power() {
    while job_runs "$power"; do
        kill -KILL "$(cat "$work/qemu.pid" 2>/dev/null)" 2>/dev/null
        sleep 0.1
    done
    rm -f "$work/qemu.pid"
    power=''
}
unplug_stick() { screen command device_del '{"id": "stick"}' && : >"$work/stick.raw"; }

screen() { python3 "$root/tests/lib/os_screen.py" "$work/qmp" "$@"; }
shows() { screen read 2>/dev/null | contains -E -- "$1"; } # PATTERN
is_dark() { local text && text=$(screen peek) && [ -z "$text" ] || { sleep 10 && false; }; }
seldom() { "$@" || { sleep 3 && false; }; } # COMMAND...: each poll takes CPU time from the machine
await() { within "$step_s" seldom "${@:2}" || fail "it never happens that $1"; } # WHAT COMMAND...
await_screen() { await "the screen shows: $1" shows "$1"; }
answer() { await_screen "$1" && screen type "$2"; } # PATTERN KEYS
logged() { grep -aE -- "$1" "$work/serial"; } # PATTERN
forget_log() { old_bytes=$(stat -c %s "$work/serial"); }
logs_now() { tail -c "+$old_bytes" "$work/serial" | contains -aE -- "$1"; } # PATTERN: since forget_log
no_unit_failed() {
    await "the boot has ended" logged 'Startup finished'
    ! grep -aE -B 20 'Failed to start|Failed with result' "$work/serial" || fail "a unit failed"
}

# Sets $words. A second read could fail, because the screen is empty for a moment at each redraw.
read_six_words() { words=$(screen read | grep -E '^    ([a-z]+ ){5}[a-z]+$' | xargs | grep .); }

os_node() { on n1 ppn nodes --json | jq -e ".nodes[] | select(.name == \"attic\") | $1"; } # FILTER
await_member() { await "attic is a member" os_node '.state == "alive" and .os'; }
await_gone() { await "attic is gone" os_node '.state != "alive"'; }
upgrade_is() { on n1 ppn upgrade --json | jq -e ".nodes[] | select(.name == \"attic\") | .state | test(\"$1\")"; }
runs() { await "attic runs $1" os_node ".state == \"alive\" and .os.release == \"$2\""; } # NAME HASH
restarts_as_member() {
    cut_power
    await_gone
    power_on
    await_member
}

# A starved machine may fall silent after it has accepted a VM, and starts it all the same.
run_vm() { # NAME NODE IMAGE [OPTION OF ppn run...]
    local said
    said=$(patiently on "${owner:-n1}" ppn run "${@:3}" --name "$1" --node "$2" 2>&1) || [[ $said = *'the VM may be running there'* ]] ||
        fail "ppn run: $said"
    await "$1 runs" vm_is "${owner:-n1}" "$1" running "$2"
}
run_books() { run_vm books "$1" tiny --memory 64M --disk 128M --allow-emulation "${@:2}"; } # NODE [OPTION...]

# Two disks with Windows on them. The first is the one to erase.
two_disks() { # DEVICE-OF-THE-FIRST DEVICE-OF-THE-SECOND
    truncate -s 64M "$work/other.raw" && sfdisk -q "$work/other.raw" <<<'1MiB,,7' && truncate -s 63M "$work/ntfs" &&
        mkfs.ntfs -qFf -L Documents "$work/ntfs" >/dev/null 2>&1 &&
        dd if="$work/ntfs" of="$work/other.raw" bs=1M seek=1 conv=notrunc status=none || fail "no disks"
    cp "$work/other.raw" "$work/other.before" && cp "$work/other.raw" "$work/disk.raw" && truncate -s 8G "$work/disk.raw"
    disk_device disk "$1,serial=LAPTOP-1"
    disk_device other "$2,serial=LAPTOP-2"
}
stick_and_two_disks() {
    two_disks ide-hd,bus=ide.0,model=Toshiba,bootindex=2 ide-hd,bus=ide.1,model=Seagate
    disk_device stick usb-storage,removable=on,bootindex=1
}

state_header() {
    dd if="$work/disk.raw" of="$work/header" bs=1M skip=3410 count=8 status=none &&
        cryptsetup luksDump --dump-json-metadata "$work/header"
}
has_clear_slot() { state_header | jq -e '.keyslots["31"]' >/dev/null; }
