# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2016 # the booted machine expands what `inside` gets
# The clock, the time zone and the sibling threads of the laptop attic.

is_now() { # COMMAND that prints seconds since 1970 in the machine
    local before seconds
    before=$(date +%s)
    seconds=$(inside "$1" | tr -dc 0-9) && [ -n "$seconds" ] && ((seconds > before - 60 && seconds < $(date +%s) + 60))
}
attic_has_cpus() { on n1 ppn nodes --json | jq -e ".nodes[] | select(.name == \"attic\") | .cpus == $1"; } # COUNT
proposes_zone() { on n1 ppn status --json | jq -e 'any(.problems[]; .code == "no-time-zone")'; }

laptop_clock() {
    local cpus=/sys/devices/system/cpu
    say "the RTC began in 2012, and now has the pool's time"
    inside 'journalctl -k -o cat | grep "setting system clock to 2012"' >/dev/null || fail "the RTC did not begin in 2012"
    await "the RTC has the pool's time" is_now 'cat /sys/class/rtc/rtc0/since_epoch'
    is_now 'date +%s' || fail "the clock: $(inside 'date; journalctl -u ppn-clock')"
    inside 'test -e /usr/lib/clock-epoch && ! systemctl --quiet is-failed ppn-clock.service' ||
        fail "$(inside 'journalctl -u ppn-clock')"

    say "the pool's time zone reaches the machine"
    await "the pool asks for a zone" proposes_zone
    on n1 ppn time-zone Asia/Calcutta >/dev/null || fail "ppn time-zone"
    await "attic has the zone" inside '[ "$(TZ=/run/ppn/localtime date +%z)" = +0530 ]'
    inside 'ppn time-zone Europe/Kiev' | contains Europe/Kyiv || fail "attic does not know the old name"

    say "a report of leaking threads switches the sibling off"
    await "attic has two CPUs" attic_has_cpus 2
    inside "echo 'Mitigation: Clear CPU buffers; SMT vulnerable' >/run/report && mount --bind /run/report $cpus/vulnerabilities/mds" ||
        fail "no report"
    inside ". /usr/lib/ppn-os/smt.sh && threads_leak && stop_leak && grep -x 0 $cpus/online" >/dev/null ||
        fail "the thread stays on: $(inside "cat $cpus/smt/* $cpus/online")"
    await "attic announces one CPU" attic_has_cpus 1
    inside "umount $cpus/vulnerabilities/mds && rm /run/report && echo on >$cpus/smt/control" || fail "the thread stays off"
    await "attic has two CPUs again" attic_has_cpus 2
}
