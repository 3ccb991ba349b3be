# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests of concurrent changes to settings, after lab.sh.

# Prints each person as NAME:VM,VM, with a + after the VMs that they can operate.
people() { # NODE
    on "$1" ppn people --json | jq -r '[.people[] | .name + ":" + ([.vms[] | .name + (if .operate then "+" else "" end)] | sort | join(","))] | join(" ")'
}
schedule() { # NODE
    curl -s --noproxy '*' --unix-socket "/run/ppn-lab/$LAB/nodes/$1/ppn.sock" http://localhost/v1/backup-schedule |
        jq -r '.schedule | [.keep, .at] | join(" ")'
}
conflicts() { on "$1" ppn status --json | jq -c '[.problems[] | select(.code == "settings-conflict") | .values]'; } # NODE
conflict_names() { conflicts "$1" | jq -r 'map(.what) | sort | join("; ")'; } # NODE
shows() { [ "$("$2" "$1")" = "$3" ]; } # NODE FUNCTION TEXT
both_show() { shows n1 "$@" && shows n2 "$@"; } # FUNCTION TEXT
must_show() { within 60 both_show "$@" || fail "$1: n1 has \"$("$1" n1)\" and n2 has \"$("$1" n2)\", not \"$2\""; }
