# shellcheck shell=bash
# Sourced by tests/machines/kernel: machines that boot Debian's kernel in QEMU. Their CPU is an emulated one with AMD-V,
# so they have KVM and WireGuard even where this machine has neither. Their network is a namespace with no way out.
# shellcheck source=tests/lib/kernel-disk.sh
. "$(dirname "${BASH_SOURCE[0]}")/kernel-disk.sh"
# shellcheck source=tools/toolchain.d/prefer-debian.sh
. "$root/tools/toolchain.d/prefer-debian.sh"
: "${PPN_IMAGES:=$root/build/images}"
lab=kernel-$$
work=$kept/$lab
checkout=$work/ppn # the same path on the machines
router=203.0.113.1
declare -A address=([office]=203.0.113.7 [laptop]=203.0.113.8) memory=([office]=1G [laptop]=4G)
step_max_s=600
more_devices=() # arguments of QEMU
few_devices=0 # 1: at boot udev sees only CPU, disk and NIC
clock_rate=1 # of the machines, against the real time
# shellcheck source=/dev/null disable=SC2034 # own_suite is for the script that sources this
own_suite=$(. /etc/os-release && echo "${VERSION_CODENAME-}")

show_machines() {
    local name
    for name in "${!address[@]}"; do
        [ -e "$work/$name.pid" ] || continue
        echo "---- $name"
        tail "$work/$name.console"
        step_max_s=60 on "$name" 'journalctl -b -u "ppn-*" -n 40 -o cat; ppn ps; tail /var/lib/ppn/vms/*/console.log'
    done 2>&1
}
leave() {
    local status=$?
    trap - EXIT
    [ $status != 1 ] || show_machines
    ip netns pids "$lab" 2>/dev/null | xargs -r kill -KILL
    ip netns del "$lab" 2>/dev/null
    rm -rf --one-file-system "$work"
    exit $status
}
in_lab() { ip netns exec "$lab" "$@"; }

on() { # MACHINE SHELL-WORDS...: as root
    in_lab timeout --foreground "$step_max_s" env -C "$work" ssh -F ssh_config "${address[$1]}" "${@:2}"
}
check() { # WHAT MACHINE SHELL-WORDS...
    on "${@:2}" || fail "not true on $2: $1"
}
# The same, as soon as it holds. The limit is so wide that only a hang reaches it.
await() { # WHAT MACHINE SHELL-WORDS...
    within "$step_max_s" poll_machine "${@:2}" || fail "never true on $2: $1: $(cat "$work/said")"
}
poll_machine() { on "$@" >"$work/said" 2>&1 || { sleep 4 && false; }; } # each question costs the machine much CPU time

make_lab() {
    trap leave EXIT
    . "$root/tests/lib/interrupt.sh"
    mkdir -p "$work/www"
    ip netns add "$lab" || skip "no network namespaces"
    in_lab sh -ec "ip link set lo up; ip link add lan up type bridge; ip address add $router/24 dev lan" ||
        fail "no bridge"
    # A login costs seconds on these machines, so all commands share one.
    printf '%s\n' 'User root' 'IdentityFile key' 'BatchMode yes' 'LogLevel error' 'StrictHostKeyChecking no' \
        'UserKnownHostsFile /dev/null' 'ControlMaster auto' 'ControlPath %h.ssh' 'ControlPersist yes' \
        'ConnectTimeout 60' 'KexAlgorithms curve25519-sha256' >"$work/ssh_config"
}

# The router plays the internet: it serves $work/www as Debian's image server and as mirror.test.
serve_internet() {
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=cloud.debian.org -addext subjectAltName=DNS:cloud.debian.org \
        -keyout "$work/tls.key" -out "$work/tls.crt" 2>/dev/null || fail "no certificate"
    in_lab dnsmasq -C /dev/null --no-resolv --no-hosts --pid-file= --local=/#/ \
        --host-record=cloud.debian.org,mirror.test,$router || fail "no name server"
    in_lab busybox httpd -h "$work/www" || fail "no web server"
    in_lab env -C "$work/www" setsid -f openssl s_server -quiet -WWW -accept $router:443 \
        -key "$work/tls.key" -cert "$work/tls.crt" >"$work/tls.log" 2>&1
}
publish_as_debian_13() { # IMAGE
    local dir=$work/www/images/cloud/trixie/latest file=debian-13-generic-amd64.qcow2
    install -D "$1" "$dir/$file" || fail "cannot publish $1"
    env -C "$dir" sha512sum $file >"$dir/SHA512SUMS"
}
guest_image() { "$root/tools/images/cached-image" "$@" || fail "$2"; } # IMAGE BUILDER [ARGUMENT...]

# What the machines get: the package, and the tools, with the installed programs where tools/lab looks for them.
make_checkout() { # SUITE
    machine_package "$1"
    mkdir -p "$checkout/build/product/bin"
    cp -r "$root/tools" "$deb" "$checkout" &&
        ln -s /usr/bin/ppn /usr/sbin/ppn-{node,probe-kvm,relay} "$checkout/build/product/bin" &&
        tar -cPf "$work/checkout.tar" "$checkout" || fail "no files for the machines"
}

