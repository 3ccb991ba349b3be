# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced after counter.sh, by the tests of moves.
# shellcheck disable=SC2154 # counter.sh sets work and lab_folder
# The command waits for ever for a daemon that is gone.
asks_move() { on "$1" deadline 180 ppn move "${@:2}" </dev/null >"$work/said" 2>&1; } # FROM ARGUMENT...
moves() { asks_move "$@" || fail "move ${*:2}: $(cat "$work/said")"; }
all_see() { # NAME STATE WHERE
    local node
    for node in $(seq -f 'n%g' "$nodes"); do vm_is "$node" "$@" || return 1; done
}
leftovers() { find "$lab_folder"/nodes/*/state/{incoming,outgoing} -mindepth 1 2>/dev/null; }
no_leftovers() { [ -z "$(leftovers)" ]; }
boot_of() { counter_lines "$1" "$2" | tail -n 1 | cut -d ' ' -f 3 | grep .; } # FROM NAME: of its last write

# A node asks for a reboot with a file beside its socket. These two stand in for ppn-reboot.path, which acts on it.
may_reboot() { mkdir -p "$lab_folder/nodes/$1/reboot"; }
reboots_when_asked() { # NODE
    local folder=$lab_folder/nodes/$1
    within 120 test -e "$folder/reboot/now" || fail "$1 is not asked to reboot: $(on "$1" ppn tasks)"
    lab off "$1" || fail "$1 does not go off"
    rm "$folder/reboot/now"
    cat /proc/sys/kernel/random/uuid >"$folder/boot_id"
    lab start "$1"
}
