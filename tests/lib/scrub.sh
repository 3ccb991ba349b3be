# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root and said, and decay.sh sets file_offset
# After lab.sh, for tests of scrubs. They use the guest of one sector, on n1 with a replica on n2.
# shellcheck source=tests/lib/sync.sh
. "$root/tests/lib/sync.sh"
# shellcheck source=tests/lib/protect.sh
. "$root/tests/lib/protect.sh"
# shellcheck source=tests/lib/decay.sh
. "$root/tests/lib/decay.sh"

marker_offset() { echo $((($1 + 1) * (24 * 1024 + 129) * 512 + 504)); } # SECTOR: the bytes that the guest reads back
marker_at() { echo "guest:$(marker_offset "$1")"; }                     # SECTOR: the same for decay.sh
disk_file() { echo "$(vm_folder n1 "$1")/disk.qcow2"; }                 # VM

# The replica is updated only on request.
run_replicated() { # VM [OPTION OF ppn run...]
    must_succeed ppn_via n1 run "${run_sector[@]}" --node n1 --name "$1" --no-replica "${@:2}"
    must_succeed ppn_via n1 protect "$1" --on n2 --every 1h
}
replicate() { must_succeed ppn_via n1 protect "$1"; } # VM

scrub_says() { must_print "$1" ppn_via n1 scrub "${@:2}"; }           # PATTERN ARGUMENT...
scrub_fails() { must_fail_with "$1" ppn_via n1 scrub "${@:2}"; }      # PATTERN ARGUMENT...
scrubs_clean() { scrub_says "^$1: No damage was found" "$1"; }        # VM
scrub_repairs() { scrub_says "Repaired ${2:-64} KiB from the replica" "$1"; } # VM [KIB]

problem_count_is() { on n1 ppn status --json | jq -e --arg c "$1" --argjson n "$2" '[.problems[] | select(.code == $c)] | length == $n'; }
problem_appears() { within 60 problem_count_is "$1" 1 || fail "no problem $1: $(on n1 ppn status)"; } # CODE
problem_clears() { within 150 problem_count_is "$1" 0 || fail "$1 remains: $(on n1 ppn status)"; }    # CODE

stop_vm() { # VM
    must_succeed ppn_via n1 stop "$1"
    within 60 vm_is n1 "$1" stopped || fail "$1 does not stop"
}
start_node() { # NODE
    lab start "$1" && within 60 node_is n1 n2 alive && within 60 node_is n2 n1 alive || fail "$1 does not return"
}

# Flips a bit in the last data of a disk, which may be ciphertext. A scrub must bring the original bytes back.
repairs_last_block() { # VM
    local disk offset before
    disk=$(disk_file "$1")
    offset=$(qemu-img map -U --output=json "$disk" | jq '[.[] | select(.data and .depth == 0)][-1].start')
    locate_on_medium "$disk" "guest:$offset"
    before=$(od -An -j "$file_offset" -N 16 "$disk")

    flip_bit "$disk" "guest:$offset"
    [ "$(od -An -j "$file_offset" -N 16 "$disk")" != "$before" ] || fail "the bit did not flip"
    scrub_repairs "$1"
    drop_cache "$disk"
    [ "$(od -An -j "$file_offset" -N 16 "$disk")" = "$before" ] || fail "the disk of $1 was not repaired"
}
