# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root
# After lab.sh, for tests of synchronous replication. A busy machine misses the default timeout, so they begin with
# `up NODES --kvm none --copies yes --sync-timeout 60s`.
# shellcheck source=tests/lib/patience.sh
. "$root/tests/lib/patience.sh"
# shellcheck source=tests/lib/sector.sh
. "$root/tests/lib/sector.sh"
# shellcheck source=tests/lib/counter.sh
. "$root/tests/lib/counter.sh"
# shellcheck source=tests/lib/takeover.sh
. "$root/tests/lib/takeover.sh"
# shellcheck disable=SC2034 # takeover.sh reads it
guard=if_stalled

sync_is() { # FROM NAME STATE [CAUSE]
    vms "$1" | jq -e --arg n "$2" --arg s "$3" --arg c "${4-}" \
        '.vms[] | select(.name == $n) | .sync_state == $s and ($c == "" or .sync_cause == $c)'
}
sync_becomes() { # FROM NAME STATE [CAUSE]
    within 180 sync_is "$@" >/dev/null || fail "$2 is not ${*:3}: $(on "$1" ppn show "$2")"
}
in_step() { sync_becomes "$1" "$2" in-step; } # FROM NAME
# The guest of one sector. No update starts automatically, so only the write log can bring its writes to the replica.
sync_run() { # NODE NAME REPLICA-NODE [OPTION OF ppn run...]
    must_succeed ppn_via "$1" run "${run_sector[@]}" --node "$1" --name "$2" --no-replica "${@:4}"
    must_succeed ppn_via "$1" protect "$2" --on "$3" --every 1h
    must_succeed ppn_via "$1" protect "$2" --sync
    in_step "$1" "$2"
}
program_pids() { # NODE PROGRAM
    local pid
    for pid in $(ip netns pids "ppn-$LAB-$1"); do
        ! grep -qsx -- "$2" "/proc/$pid/comm" || echo "$pid"
    done
}
takes_over() { # FROM DEAD: the plan is in $work/plan
    within 120 asks "$1" takeover "$2" --dry-run --json || fail "no plan: $(cat "$work/said")"
    grep '^{' "$work/said" >"$work/plan"
    must_succeed ppn_via "$1" takeover "$2" --yes
}