new_machine() { # NAME
    qemu-img create -q -f qcow2 -b disk.raw -F raw "$work/$1.qcow2" || fail "no disk for $1"
    in_lab sh -ec "ip tuntap add $1 mode tap; ip link set $1 up master lan" || fail "no cable for $1"
    power_on "$1"
}
power_on() { # NAME
    local cpu=qemu64,+svm,+npt,+rdrand,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq
    local arguments="root=/dev/vda console=ttyS0 quiet net.ifnames=0 systemd.hostname=$1"
    arguments+=" ip=${address[$1]}::$router:255.255.255.0::eth0:off:$router"
    # Other tests share the CPU.
    arguments+=" no_timer_check nowatchdog systemd.default_timeout_start_sec=600"
    # These save time. With random addresses QEMU translates a program again at each start. AppArmor is on, but only
    # the long test compiles its profiles.
    arguments+=" norandmaps mitigations=off cryptomgr.notests init_on_alloc=0 modprobe.blacklist=cfg80211"
    arguments+=" kvm.halt_poll_ns=0 audit=0"
    [ $few_devices = 0 ] || arguments+=" systemd.mask=systemd-udev-trigger.service systemd.wants=few-devices.service"
    [ "${long-}" = 1 ] || arguments+=" systemd.mask=apparmor.service"
    local clock=()
    [ "$clock_rate" = 1 ] ||
        clock=("LD_PRELOAD=/usr/lib/$(uname -m)-linux-gnu/faketime/libfaketimeMT.so.1" "FAKETIME=+0 x$clock_rate")
    in_lab nice -n -10 env "${clock[@]}" \
        qemu-system-x86_64 -nodefaults -display none -no-reboot -daemonize -pidfile "$work/$1.pid" \
        -machine q35,accel=tcg -cpu $cpu -m "${memory[$1]}" -serial "file:$work/$1.console" \
        -kernel "$work/vmlinuz" -initrd "$work/initrd" -append "$arguments" "${more_devices[@]}" \
        -drive "if=virtio,cache=unsafe,file=$work/$1.qcow2" -netdev "tap,id=lan,ifname=$1,script=no,downscript=no" \
        -device "virtio-net-pci,netdev=lan,romfile=,mac=02:00:00:00:00:0${address[$1]##*.}" || fail "QEMU for $1"
    # With less than a whole core the timers of a machine and its guests leave it little time to work, and the test
    # takes more CPU time. Linux shares the CPU by session, where it is set so.
    echo -10 2>/dev/null >"/proc/$(<"$work/$1.pid")/autogroup" || true
}
# systemd starts a crashed daemon again, so no other check would notice.
check_no_crash() { # NAME
    on "$1" 'journalctl -u "ppn-*" -o cat' >"$work/journal" || fail "no journal on $1"
    ! grep -E 'event=assertion|status=[0-9]+/(ILL|ABRT|BUS|FPE|SEGV)|ended by signal (4|6|7|8|11)\b' "$work/journal" ||
        fail "a crash on $1"
}
# Ends a machine by "reboot", "poweroff" or a power "cut". It stays off until power_on.
start_time() { sed -E 's/.*\) //' "/proc/$1/stat" 2>/dev/null | cut -d ' ' -f 20; } # PID
process_has_ended() { [[ -z $2 || $(start_time "$1") != "$2" ]]; } # PID START-TIME, because a pid is used again

power_off() { # NAME HOW
    local pid started
    check_no_crash "$1"
    pid=$(<"$work/$1.pid")
    started=$(start_time "$pid")
    if [ "$2" = cut ]; then kill -KILL "$pid"; else on "$1" systemctl "$2"; fi
    within $step_max_s process_has_ended "$pid" "$started" || fail "$1 does not shut down"
    on "$1" -O exit 2>/dev/null
    rm -f "$work/$1.pid"
}

# The only setting of PPN that differs from a user's: an emulated KVM is slower than the probe allows.
prepare_machine() { # NAME
    await "it boots and has KVM" "$1" test -c /dev/kvm
    check "it takes the checkout" "$1" tar -xmP <"$work/checkout.tar"
    check "it takes the package" "$1" "dpkg --install '$checkout'/ppn_*.deb" # apt is slow here
    check "tools/packages brings certificates, and it trusts the router instead" "$1" \
        'cd /etc/ssl/certs && test -s ca-certificates.crt && cat >ca-certificates.crt' <"$work/tls.crt"
    check "it takes the setting" "$1" install -D -m 644 /dev/stdin /etc/systemd/system/ppn-node.service.d/test.conf \
        <<<$'[Service]\nEnvironment=PPN_KVM_MIN_RATE=100000'
}

readme_line() { # PATTERN: that command of "A rented machine comes first" or "Install", as root types it
    sed -snE '/^## (A rented machine comes first|Install)/,/^## /{s/ +#.*//; s/^    (sudo )?//p}' \
        "$root/docs/manual/sites.md" "$root/README.md" | grep -m 1 -F "$1"
}
typed() { # MACHINE PATTERN [KEYS]
    local line
    line=$(readme_line "$2") || fail "the docs have no command with: $2"
    echo "$1# $line"
    check "$line" "$1" "cd '$checkout' && ${line/KEYS/${3-}}"
}
