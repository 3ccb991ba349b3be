# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: what a copy on a second machine costs. A guest writes as fast as it can: for one interval
# of updates without a copy, for two with it, and for one without, so that a drift of the machine cancels out. Then it
# changes scattered clusters, and one update sends them.

readonly copies_clusters=400 copies_cluster_bytes=65536

copies_guest() { on n1 ppn ssh "$1" "$2"; } # VM SCRIPT
copies_protect() { on n1 ppn protect "$@" >/dev/null 2>&1; }
copies_sent() { on n1 ip -s -j link show eth0 | jq '.[0].stats64.tx.bytes'; } # with the headers of TCP and WireGuard
copies_resent() { on n1 cat /proc/net/snmp | awk '/^Tcp: [0-9]/ {print $13 * 1494}'; } # a full packet on the link

# Writes of 256 KiB with fsync, round and round in 32 MiB.
copies_writes() { # VM SECONDS -> how many
    copies_guest "$1" "rm -f /tmp/end; (sleep $2; touch /tmp/end) & n=0
        until [ -e /tmp/end ]; do
            dd if=/tmp/noise of=/dev/vda bs=256k seek=\$((512 + n % 128)) conv=notrunc,fsync 2>/dev/null; n=\$((n + 1))
        done; echo \$n"
}

copies_measure() { # GIB SECONDS -> writes without, writes with, bytes sent, those that TCP repeated, ms of that update
    local vm=v$1 without with count before again started
    on n1 ppn run tiny --memory 192M --allow-emulation --user root --name "$vm" --node n1 --disk "$1G" --no-copy \
        --wait-ready >/dev/null 2>&1 || return 1
    # The larger disk also has ten times the data.
    copies_guest "$vm" "dd if=/dev/urandom of=/tmp/noise bs=64k count=4 2>/dev/null; n=0
        while [ \$n -lt $((64 * $1)) ]; do cat /tmp/noise; n=\$((n + 1)); done |
            dd of=/dev/vda bs=256k seek=2048 conv=notrunc,fsync 2>/dev/null" || return 1
    without=$(copies_writes "$vm" "$2") || return 1
    copies_protect "$vm" --every "$2s" && with=$(copies_writes "$vm" $(($2 * 2))) || return 1
    copies_protect "$vm" --off && count=$(copies_writes "$vm" "$2") || return 1
    without=$((without + count))
    copies_protect "$vm" --every 1d || return 1
    copies_guest "$vm" "n=0; while [ \$n -lt $copies_clusters ]; do
        dd if=/tmp/noise of=/dev/vda bs=64k count=1 seek=\$((4096 + n * 30 * $1)) conv=notrunc 2>/dev/null; n=\$((n + 1))
        done; sync" || return 1
    before=$(copies_sent) again=$(copies_resent) started=$(now_ms)
    copies_protect "$vm" || return 1
    again=$(($(copies_resent) - again))
    echo "$without $with $(($(copies_sent) - before)) $again $(($(now_ms) - started))"
    on n1 ppn rm "$vm" --yes >/dev/null 2>&1
}

bench_copies() { # PROGRAM-FOLDER IMAGE [--seconds S]
    local seconds=30 changed=$((copies_clusters * copies_cluster_bytes)) status=0 gib figures without with sent again ms rows=()
    [ "${3-}" != --seconds ] || seconds=$4
    lab up --nodes 2 --bin "$1" >/dev/null 2>&1 || { echo "bench: the lab did not come up" >&2; return 1; }
    on n1 ppn image add "$2" --name tiny >/dev/null 2>&1 || return 1
    printf '%-7s %15s %12s %6s %12s %6s %10s %10s\n' DISK "WRITES WITHOUT" "WITH A COPY" RATIO "BYTES SENT" RATIO \
        "REPEATED" "UPDATE MS"
    for gib in 1 10; do
        figures=$(copies_measure $gib "$seconds") || { echo "bench: the VM of $gib GiB has failed" >&2; return 1; }
        read -r without with sent again ms <<<"$figures"
        awk -v g=$gib -v a="$without" -v b="$with" -v s="$sent" -v c=$changed -v r="$again" -v ms="$ms" \
            'BEGIN {printf "%-7s %15d %12d %6.2f %12d %6.2f %10d %10d\n", g " GiB", a, b, b / a, s, s / c, r, ms}'
        [ $((with * 10)) -ge $((without * 9)) ] && [ $((sent * 10)) -le $((changed * 12)) ] || status=1
        rows+=("{\"gib\":$gib,\"writes_without\":$without,\"writes_with\":$with,\"sent_bytes\":$sent,\"repeated_bytes\":$again,\"update_ms\":$ms}")
    done
    echo "promised, for both: writes at least 0.9; bytes at most 1.2 times the $changed that changed"
    printf '{"schema":1,"bench":"copies","changed_bytes":%d,"disks":[%s,%s]}\n' $changed "${rows[@]}"
    return $status
}
