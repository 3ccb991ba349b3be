# Sourced by tests/machines/boot*: Debian machines that boot with systemd as process 1, on a network of
# their own. systemd-nspawn runs them; what each changes lies in an overlay over one root file system.
# PPN_IMAGES: where images are built once and kept; build/images unless told otherwise.
# PPN_SUITE: bookworm (the default) or trixie.
# The machines have what the package needs, and much else that people install. With bare=1 before "prepare" they are
# fresh instead: systemd and sshd, no compiler, and apt fetches what else is needed from a source on their own disk.
# With like_host=1 they have the programs of this machine, so nothing has to be downloaded and installed first.
. "$(dirname "${BASH_SOURCE[0]}")/machine.sh"
. "$root/tests/lib/accounts.sh"
command -v systemd-nspawn >/dev/null || skip "needs systemd-nspawn; run: sudo apt-get install systemd-container"
command -v jq >/dev/null || skip "needs jq; run: sudo tools/install-packages test test-all"
! command -v gojq >/dev/null || jq() { gojq "$@"; } # it starts ten times faster
lab=boot-$$ suite=${PPN_SUITE:-bookworm}
work=$kept/$lab
cgroups=/sys/fs/cgroup
[ -e $cgroups/cgroup.procs ] || cgroups=$cgroups/unified
[ -e $cgroups/cgroup.procs ] || skip "this machine has no cgroup v2"
machines=() next=0
: "${PPN_IMAGES:=$root/build/images}"
trap leave EXIT
. "$root/tests/lib/interrupt.sh"

unset -f fail
fail() {
    local name
    echo "FAILED: $*"
    for name in ${machines[@]+"${machines[@]}"}; do
        echo "---- journal of ppn-node on $name"
        on "$name" timeout 10 journalctl -u ppn-node -n 30 -o cat --no-pager
    done 2>&1
    exit 1
}
leave() {
    local status=$? name
    trap - EXIT
    for name in ${machines[@]+"${machines[@]}"}; do
        if on "$name" timeout 30 journalctl -u ppn-node -o cat --no-pager |
            grep -E 'event=assertion|status=(4/ILL|6/ABRT|7/BUS|8/FPE|11/SEGV)|ended by signal (4|6|7|8|11)\b'; then
            echo "FAILED: a program crashed on $name"
            status=1
        elif [ "$status" = 1 ] && on "$name" systemctl is-active -q ppn-node &&
            ! on "$name" timeout 60 ppn status >/dev/null; then
            echo "FAILED: ppn-node hangs on $name"
            status=1
        fi
        unplug "$name"
        umount -l "$work/$name/root"
        find "$cgroups/$lab-$name" -depth -type d -exec rmdir {} \;
    done 2>/dev/null
    ip netns del "$lab" 2>/dev/null
    rm -rf --one-file-system "$work"
    exit "$status"
}

section() { awk -v s="$1" -v not="!$suite" '$1 == s && $3 != not {print $2}' "$root/tools/packages"; }

