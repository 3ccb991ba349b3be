# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # os.sh sets $work and $root
# Gives the machine of lib/os.sh the hardware of a laptop. Each file in lib/laptop has the steps of one subject, because
# the subjects share the boots.
# shellcheck source=tests/lib/os.sh
. "$(dirname "${BASH_SOURCE[0]}")/os.sh"
for part in "$root"/tests/lib/laptop/*.sh; do
    # shellcheck source=/dev/null
    . "$part"
done

# Each boot begins on mains, with a battery that is new and full. No event tells Linux of a change.
with_battery() {
    iasl -p "$work/battery" "$root/tests/support/os/battery.asl" >"$work/iasl.log" || fail "iasl: $(<"$work/iasl.log")"
    devices+=(-acpitable "file=$work/battery.aml" -device pc-testdev)
}
set_supply() { screen command human-monitor-command "{\"command-line\": \"o /b $((0xe0 + $1)) $2\"}"; } # BYTE VALUE
mains() { set_supply 0 "$([ "$1" = off ] && echo 1 || echo 0)"; } # on|off
battery() { set_supply 1 $((100 - $1)) && set_supply 2 "$2"; } # PERCENT MINUTES-LEFT
battery_health() { set_supply 3 $((100 - $1)); } # PERCENT-OF-DESIGN

power_state() { screen state 2>/dev/null || echo off; } # running, suspended or off
