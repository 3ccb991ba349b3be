# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: ppn apply with an unchanged file of 50 running VMs on three nodes, compared with ppn ls.

apply_file() { # NUMBER-OF-VMS
    local i
    echo "vms:"
    for i in $(seq "$1"); do
        printf '  v%d:\n' "$i"
        printf '    %s\n' "image: halt" "memory: 32M" "cpus: 1" "disk: 16M" "allow-emulation: true" "no-replica: true" \
            "node: n$((i % 3 + 1))" "tags: [bench, set-$((i % 5))]"
        [ $((i % 5)) != 0 ] || echo "    ports: [{port: '$((8000 + i)):80', node: n1}]"
    done
}

apply_time_us() { # COMMAND...
    local started=${EPOCHREALTIME/[.,]/}
    "$@" >/dev/null || return 1
    echo $((${EPOCHREALTIME/[.,]/} - started))
}

bench_apply() { # WORK-FOLDER PROGRAM-FOLDER
    local work=$1 ppn=$2/ppn count=50 runs=51 node ls_us apply_us
    local -x PPN_SOCKET=/run/ppn-lab/$PPN_LAB_NAME/nodes/n1/ppn.sock

    lab up --nodes 3 --kvm none --bin "$2" >/dev/null 2>&1 || { echo "bench: the lab did not come up" >&2; return 1; }
    { printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; } >"$work/halt.raw"
    truncate -s 1M "$work/halt.raw"
    for node in n1 n2 n3; do
        lab stop $node && lab start $node --vcpus-per-cpu 32 || return 1
        on $node ppn image add "$work/halt.raw" --name halt >/dev/null 2>&1 || return 1
    done

    # The nodes have just restarted, so the first attempts may find one of them missing.
    apply_file $count >"$work/pool.yaml"
    for _ in 1 2 3 4 5; do
        "$ppn" apply "$work/pool.yaml" >"$work/said" 2>&1 && break
        sleep 2
    done
    [ "$("$ppn" apply "$work/pool.yaml")" = "0 created, 0 changed, $count unchanged." ] || { tail "$work/said" >&2; return 1; }

    for _ in $(seq $runs); do
        apply_time_us "$ppn" ls >>"$work/ls" && apply_time_us "$ppn" apply "$work/pool.yaml" >>"$work/apply" || return 1
    done
    ls_us=$(median <"$work/ls") apply_us=$(median <"$work/apply")

    printf '%-40s %8d us\n' "ppn ls, $count VMs (median of $runs)" "$ls_us" "ppn apply, unchanged file" "$apply_us"
    awk -v a="$apply_us" -v b="$ls_us" 'BEGIN {printf "ratio %.2f; promised: at most 3\n", a / b}'
    printf '{"schema":1,"bench":"apply","vms":%d,"runs":%d,"ls_us":%d,"apply_us":%d}\n' $count $runs "$ls_us" "$apply_us"
    [ "$apply_us" -le $((3 * ls_us)) ]
}
