# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # os.sh and alerts.sh set these
# A power cut on booted PPN OS. QEMU cannot start a machine that is off, so there the alarm and the packet are checked.
# shellcheck source=tests/lib/alerts.sh
. "$root/tests/lib/alerts.sh"
# shellcheck source=tests/lib/sector.sh
. "$root/tests/lib/sector.sh"

power_is() { [ "$(power_state)" = "$1" ]; }
attic_has_problem() { on n1 ppn status --json | jq -e --arg c "$1" 'any(.problems[]; .code == $c and .subject.name == "attic")'; }

a_long_cut_ends_by_itself() {
    say "a long cut: an alert, the guest stops, the machine suspends, and all returns"
    sector_image n1
    run_vm ledger attic "${run_sector[@]}"
    sector_writes n1 ledger 0 invoice1
    battery 70 120
    mains off
    await "Home shows the cut" attic_has_problem mains-failed
    await "the alert arrives" was_told hook 'attic has lost mains power'
    battery 60 2
    await "the guest is off" vm_is n1 ledger waiting
    patiently on n1 ppn logs ledger | contains -a '~' || fail "the guest did not obey its power button"
    await "it suspends" power_is suspended
    await "Home says why it is down" attic_has_problem out-of-power
    mains on
    await "the alarm resumes it" power_is running
    await_member
    await "the VM runs again" vm_is n1 ledger running attic
    sector_reads n1 ledger
    [[ $markers = invoice1* ]] || fail "the guest has lost what it wrote: $markers"
}

an_empty_battery_switches_it_off() {
    local mac
    say "an empty battery switches the machine off, and n1 tries to wake it"
    mac=$(inside 'cat /sys/class/net/e*/address' | tr -dc 0-9a-f)
    mkdir "/run/ppn-lab/$LAB/nodes/n1/power" # a node of the lab looks after power only with this folder
    forget_log
    captures n1 900 "$work/packets" -l -x -i eth0 udp port 9
    battery 4 2
    mains off
    await "it switches off" eval "logs_now 'reboot: Power down' && power_is off"
    logs_now 'rtcwake: wakeup using' || fail "the alarm is not armed"
    await "n1 sends the packet" eval "grep -v IP $work/packets | cut -d : -f 2 | tr -d ' \n' | contains -E 'f{12}($mac){16}'"
    kill "$capture"
}

# QEMU's e1000e has no wake-on-LAN, so until the next boot ethtool says that it has.
pretend_wake_on_lan() {
    # shellcheck disable=SC2016 # for the machine's shell
    inside 'mkdir /run/wol && mount -t tmpfs wol /run/wol && cp /usr/sbin/ethtool /run/wol/real &&
        printf "#!/bin/sh\n/run/wol/real \"\$@\" | sed \"s/Wake-on: d/Wake-on: g/\"\n" >/run/wol/ethtool && chmod +x /run/wol/ethtool &&
        mount --bind /run/wol/ethtool /usr/sbin/ethtool && systemctl reload ppn-power' || fail "no wake-on-LAN"
}

# After a resume SeaBIOS leaves the chipset without its ACPI registers, so the machine could not switch off or hear its power key.
# The suspend therefore comes last.
laptop_power() {
    pretend_wake_on_lan
    inside 'cd /run/ppn/power && ls managed alarm lan' >/dev/null || fail "abilities: $(inside 'ls /run/ppn/power')"
    an_empty_battery_switches_it_off
    restarts_as_member
    post_office n9
    on n1 ppn alerts add webhook "https://$server/hook" "${ca[@]}" --name cut --silent-after 2m 2>/dev/null || fail "no channel"
    inside 'cd /run/systemd/system && mkdir -p ppn-power-down.service.d &&
        printf "[Service]\nEnvironment=PPN_ALARM_S=40\n" >ppn-power-down.service.d/test.conf && systemctl daemon-reload' ||
        fail "no shorter alarm"
    a_long_cut_ends_by_itself
}
