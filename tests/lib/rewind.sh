# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets lab_folder
# After recovery-points.sh, for tests that restore a machine's state folder to an earlier time.

# shellcheck disable=SC2034 # these two set $monday and $friday for the test
create_on_monday() { # NODE NAME REPLICA-NODE|none [OPTION OF ppn run...]
    must_succeed ppn_via "$1" run "${run_sector[@]}" --node "$1" --name "$2" --no-replica "${@:4}"
    sector_writes "$1" "$2" 0 monday00
    monday=$markers
    [ "$3" = none ] || must_succeed ppn_via "$1" protect "$2" --on "$3" --every 1h
}
# shellcheck disable=SC2034
write_on_friday() { # FROM NAME
    sector_writes "$1" "$2" 0 friday00
    friday=$markers
    update_replica "$1" "$2"
}

# The machine is paused meanwhile, so the copy is what a snapshot of its disk would have.
save_state() { # NODE [NAME]
    local state=$lab_folder/nodes/$1/state
    lab pause "$1"
    rm -rf "$state.${2-saved}"
    cp -a --sparse=always "$state" "$state.${2-saved}" || fail "cannot copy the state of $1"
    lab resume "$1"
}
restore_state() { # NODE [NAME]
    local state=$lab_folder/nodes/$1/state
    lab off "$1" 2>/dev/null
    rm -rf "$state"
    cp -a --sparse=always "$state.${2-saved}" "$state" || fail "cannot restore the state of $1"
    lab start "$1" || fail "$1 does not start"
}
# A machine reports its replicas as soon as it starts, instead of after a minute.
restart_daemon() { { lab stop "$1" && lab start "$1"; } || fail "$1 does not restart"; } # NODE

problem_of() { # FROM CODE SUBJECT
    on "$1" ppn status --json | jq -ce --arg c "$2" --arg s "$3" '[.problems[] | select(.code == $c and .subject.name == $s)][0]'
}
has_no_problem() { # FROM CODE [SUBJECT]
    on "$1" ppn status --json | jq -e --arg c "$2" --arg s "${3-}" 'all(.problems[]; .code != $c or ($s != "" and .subject.name != $s))'
}
must_have_problem() { # FROM CODE SUBJECT: sets $problem
    within 90 problem_of "$@" >/dev/null || fail "$1 does not report $2 for $3: $(on "$1" ppn status)"
    problem=$(problem_of "$@")
}
problem_ends() { within 60 has_no_problem "$@" >/dev/null || fail "$2 remains: $(on "$1" ppn status)"; } # FROM CODE [SUBJECT]

is_advised() { problem_of "$1" "$2" "$3" | jq -e --arg a "$4" '.next.action == $a'; } # FROM CODE SUBJECT ACTION
await_advice() { # FROM CODE SUBJECT ACTION: sets $problem
    within 60 is_advised "$@" >/dev/null || fail "$4 is not advised: $(ppn_on "$1" status)"
    problem=$(problem_of "$1" "$2" "$3")
}

is_at_risk() { # FROM NODE KIND: the loss of NODE is unsafe because of this effect
    on "$1" ppn what-if "$2" --json | jq -e --arg k "$3" '(.safe | not) and any(.effects[]; .kind == $k and .blocks)'
}

# Runs a command that $problem advises.
follow_step() { # FROM next|other [OPTION...]
    local words
    read -ra words < <(jq -er ".$2.command" <<<"$problem") || fail "no step in $problem"
    must_succeed ppn_via "$1" "${words[@]:1}" "${@:3}"
}
