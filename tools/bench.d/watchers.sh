# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: the memory that the requests of an open web UI cost ppn-node. The daemons are real, and share
# 1,000 VMs that do not exist (tools/bench.d/crowded.c).

watchers_get() { curl -sf --unix-socket "/run/ppn-lab/$PPN_LAB_NAME/nodes/n1/ppn.sock" "http://ppn/v1/$1" "${@:2}"; }
watchers_kib() { awk -v field="$2:" '$1 == field {print $2}' "/proc/$1/status"; } # PID FIELD

# Runs the command, and prints the highest anonymous memory of the daemon meanwhile, in KiB.
watchers_peak() { # PID COMMAND...
    local pid=$1
    shift
    echo 5 >"/proc/$pid/clear_refs"
    "$@" >/dev/null
    echo $(($(watchers_kib "$pid" VmHWM) - $(watchers_kib "$pid" RssFile) - $(watchers_kib "$pid" RssShmem)))
}

# It reads nothing for two seconds, as a phone on a slow line.
watchers_page() { # OUTPUT
    watchers_get 'events?all=1' -N -m 20 | { sleep 2; cat; } >"$1" &
    sleep 5
    for route in vms what-if paths history 'tasks?unfinished=1' devices; do watchers_get "$route"; done
    wait $!
}

bench_watchers() { # WORK BIN [--nodes N]
    local work=$1 bin=$2 nodes=50 pid before peak told
    [ "${3-}" != --nodes ] || nodes=$4
    [ "$nodes" -ge 4 ] || { echo "bench: 1,000 VMs need 4 nodes or more" >&2; return 1; }
    [ -x "$bin/ppn-node-crowded" ] || { echo "bench: build the target ppn-node-crowded of the preset release, and set PPN_BIN" >&2; return 1; }
    mkdir "$work/bin" && ln -s "$bin/ppn" "$work/bin/ppn" && ln -s "$bin/ppn-node-crowded" "$work/bin/ppn-node" || return 1
    lab up --nodes "$nodes" --mesh plain --kvm none --copies no --timeout 600 --env "PPN_CROWD=$((1000 / nodes))" --bin "$work/bin" >/dev/null || return 1
    for _ in $(seq 100); do
        [ "$(watchers_get status | jq .nodes_alive)" -ge $((nodes - 1)) ] && sleep 10 && break
        sleep 1
    done
    pid=$(ip netns pids "ppn-$PPN_LAB_NAME-n1" | xargs -I{} grep -ls '^ppn-node' /proc/{}/comm | cut -d/ -f3)
    before=$(watchers_peak "$pid" sleep 10)
    peak=$(watchers_peak "$pid" watchers_page "$work/events")
    told=$(jq -s '[.[] | select(.type == "vm-updated").vm.id] | unique | length' "$work/events")
    echo "$nodes nodes: $told VMs in $(stat -c %s "$work/events") bytes of events; ppn-node has $before KiB, with the web UI at most $((peak - before)) KiB more (promised: 1000)"
    printf '{"schema":1,"bench":"watchers","nodes":%s,"vms":%s,"before_kib":%s,"more_kib":%s}\n' "$nodes" "$told" "$before" $((peak - before))
    [ "$told" = $((1000 - 1000 % nodes)) ] && [ "$(watchers_get vms | jq '.vms | length')" = "$told" ] &&
        grep -q '^{"type":"synced"' "$work/events" && ! grep -q '^{"type":"overrun"' "$work/events" && [ $((peak - before)) -lt 1000 ]
}
