# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root and LAB
# The guest of one sector in sector_guest.s, after lab.sh. It costs as little as halting_image, but it reads and writes
# its disk when asked, and obeys the power button.

assemble_guest() { # FILE SOURCE [OPTION OF as...]: assembles a guest in tests/lib into a raw disk
    as --32 "${@:3}" -o "$1.o" "$root/tests/lib/$2" || fail "as"
    ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o "$1" "$1.o" || fail "ld"
    truncate -s 1M "$1"
}
sector_image() { # NODE [OPTION OF as...]
    local file=/run/ppn-lab/$LAB/guest
    assemble_guest "$file.raw" sector_guest.s "${@:2}"
    on "$1" ppn image add "$file.raw" --name guest >/dev/null 2>&1 || fail "image add"
}
# shellcheck disable=SC2034
run_sector=(guest --memory 64M --disk 128M --allow-emulation)

# Sends one request. Sets $markers to those that the guest then reads from its disk.
sector_answers() { # FROM VM SECTOR WORD
    local console pid answer
    exec {console}< <(PPN_SOCKET=/run/ppn-lab/$LAB/nodes/$1/ppn.sock exec "$PPN_BIN/ppn" console "$2" <<<"<$3$4>")
    pid=$!
    while read -r -t 2 -d ']' -u "$console" answer || answer=; [[ -n $answer && $answer != *"[$4"* ]]; do :; done
    kill "$pid"
    exec {console}<&-
    markers=${answer#*"[$4"}
    [ -n "$answer" ]
}
sector_writes() { # FROM VM SECTOR MARKER: a digit from 0 to 5, and eight characters
    within 60 sector_answers "$@" && [[ $markers = *"$4"* ]] || fail "$2 does not write: $(on "$1" ppn ps)"
}
sector_reads() { # FROM VM
    within 60 sector_answers "$1" "$2" - "$(printf %08d $RANDOM)" || fail "$2 does not answer: $(on "$1" ppn ps)"
}
sector_has() { # FROM VM MARKERS
    sector_reads "$1" "$2"
    [ "$markers" = "$3" ] || fail "the disk of $2 has \"$markers\", not \"$3\""
}
