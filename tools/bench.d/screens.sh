# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: what a screen that nobody looks at costs. Two bare QEMUs with a guest that halts run side by
# side, one of them with the options that vm_argv.c adds for the screen.

screens_kib() { awk '/^RssAnon/ {print $2}' "/proc/$1/status"; } # PID
screens_wakes() { cat "/proc/$1"/task/*/status | awk '/^voluntary_ctxt/ {sum += $2} END {print sum}'; } # PID

bench_screens() { # WORK-FOLDER
    local work=$1 seconds=30 plain ours wakes_plain wakes_ours kib_plain kib_ours
    { printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; } >"$work/halt.raw"
    truncate -s 1M "$work/halt.raw"
    # shellcheck disable=SC2054 # the commas are QEMU's
    local qemu=(qemu-system-x86_64 -nodefaults -machine q35 -m 64 -display none -device VGA,vgamem_mb=4
        -drive "if=virtio,format=raw,readonly=on,file=$work/halt.raw")
    "${qemu[@]}" & plain=$!
    "${qemu[@]}" -vnc none -device virtio-tablet-pci & ours=$!
    sleep 20
    wakes_plain=$(screens_wakes $plain) wakes_ours=$(screens_wakes $ours)
    sleep $seconds
    wakes_plain=$(($(screens_wakes $plain) - wakes_plain)) wakes_ours=$(($(screens_wakes $ours) - wakes_ours))
    kib_plain=$(screens_kib $plain) kib_ours=$(screens_kib $ours)
    kill $plain $ours
    printf '%-32s %8d KiB (without a screen: %d KiB)\n' "private memory of QEMU" "$kib_ours" "$kib_plain"
    printf '%-32s %8d     (without a screen: %d)\n' "it wakes in $seconds s" $wakes_ours $wakes_plain
    echo "promised: at most 1.1 of the memory, and one more wake a second"
    printf '{"schema":1,"bench":"screens","kib":%d,"plain_kib":%d,"wakes":%d,"plain_wakes":%d}\n' \
        "$kib_ours" "$kib_plain" $wakes_ours $wakes_plain
    [ $((kib_ours * 10)) -le $((kib_plain * 11)) ] && [ $wakes_ours -le $((wakes_plain + seconds)) ]
}
