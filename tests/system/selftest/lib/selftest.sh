# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets LAB, nodes and said
# Helpers for the tests of ppn selftest, after lab.sh. The self-test runs on n1.

state_folder() { echo "/run/ppn-lab/$LAB/nodes/$1/state"; } # NODE
api() { curl -s -m 60 --unix-socket "/run/ppn-lab/$LAB/nodes/$1/ppn.sock" "http://localhost/v1/$2" "${@:3}"; } # NODE PATH [OPTION...]
last_result() { cat "$(state_folder n1)/selftest.json"; }
result_must_satisfy() { last_result | jq -e "$1" >/dev/null || fail "the result is not \"$1\": $(last_result | jq .)"; }

step_must_be() { # STEP NODE RESULT [PATTERN]
    result_must_satisfy "any(.steps[]; .step == \"$1\" and .node == \"$2\" and .result == \"$3\" and
        (.text | test(\"${4-}\")) and (.result != \"failed\" or .step == \"interrupted\" or .next.command != null))"
}

selftest_passes() { must_print '^The self-test passed' on n1 ppn selftest; }
selftest_fails() { # STEP NODE PATTERN
    must_fail_with "the self-test failed at the step \"$1\" on $2" on n1 ppn selftest
    step_must_be "$1" "$2" failed "$3"
    result_must_satisfy '.passed == false'
    grep -E "^failed" <<<"$said"
}

# A poll can miss a short step, so a later one counts too.
selftest_has_reached() { # STEP
    on n1 ppn tasks --json | jq -e --arg step "$1" '
        ["prepare", "boot", "network", "snapshot", "replica", "replica-boot", "move", "backup", "restore"] as $all |
        any(.tasks[]; .kind == "selftest" and (.finished | not) and (.step | IN($all[$all | index($step):][])))'
}
selftest_has_ended() { on n1 ppn tasks --json | jq -e 'all(.tasks[]; .finished)'; }

# The ID of each VM, replica and arrival of a self-test has this mark.
leftovers() {
    local number
    for ((number = 1; number <= nodes; number++)); do
        find "$(state_folder n$number)" -name '*5e-9f7e-57ed*' -o -name selftest-backup
        on n$number ppn image ls --json | jq -r '.images[] | select(.here and .size_bytes == 2048) | "image \(.sha256)"'
    done
    on n1 ppn ps --json | jq -r '.vms[].name | select(test("^selftest-[0-9a-f]{8}$"))'
    on n1 ppn trash --json | grep -oE 'selftest-[0-9a-f]{8}'
}
has_no_leftovers() { [ -z "$(leftovers)" ]; }
nothing_must_be_left() { # [NUMBER OF OTHER VMS]
    step_must_be cleanup n1 passed
    within 10 has_no_leftovers || fail "the self-test has left: $(leftovers)"
    qemus_are "${1-0}" || fail "a QEMU is left: $(qemus_all)"
}
