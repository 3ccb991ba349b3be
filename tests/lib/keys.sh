# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets run_tiny
# For the tests of the pool's key; source it after lab.sh and encryption.sh.

power_off() { for node in "$@"; do lab off "$node" 2>/dev/null; done; }
power_on() { for node in "$@"; do lab start "$node" --seed 10.99.0.1 || fail "$node does not start"; done; }

encrypted_vm() { # NODE NAME
    on n1 ppn run "${run_tiny[@]}" --name "$2" --node "$1" --encrypt --no-replica >/dev/null || fail "run $2"
}
has_qemu() { [ "$(qemus "$1")" != 0 ]; }
# QEMU runs a guest only after it has opened the LUKS volume.
starts() { # NODE NAME WHEN
    within 90 vm_is "$1" "$2" running && has_qemu "$1" || fail "$2 does not start $3: $(on "$1" ppn ps; on "$1" ppn encryption)"
}
reason_is() { on "$1" ppn ps | grep -E "^$2 .*$3"; } # NODE NAME PATTERN
is_shut() { ! has_qemu "$1"; }
# The VM names this reason, and does not start for longer than a member takes to decide.
waits() { # NODE NAME PATTERN [SECONDS]
    within 90 reason_is "$1" "$2" "$3" || fail "$2 does not say '$3': $(on "$1" ppn ps)"
    stays "${4:-15}" is_shut "$1" || fail "$2 has started: $(on "$1" ppn encryption)"
}
# NODE has a share for exactly these helpers.
helped_by() { # NODE HELPER...
    encryption_is "$1" "any(.nodes[]; .name == \"$1\" and (.helped_by | sort | join(\" \")) == \"${*:2}\")"
}
asks_to_join() { on n1 ppn joins --json | jq -e --arg name "$1" 'any(.joins[]; .name == $name)'; }
