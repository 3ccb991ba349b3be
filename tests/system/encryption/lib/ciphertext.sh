# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root, work, said and lab_folder are set by the files before it
# For the tests that copy encrypted VMs, after counter.sh and clone.sh. A mark is a text in one block of a guest's disk.
# shellcheck source=tests/lib/encryption.sh
. "$root/tests/lib/encryption.sh"

mark_block=$((200 * 256)) # of 4 KiB: with smaller ones, the dd of BusyBox drops O_DIRECT
tells() { grep -qE -- "$1" <<<"$said" || fail "ppn does not say \"$1\": $said"; }
lets_in() { within 300 on n1 ppn ssh "$1" true || fail "no login to $1: $(on n1 ppn ps)"; }
# The guest does not flush it, so only QEMU's memory knows where it is stored.
sets_mark() { # VM VALUE
    lets_in "$1"
    must_succeed on n1 ppn ssh "$1" "echo known-text-$2 | dd of=/dev/vda seek=$mark_block bs=4096 conv=sync,notrunc oflag=direct"
}
has_mark() { # VM VALUE
    lets_in "$1"
    must_succeed on n1 ppn ssh "$1" "dd if=/dev/vda skip=$mark_block bs=4096 count=1 iflag=direct status=none | head -c 14"
    tells "^known-text-$2"
}
disk_has_mark() { # QCOW2 VALUE
    qemu-io -r -f qcow2 -c "read -v $((mark_block * 4096)) 16" "$1" | contains -F "known.text.$2" ||
        fail "$1 lacks the mark $2"
}
decrypts_folder() { said=$(with_prompts "$PPN_BIN/ppn" decrypt "$(folder_of "$1")" "$work/seen.qcow2"); } # VM
# For a VM that is off. It saves a boot. The daemon has the disk while it takes an increment.
folder_has_mark() { # VM VALUE
    rm -f "$work/seen.qcow2"
    within 30 decrypts_folder "$1" || fail "decrypt $1: $said"
    disk_has_mark "$work/seen.qcow2" "$2"
}
has_gibs() { # VM COUNT
    within 60 on n1 ppn ssh "$1" "grep -qx $(($2 << 21)) /sys/block/vda/size" || fail "the disk of $1 has not $2 GiB"
}
is_encrypted() { [ "$(field_of "$1" encrypted)" = true ] || fail "$1 is not encrypted"; }
# A mark, or what the tiny guest writes to its console. Images have the latter too.
clear_texts() { grep -rlaE -D skip --exclude-dir=images 'known-text-|PPN-TINY' "$lab_folder"/nodes/*/state "$@" 2>/dev/null; }
nothing_in_clear() { [ -z "$(clear_texts "$@")" ] || fail "in clear: $(clear_texts "$@")"; } # [FILE...]
is_off() { within 60 vm_is n1 "$1" stopped "${2-}" || fail "$1 is not off: $(on n1 ppn ps)"; } # VM [NODE]
kills() { must_succeed on n1 ppn kill "$1" && is_off "$1"; }                                                     # VM
# n1 comes back from a power cut while no other machine runs.
n1_is_alone() {
    lab off n2
    lab off n1
    lab start n1 || fail "n1 does not start"
    within 60 field_of web locked || fail "web is not locked: $(on n1 ppn ps)"
}
has_key() { [ "$(field_of web locked)" = false ]; }
pool_is_back() {
    lab start n2 || fail "n2 does not start"
    within 120 has_key || fail "web stays locked: $(on n1 ppn ps)"
}
with_old_phrase() { python3 "$root/tests/lib/phrase_terminal.py" "$work/old-paper" "$@"; } # COMMAND...
old_phrase_unlocks() {
    said=$(with_old_phrase "$root/tools/lab" exec n1 -- ppn unlock --recovery-phrase) || fail "ppn unlock --recovery-phrase: $said"
}
