# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: what figures cost a ppn-node with 20 halted guests. The same node runs without figures, then with
# them, then with a client that asks every 2 s.

figures_vms=20

figures_cpu_us() { cat "/proc/$1"/task/*/schedstat | awk '{sum += $1} END {printf "%d", sum / 1000}'; } # PID

figures_ask() { curl -sf -o /dev/null --unix-socket "/run/ppn-lab/$PPN_LAB_NAME/nodes/n1/ppn.sock" http://ppn/v1/figures; }

# Prints the daemon's CPU time in microseconds a second, and its anonymous memory in KiB.
figures_cost() { # SECONDS [COMMAND, run every 2 s]
    local pid daemon before end=$((SECONDS + $1)) started
    for pid in $(ip netns pids "ppn-$PPN_LAB_NAME-n1"); do
        ! grep -qsx ppn-node "/proc/$pid/comm" || daemon=$pid
    done
    before=$(figures_cpu_us "$daemon") started=$(now_ms)
    while [ $SECONDS -lt $end ]; do
        "${2:-true}" || return 1
        sleep 2
    done
    echo $((($(figures_cpu_us "$daemon") - before) * 1000 / ($(now_ms) - started))) \
        "$(awk '/^Anonymous:/ {print $2}' "/proc/$daemon/smaps_rollup")"
}

bench_figures() { # WORK-FOLDER PROGRAM-FOLDER [--seconds S]
    local work=$1 seconds=120 i without idle asked
    [ "${3-}" = --seconds ] && seconds=$4
    { printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; } >"$work/halt.raw"
    truncate -s 1M "$work/halt.raw"
    lab up --nodes 1 --kvm none --bin "$2" >/dev/null 2>&1 || { echo "bench: the lab did not come up" >&2; return 1; }
    on n1 ppn image add "$work/halt.raw" --name halt >/dev/null 2>&1 || return 1
    lab stop n1 && lab start n1 --vcpus-per-cpu 32 || return 1
    for i in $(seq $figures_vms); do
        on n1 ppn run halt --memory 32M --disk 64M --allow-emulation --name "v$i" >"$work/said" 2>&1 ||
            { cat "$work/said" >&2; return 1; }
    done
    lab stop n1 && rm "/run/ppn-lab/$PPN_LAB_NAME"/nodes/n1/state/figures* || return 1
    PPN_LAB_FIGURES=off lab start n1 --vcpus-per-cpu 32 && sleep 15 || return 1
    read -ra without < <(figures_cost "$seconds") || return 1
    lab stop n1 && lab start n1 --vcpus-per-cpu 32 && sleep 15 || return 1
    read -ra idle < <(figures_cost "$seconds") && read -ra asked < <(figures_cost $((seconds / 2)) figures_ask) || return 1

    printf '%-28s %12s %12s\n' "ppn-node with $figures_vms VMs" "CPU us/s" "MEMORY KiB" \
        "without figures" "${without[@]}" "with figures" "${idle[@]}" "asked every 2 s" "${asked[@]}"
    echo "promised: with figures at most 1.25 times the CPU time, and 32 KiB for each VM plus 256 KiB"
    printf '{"schema":1,"bench":"figures","vms":%d,"cpu_us_per_s":[%d,%d,%d],"kib":[%d,%d,%d]}\n' $figures_vms \
        "${without[0]}" "${idle[0]}" "${asked[0]}" "${without[1]}" "${idle[1]}" "${asked[1]}"
    [ $((idle[0] * 100)) -le $((without[0] * 125)) ] && [ $((idle[1] - without[1])) -le $((figures_vms * 32 + 256)) ]
}