# Machines reach no package server, so what they may want lies in /srv/debian. Without what it only recommends.
offer_packages() { # TREE PACKAGE...
    local file name
    cp -L --remove-destination /etc/resolv.conf "$1/etc" # systemd-resolved has replaced it
    machine_enter "$1" apt-get -qy --no-install-recommends --download-only install "${@:2}" || return
    mkdir "$1/srv/debian"
    for file in "$packages"/*.deb; do
        name=${file##*/}
        [ ! -e "$file" ] || mv "$file" "$1/srv/debian/${name//%/}"
    done
    env -C "$1/srv/debian" apt-ftparchive packages . >"$1/srv/debian/Packages" || return
    rm -f "$1"/etc/apt/sources.list.d/*
    echo 'deb [trusted=yes] file:/srv/debian ./' >"$1/etc/apt/sources.list"
    echo 'APT::Install-Recommends "false"; APT::Get::Assume-Yes "true";' >"$1/etc/apt/apt.conf.d/99offline"
    machine_enter "$1" apt-get -q update
}

# The root file system that all machines share. A test holds a lock on it, so that no other test deletes it.
make_base() { # sets $base
    local kind=boot wanted offered='' packages log old making using
    wanted="systemd-sysv dbus iputils-ping systemd-resolved openssh-server"
    if [ -n "${bare-}" ]; then
        kind=bare offered="$(section build) $(section package) $(section run) mtools dosfstools pkg-config gcc cmake" # 0.2.0's too
        [ -z "${also_offered-}" ] || kind=offering offered+=" $also_offered"
    else
        wanted+=" network-manager docker.io ufw firewalld connman dhcpcd polkitd"
        wanted+=" $(section build | grep '^lib') $(section run)"
        [ "$suite" = bookworm ] || wanted+=" docker-cli"
    fi
    machine_archive "$suite"
    base=$kept/$kind-$suite-$(sha256sum <<<"$archive $wanted $offered" | cut -c 1-12)
    log=$kept/$kind-$suite.log
    exec {making}>"$kept/.lock-$kind-$suite"
    flock "$making"
    if [ ! -d "$base" ]; then
        say "installing its packages"
        for old in "$kept/$kind-$suite"-*; do [ ! -d "$old" ] || flock -n "$old" rm -rf --one-file-system "$old"; done
        machine_unpack "$base.new"
        packages=$base.new/var/cache/apt/archives # not the shared folder: a fresh machine may hold its lock
        # shellcheck disable=SC2016,SC2086 # for the inner shell; lists of names
        {
            machine_enter "$base.new" env DEBIAN_FRONTEND=noninteractive sh -ec '
                printf "#!/bin/sh\nexit 101\n" >/usr/sbin/policy-rc.d # no service starts in the network of this machine
                chmod 755 /usr/sbin/policy-rc.d
                rm -f /etc/apt/apt.conf.d/70debconf # it opens each package once more
                apt-get -q update
                apt-get -qy --no-install-recommends install "$@"
                apt-get clean
                rm -f /usr/sbin/policy-rc.d /var/lib/dbus/machine-id' - $wanted &&
                offer_packages "$base.new" $offered
        } >"$log" 2>&1 || { tail -n 5 "$log"; skip "the packages cannot be installed here; the lines above say why"; }
        mv "$base.new" "$base"
    fi
    exec {using}<"$base"
    flock -s "$using"
    exec {making}>&-
}

tiny_image() { # sets $image
    image=$PPN_IMAGES/tiny.qcow2
    "$root/tools/images/cached-image" "$image" image-tiny || fail "image-tiny"
}

# What every test needs. The network is a bridge in a namespace: nothing of it is seen outside.
prepare() {
    mkdir -p "$work"
    [ -n "${like_host-}" ] || make_base
    tiny_image
    ip netns add "$lab" || skip "no network namespaces"
    ip -n "$lab" link set lo up
    ip -n "$lab" link add br0 type bridge
    ip -n "$lab" addr add 203.0.113.1/24 dev br0
    ip -n "$lab" link set br0 up
}

overlay() { # LOWER FOLDER-FOR-CHANGES TARGET
    mkdir -p "$2"/{upper,overlay} "$3"
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/overlay" "$3" || skip "no overlay file system"
}
# The programs and packages of this machine, without its services, its package sources and its own PPN.
root_like_host() { # FOLDER
    local tree=$1/root folder
    mkdir -p "$tree" && mount -t tmpfs -o mode=755 none "$tree" || skip "no tmpfs"
    for folder in usr etc var/lib/dpkg; do overlay "/$folder" "$1/$folder" "$tree/$folder"; done
    for folder in bin sbin lib lib64; do ln -s "usr/$folder" "$tree"; done
    mkdir -p "$tree"/var/{cache/debconf,cache/apt/archives,lib/apt/lists,log/apt}
    rm -rf "$tree"/etc/{ppn,fstab,systemd/{system,network}/*,apt/sources.list{,.d/*},apt/apt.conf.d/*,ssh/sshd_config.d/*}
    rm -f "$tree"/etc/rc?.d/* "$tree/usr/sbin/policy-rc.d"
    remove_people_from "$tree/etc" || fail "the host's accounts cannot be hidden"
    cp /usr/share/openssh/sshd_config "$tree/etc/ssh"
    systemctl --root="$tree" -q enable ssh
    ! dpkg --root="$tree" --status ppn >/dev/null 2>&1 || dpkg --root="$tree" --purge ppn >/dev/null
}

# A new machine with the address 203.0.113.LAST, switched on. Commands run in its /root/ppn.
machine() { # NAME LAST
    local dir=$work/$1 etc=$work/$1/root/etc
    machines+=("$1")
    if [ -n "${like_host-}" ]; then root_like_host "$dir"; else overlay "$base" "$dir" "$dir/root"; fi
    mknod -m 600 "$dir/tun" c 10 200
    echo "$1" >"$etc/hostname"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >"$etc/hosts"
    : >"$etc/machine-id"
    mkdir -p "$dir/root/var/log/journal" "$dir/root/root/ppn"
    printf '[Match]\nName=host0\n[Network]\nAddress=203.0.113.%s/24\nGateway=203.0.113.1\n' "$2" \
        >"$etc/systemd/network/10-host0.network"
    systemctl --root="$dir/root" -q enable systemd-networkd
    ln -sf /run/systemd/resolve/stub-resolv.conf "$etc/resolv.conf"
    systemctl --root="$dir/root" -q disable NetworkManager NetworkManager-wait-online \
        docker docker.socket containerd firewalld ufw connman connman-wait-online dhcpcd 2>/dev/null
    power "$1"
}
power() { # NAME: switches it on and waits until it has booted
    local dir=$work/$1 group=$cgroups/$lab-$1 with_id=()
    mkdir -p "$group"
    # systemd-nspawn needs the ID of this machine. One that never booted, such as a container, has none.
    if ! grep -qsE '^[0-9a-f]{32}$' /etc/machine-id; then
        systemd-id128 new >"$dir/host-id"
        # shellcheck disable=SC2016 # for the inner shell
        with_id=(unshare --mount sh -c 'mount --bind "$0" /etc/machine-id && exec "$@"' "$dir/host-id")
    fi
    # shellcheck disable=SC2016 # for the inner shell
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 nsenter --net="/run/netns/$lab" bash -c '
        echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" "${with_id[@]}" \
        systemd-nspawn --quiet --register=no --keep-unit --boot --directory="$dir/root" --machine="$1-$$" --hostname="$1" \
        --network-bridge=br0 --capability=all --system-call-filter="bpf @keyring" --bind="$dir/tun:/dev/net/tun" \
        --resolv-conf=off --console=pipe </dev/null >>"$dir/console" 2>&1 &
    echo $! >"$dir/nspawn"
    if ! within 180 booted "$1"; then
        tail -n 20 "$dir/console"
        [ -n "${one_booted-}" ] || skip "systemd does not boot in a container here"
        fail "$1 does not boot"
    fi
    one_booted=1
    # A container sees the firmware's names of this machine, which may be a rented one.
    on "$1" sh -c '[ ! -d /sys/class/dmi ] || mount -t tmpfs none /sys/class/dmi' || fail "$1 still sees the firmware"
}
# Its process 1, as this machine numbers it.
init() { pgrep -P "$(cat "$work/$1/nspawn")"; }
booted() { [[ $(on "$1" systemctl is-system-running) =~ ^(running|degraded)$ ]]; }
restart_machine() { # NAME: as a person does it; then the container ends with 133, "switch me on again"
    local pid status=0
    pid=$(cat "$work/$1/nspawn")
    on "$1" systemctl reboot
    within 120 ended "$pid" || fail "$1 does not shut down"
    wait "$pid" || status=$?
    [ $status = 133 ] || fail "$1 ended with status $status"
    power "$1"
}
ended() { ! job_runs "$1"; }
unplug() { # NAME: the power fails, every process ends at once
    local pid
    pid=$(init "$1") && kill -KILL "$pid"
    wait "$(cat "$work/$1/nspawn")" 2>/dev/null
}
on() { # NAME COMMAND...: as root on that machine, in /root/ppn
    local pid
    pid=$(init "$1") || return 1
    shift
    nsenter --target "$pid" --all env -i -C /root/ppn HOME=/root LANG=C.UTF-8 \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"
    note_command $? "$@"
}

# written FILE PATTERN: the line of a page that matches, as it is typed. Only the image differs (the tests'
# own, not one from the internet), and that VMs may be emulated; KEYS stands for $keys.
written() {
    grep -m 1 -E "^    .*$2" "$root/$1" |
        sed "s/ *#.*//; s/^ *//; s/\\(ppn run\\) debian-1[23]/\\1 tiny --allow-emulation/; s/KEYS/${keys-}/"
}
# typed MACHINE FILE PATTERN: runs that line.
typed() {
    local line
    line=$(written "$2" "$3")
    [ -n "$line" ] || fail "$2 has no line with $3"
    echo "$1\$ $line"
    on "$1" bash -c "$line" </dev/null
}
# The same at a terminal, where somebody answers every question with Enter.
at_terminal() { # MACHINE LINE
    on "$1" script -qec "$2" /dev/null < <(while echo; do sleep 0.5; done 2>/dev/null)
}
hand_package() { # MACHINE: the .deb lies in its /root/ppn
    [ -n "${deb-}" ] || machine_package "$suite"
    cp "$deb" "$work/$1/root/root/ppn" || fail "cannot copy $deb"
}
install_package() { # MACHINE: as the README says; what apt said is in $work/apt
    hand_package "$1"
    typed "$1" README.md 'apt install ./ppn' >"$work/apt" 2>&1 || fail "apt install on $1: $(cat "$work/apt")"
}
# The same package, as a later version: /root/ppn/next.deb. SCRIPT changes its files first.
hand_next_package() { # MACHINE [SCRIPT]
    local tree=$work/next
    rm -rf "$tree"
    dpkg-deb --raw-extract "$deb" "$tree" && sed -i "/^Version:/s/\$/.$((next += 1))/" "$tree/DEBIAN/control" &&
        env -C "$tree" sh -ec "${2-}" &&
        dpkg-deb -Znone --build "$tree" "$work/$1/root/root/ppn/next.deb" >/dev/null || fail "no later version"
}
# A git repository in the machine's /srv/ppn.git, with changes that are not committed yet (new files: those that git
# knows).
hand_repository() { # MACHINE
    local repository=$work/$1/root/srv/ppn.git commit git=(git -c safe.directory="$root" -C "$root")
    commit=$("${git[@]}" stash create)
    git init -q --bare -b main "$repository" && git -C "$repository" config receive.shallowUpdate true &&
        "${git[@]}" push -q "$repository" "${commit:-HEAD}:refs/heads/main" || fail "no repository"
}
add_image() { # MACHINE
    cp "$image" "$work/$1/root/root/tiny.qcow2"
    on "$1" ppn image add /root/tiny.qcow2 --name tiny
}
# NAME is in STATE, seen from MACHINE.
vm_is() { on "$1" ppn ps --json | jq -e --arg n "$2" --arg s "$3" 'any(.vms[]; .name == $n and .state == $s)'; }
vm_get() { on "$1" ppn ps --json | jq -r --arg n "$2" --arg f "$3" '.vms[] | select(.name == $n) | .[$f]'; }
node_is() { on "$1" ppn nodes --json | jq -e --arg n "$2" --arg s "$3" 'any(.nodes[]; .name == $n and .state == $s)'; }
# A machine's processes called NAME, as it numbers them.
pids() { on "$1" pgrep -x "$2"; }
