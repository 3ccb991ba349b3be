# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Checks that all system tests share. A function with "must" in its name fails the test. The others only return a
# status, so they work with `within` and need "|| fail". A PATTERN is an extended regular expression.

# These three leave the command's standard output and standard error in $said.
must_succeed() { said=$("$@" 2>&1) || fail "$*: $said"; } # COMMAND...
must_print() { # PATTERN COMMAND...: the command also has to succeed
    must_succeed "${@:2}"
    grep -qE -- "$1" <<<"$said" || fail "${*:2} does not print \"$1\": $said"
}
must_fail_with() { # PATTERN COMMAND...
    said=$("${@:2}" 2>&1 </dev/null) && fail "${*:2} succeeds, but should fail: $said"
    grep -qE -- "$1" <<<"$said" || fail "${*:2} fails without \"$1\": $said"
}
output_must_match() { grep -qE -- "$1" <<<"$said" || fail "the output does not match \"$1\": $said"; } # PATTERN

prints() { contains -E -- "$1" <<<"$("${@:2}" 2>&1)"; } # PATTERN COMMAND...: whatever its exit status
# For commands that write to the file $work/said, as those in the background do.
# shellcheck disable=SC2154 # the test sets work
has_said() { grep -qE -- "$1" "$work/said"; } # PATTERN

# Runs ppn without input and with a time limit, because it waits indefinitely for an answer or for a daemon that is gone.
# Only the nodes of a lab have the program `deadline`.
ppn_on() { # NODE ARGUMENT...
    local limit=(timeout 900)
    [ -z "${LAB-}" ] || limit=(deadline 600)
    on "$1" "${limit[@]}" ppn "${@:2}" </dev/null
}

vm_field() { vms "$1" | jq -er --arg n "$2" --arg f "$3" '.vms[] | select(.name == $n) | .[$f]'; } # NODE VM FIELD
vm_field_matches() { [[ $(vm_field "$1" "$2" "$3") =~ $4 ]]; } # NODE VM FIELD PATTERN
