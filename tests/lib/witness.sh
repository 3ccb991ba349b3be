# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # counter.sh sets work
# After takeover.sh: what a witness lets a takeover say about a VM with --sync.

vm_has() { vms "$1" | jq -e --arg n "$2" ".vms[] | select(.name == \$n) | $3"; } # FROM NAME CONDITION
vm_gets() { within 300 vm_has "$@" >/dev/null || fail "$2 has not $3: $(on "$1" ppn show "$2")"; }
witnessed() { vm_gets "$1" "$2" ".node == \"$1\" and .sync_state == \"in-step\" and .sync_witnessed"; } # NODE NAME
takeover_result() { # NODE NAME: of its latest takeover
    on "$1" ppn tasks --json | jq -e --arg w "$1" --arg n "$2" \
        '[.tasks[] | select(.kind == "takeover" and .node == $w and .subject == $n)] | max_by(.id) | .result'
}
is_verdict() { jq -e --arg v "$1" '.verdict == $v and .in_step == ($v == "in-step") and .certain_unix_ms > 0' >/dev/null; }
taken_with() { # NODE NAME VERDICT
    vm_gets "$1" "$2" ".node == \"$1\" and .state == \"running\""
    within 120 takeover_result "$1" "$2" >/dev/null && takeover_result "$1" "$2" | is_verdict "$3" ||
        fail "the verdict is not $3: $(takeover_result "$1" "$2")"
}
plan_says() { asks "$1" takeover "$2" --dry-run --json && grep '^{' "$work/said" | jq '.vms[0]' | is_verdict "$3"; }
planned_with() { within 120 plan_says "$@" || fail "the plan does not say $3: $(cat "$work/said")"; } # FROM DEAD VERDICT
