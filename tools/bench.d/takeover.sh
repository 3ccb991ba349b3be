# shellcheck shell=bash
# Sourced by tools/bench: the time from a power cut until QEMU runs the VM on another machine, with --restart-elsewhere.
# The second disk is ten times as large, and has ten times the data.

takeover_is() { on "$1" ppn ps --json | jq -e --arg n "$2" ".vms[] | select(.name == \$n) | $3" >/dev/null; } # FROM VM TEST
takeover_wait() { # FROM VM TEST
    local end=$((SECONDS + 180))
    until takeover_is "$@"; do
        [ $SECONDS -lt $end ] || { echo "bench: $2 is not $3" >&2; return 1; }
        sleep 0.2
    done
}

takeover_once() { # WORK-FOLDER PROGRAM-FOLDER DATA-MIB -> ms
    local pids started disks
    lab up --nodes 3 --kvm none --bin "$2" >/dev/null 2>&1 || { echo "bench: the lab did not come up" >&2; return 1; }
    on n1 ppn image add "$1/halt.raw" --name halt >/dev/null 2>&1 &&
        on n1 ppn run halt --memory 32M --disk $(($3 * 4))M --allow-emulation --name web --node n1 --no-replica \
            >/dev/null 2>&1 && on n1 ppn kill web >/dev/null &&
        takeover_wait n1 web '.state == "stopped"' || return 1
    disks=("/run/ppn-lab/$PPN_LAB_NAME"/nodes/n1/state/vms/*/disk.qcow2)
    qemu-io -c "write -P 7 1M $3M" "${disks[0]}" >/dev/null && on n1 ppn start web >/dev/null &&
        on n1 ppn protect web --on n2 --restart-elsewhere >/dev/null && takeover_wait n1 web .has_keepers || return 1
    mapfile -t pids < <(ip netns pids "ppn-$PPN_LAB_NAME-n1")
    started=$(now_ms)
    kill -KILL "${pids[@]}"
    takeover_wait n2 web '.node == "n2" and .state == "running"' || return 1
    echo $(($(now_ms) - started))
    lab down >/dev/null 2>&1
}

bench_takeover() { # WORK-FOLDER PROGRAM-FOLDER
    local small large
    { printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; } >"$1/halt.raw"
    truncate -s 1M "$1/halt.raw"
    small=$(takeover_once "$1" "$2" 64) && large=$(takeover_once "$1" "$2" 640) || return 1
    printf '%-52s %6d ms\n' "from the power cut to the start, 64 MiB of data" "$small" "the same, 640 MiB" "$large"
    echo "promised: at most 25000 ms each"
    printf '{"schema":1,"bench":"takeover","small_ms":%d,"large_ms":%d}\n' "$small" "$large"
    [ "$small" -le 25000 ] && [ "$large" -le 25000 ]
}
