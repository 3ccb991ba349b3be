# shellcheck shell=bash
# Sourced by tools/bench: the web UI in Chromium, behind ppn web, against a lab and against the stand-in for a large pool.

bench_web() { # WORK-FOLDER PROGRAM-FOLDER IMAGE
    local pid daemon=
    tools/install-web || return 1
    node web/scripts/build.ts "$1/page" || return 1
    lab up --nodes 3 --kvm none --bin "$2" >/dev/null 2>&1 || { echo "bench: the lab did not come up" >&2; return 1; }
    on n2 ppn image add "$3" --name tiny >/dev/null 2>&1 &&
        on n1 ppn run tiny --memory 192M --allow-emulation --name web --node n2 --no-replica --wait-ready >/dev/null 2>&1 ||
        { echo "bench: the VM did not start" >&2; return 1; }
    for pid in $(ip netns pids "ppn-$PPN_LAB_NAME-n1"); do
        [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != ppn-node ] || daemon=${daemon:-$pid}
    done
    node tests/browser/measure/bench.ts "$1/page" "$2/ppn" "/run/ppn-lab/$PPN_LAB_NAME/nodes/n1/ppn.sock" "$daemon" "$1"
}
