# shellcheck shell=bash
# Sourced by boot-faults: what a desktop installation does to the machine "laptop", which runs the VM "web".
# Where it can, a check first shows that the other software does harm without PPN's precaution.

finds() { { on laptop ppn doctor --json || true; } | jq -e --arg c "$1" 'any(.findings[]; .code == $c)'; }
not() { ! "$@"; }
write() { on laptop install -D -m 644 /dev/stdin "$1"; }

connman_has() { grep -q "Interface=$1" <<<"$(connman_services)"; }
connman_services() { on laptop sh -c 'connmanctl services | grep -o "ethernet_.*" | xargs -rn 1 connmanctl services'; }

connman_leaves_vms_alone() {
    printf '[General]\nNetworkInterfaceBlacklist=host0,docker,veth\nEnableOnlineCheck=false\n' | write /etc/connman/main.conf
    on laptop rm /usr/lib/systemd/system/connman.service.d/00-ppn.conf
    on laptop sh -c 'systemctl daemon-reload && systemctl start connman' || fail "ConnMan does not start"
    within 60 connman_has ppnvm0 || fail "ConnMan is harmless without PPN's file: $(connman_services)"
    on laptop sh -c 'dpkg -i ppn_*.deb' >/dev/null || fail "install beside ConnMan"
    add_cable
    within 60 connman_has cable0 || fail "ConnMan manages nothing: $(connman_services)"
    ! connman_has ppn || fail "ConnMan manages PPN's interfaces"
    within 60 guest_online || fail "the VM is offline beside ConnMan: $(on laptop ip address)"
    on laptop sh -c 'systemctl stop connman; ip link del cable0'
    ! finds interface-taken >/dev/null || fail "a route is left: $(on laptop ip route)"
    on laptop ip route add default dev ppnvm0 metric 9999 # as ConnMan does after a minute
    finds interface-taken >/dev/null || fail "doctor misses a default route into a VM"
    on laptop ip route del default dev ppnvm0 metric 9999
}

# A manager that has taken cable0 has seen the other end too. That has the name of a VM's interface on the LAN.
add_cable() {
    on laptop sh -ec 'ip link add cable0 type veth peer name ppnlan-test; ip link set cable0 up; ip link set ppnlan-test up'
}

dhcpcd_has() {
    local run
    run=$(on laptop systemctl show -P InvocationID dhcpcd)
    grep -q "^$1" <<<"$(on laptop journalctl -o cat "_SYSTEMD_INVOCATION_ID=$run")"
}

dhcpcd_leaves_vms_alone() {
    # nodev: a container has no udev that announces its interfaces.
    printf 'nodev\ndenyinterfaces host0\nnoipv4ll\ninterface cable0\nmetric 500\n' | write /etc/dhcpcd.conf
    add_cable
    on laptop systemctl start dhcpcd || fail "dhcpcd does not start"
    within 60 dhcpcd_has ppn || fail "dhcpcd is harmless without PPN's line: $(on laptop journalctl -u dhcpcd)"
    on laptop ppn setup >/dev/null || fail "setup beside dhcpcd"
    within 60 dhcpcd_has 'cable0: soliciting a DHCP' || fail "dhcpcd manages nothing"
    ! dhcpcd_has ppn || fail "dhcpcd manages PPN's interfaces"
    ! dhcpcd_has host0 || fail "the owner's own line no longer counts"
    on laptop sh -c 'systemctl stop dhcpcd; ip link del cable0'
}

logind=(org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager)
inhibited() { [[ $(on laptop busctl get-property "${logind[@]}" BlockInhibited) = *sleep*handle-lid-switch* ]]; }
idle_suspend() { on laptop systemd-run --quiet --pipe --wait --uid=nobody busctl call "${logind[@]}" Suspend b false; }

# The user nobody has the permissions of a login screen. The machine only pretends to sleep.
the_login_screen_cannot_suspend() {
    local opt_out=/etc/systemd/logind.conf.d/ppn.conf
    echo 'polkit.addRule(function(action) { if (action.id == "org.freedesktop.login1.suspend") return "yes"; });' |
        write /etc/polkit-1/rules.d/greeter.rules
    printf '[Service]\nType=oneshot\nExecStart=touch /run/slept\n' | write /etc/systemd/system/systemd-suspend.service
    on laptop sh -ec 'mount -o remount,bind,rw /sys; mkdir -p /sys/power; mount -o remount,bind,ro /sys
        mount -t tmpfs none /sys/power; echo mem >/sys/power/state
        systemctl daemon-reload; systemctl restart polkit systemd-logind' || fail "the machine cannot pretend to sleep"
    write $opt_out </dev/null
    within 30 finds may-sleep || fail "doctor does not say that it may sleep: $(on laptop ppn doctor)"
    within 30 idle_suspend || fail "the owner cannot allow sleep: $(idle_suspend 2>&1)"
    within 30 on laptop rm /run/slept || fail "it did not sleep"
    on laptop rm $opt_out
    within 30 finds awake || fail "it is not kept awake: $(on laptop ppn doctor)"
    [[ $(idle_suspend 2>&1) =~ authentication|denied ]] || fail "the login screen suspends the machine"
    on laptop sh -c 'systemctl kill --kill-who=main -s KILL ppn-node; systemctl stop ppn-node'
    within 30 not inhibited || fail "the inhibitor outlives the daemon"
    on laptop systemctl start ppn-node
    within 30 inhibited || fail "no inhibitor after a restart"
}

battery() { # STATUS PERCENT
    on laptop sh -ec "cd /sys/class/power_supply; mkdir -p BAT0; cd BAT0
        echo Battery >type; echo $2 >new; mv new capacity; echo $1 >new; mv new status"
}

guests_outlast_a_power_cut() {
    local qemu
    qemu=$(pids laptop qemu-system-x86)
    within 120 guest_online || fail "the VM is offline"
    on laptop mount -t tmpfs none /sys/class/power_supply || fail "no place for a battery"
    battery Discharging 80
    on laptop systemctl restart ppn-node
    within 60 finds on-battery || fail "doctor misses the power cut: $(on laptop ppn doctor)"
    within 30 inhibited || fail "a closed laptop would sleep"
    [ "$(pids laptop qemu-system-x86)" = "$qemu" ] || fail "web ended on a full battery"
    battery Discharging 20
    within 120 doctor_names office 'web on laptop is waiting.*battery' || fail "on a low battery: $(on office ppn ps)"
    grep -q 'reboot: Power down' <<<"$(on laptop ppn logs web)" || fail "web did not shut down in order"
    inhibited || fail "it would sleep through the return of the power"
    [[ $(on laptop ppn start web 2>&1) = *battery* ]] || fail "web starts on a low battery"
    [[ $(on laptop ppn run tiny --allow-emulation --memory 192M --node laptop 2>&1) = *battery* ]] ||
        fail "a new VM starts on a low battery"
    battery Discharging 5
    within 60 not inhibited || fail "it may not sleep on an empty battery"
    battery Charging 5
    within 120 vm_is office web running || fail "web does not start on mains power: $(on office ppn ps)"
    within 30 inhibited || fail "it may sleep on mains power"
}
