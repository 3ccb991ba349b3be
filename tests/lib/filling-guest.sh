# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # the test sets root and work
# Builds, starts and checks the guest of filling_guest.s. FOLDER is the folder of its VM.

assemble_filler() { # [OPTION OF as...]
    must_succeed as --32 "$@" -o "$work/filler.o" "$root/tests/lib/filling_guest.s"
    must_succeed ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o "$work/filler.raw" "$work/filler.o"
    truncate -s 1M "$work/filler.raw"
}

has_written() { find "$1" -name '*.qcow2' -size +$((($2 << 20) - 1))c | contains .; } # FOLDER MIB

# This uses QEMU's socket, so it works without the daemon.
press_key() { # FOLDER
    (cd "$1" && python3 -Sc 'import socket, time
s = socket.socket(socket.AF_UNIX); s.connect("console.sock"); s.send(b"g"); time.sleep(0.5)')
    has_written "$1" 16
}
start_filling() { within 60 press_key "$1" || fail "the guest does not write"; } # FOLDER

must_have_every_block() { # FILE MIB
    must_succeed qemu-img convert -U -O raw "$1" "$work/check.raw"
    python3 - "$work/check.raw" "$2" <<'PY' || fail "$1 has lost writes"
import sys
with open(sys.argv[1], "rb") as disk:
    disk.seek(4 << 20)
    for block in range(128, int(sys.argv[2]) * 32):
        assert disk.read(32768) == (block // 128 * 8192).to_bytes(4, "little") + b"x" * 32764, block
PY
    rm "$work/check.raw"
}
must_finish_filling() { # FOLDER MIB
    within 120 grep -q '#' "$1/console.log" || fail "the guest does not finish: $(on n1 ppn ps; on n1 ppn df)"
    must_have_every_block "$1/disk.qcow2" "$2"
}
