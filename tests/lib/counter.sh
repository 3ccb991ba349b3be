# Sourced after lab.sh: a guest that writes a counter with fsync, and the faults that must not lose one of its writes.
# It sets the trap on EXIT, and gives the test the folder $work. tests/system/lab/counter shows its use, and tests it.
# shellcheck disable=SC2154 # lab.sh sets root and nodes
work=$(mktemp -d)
lab_folder=/run/ppn-lab/$LAB
small_disks=()
collector=

counter_end() {
    local status=$? node
    end_jobs "$collector"
    for node in "${small_disks[@]}"; do
        lab stop "$node" 2>/dev/null
        umount -l "$lab_folder/nodes/$node/state"
    done
    rm -rf "$work"
    return "$status"
}
trap 'counter_end; leave' EXIT

# ---- the guest ----

# The VM has a disk of 1 GiB. It counts three times a second, for about 40 minutes, and continues after each boot.
counter_run() { # FROM NAME [OPTION OF ppn run...]
    local from=$1 name=$2
    shift 2
    if [ -z "$collector" ]; then
        mkdir "$work/acknowledged"
        python3 "$root/tests/lib/counter.py" collect "$lab_folder" "$work/acknowledged" &
        collector=$!
        { echo '#cloud-config' && jq -n --rawfile script "$root/tests/lib/counter-guest.sh" \
            '{write_files: [{path: "/tmp/counter", content: $script}], bootcmd: ["sh /tmp/counter &"]}'; } >"$work/counter"
    fi
    on "$from" ppn run "${run_tiny[@]}" --disk 1G --name "$name" --user-data "$work/counter" "$@" >"$work/run" 2>&1 ||
        fail "run $name: $(cat "$work/run")"
    counter_counts "$from" "$name"
}
vm_folder() { echo "$lab_folder/nodes/$(vm_field "$1" "$2" node)/state/vms/$(vm_field "$1" "$2" id)"; } # FROM NAME
# All lines that the VM has acknowledged so far, on any node.
counter_lines() { cat "$work/acknowledged/$(vm_field "$1" "$2" id)" 2>/dev/null; } # FROM NAME
counter_above() { [ "$(counter_lines "$1" "$2" | wc -l)" -gt "$3" ]; }
counter_counts() { # FROM NAME: waits for two more writes
    within 180 counter_above "$1" "$2" $(($(counter_lines "$1" "$2" | wc -l) + 1)) ||
        fail "$2 does not count: $(on "$1" ppn ps)"
}
one_disk_file() { [ "$(find "$(vm_folder "$1" "$2")" -name '*.qcow2' | wc -l)" = 1 ]; }
# The VM's disk has each line in FILE. With --snapshots, a line may be in any snapshot instead.
counter_holds() { # FROM NAME FILE [--snapshots]
    local said
    within 120 one_disk_file "$1" "$2" || fail "$2 has not one disk file: $(ls "$(vm_folder "$1" "$2")")"
    said=$(python3 "$root/tests/lib/counter.py" holds "$(vm_folder "$1" "$2")/disk.qcow2" "${@:3}" 2>&1) ||
        fail "$2: $said"
}
# The VM runs, and its disk has all that it ever acknowledged. That also fails if two instances have run.
counter_kept() { # FROM NAME [--snapshots]
    counter_counts "$1" "$2"
    counter_lines "$1" "$2" >"$work/lines"
    counter_holds "$1" "$2" "$work/lines" "${@:3}"
}

# ---- faults ----

# As `up`, with daemons that stop_at can stop. Not for the programs of the preset asan.
up_for_faults() { # NODES [OPTION...]
    "${CC:-cc}" -shared -fPIC -O1 -U_FORTIFY_SOURCE -o "$work/stop_at.so" "$root/tests/lib/stop_at.c" ||
        fail "stop_at.c does not build"
    up "$@" --env "LD_PRELOAD=$work/stop_at.so"
}
# The daemon stops right after it next logs this text, such as "kind=move step=copy ". Then: go_on, or a kill.
stop_at() { # NODE TEXT
    rm -f "$lab_folder/nodes/$1/stopped-at"
    printf '%s' "$2" >"$lab_folder/nodes/$1/stop-at"
}
daemon_pid() { cut -d ' ' -f 1 "$lab_folder/nodes/$1/pid"; }
# Runs a command in the daemon's mount namespace, so that a mount affects only that node.
with_mounts_of() { nsenter --target "$(daemon_pid "$1")" --mount "${@:2}"; } # NODE COMMAND...
has_stopped() { [ -e "$lab_folder/nodes/$1/stopped-at" ] && grep -q '^State:.T' "/proc/$(daemon_pid "$1")/status"; }
go_on() { kill -CONT "$(daemon_pid "$1")"; }
# The steps that this node has logged for a kind of task, each once, in their order.
steps_logged() { # NODE KIND
    lab logs "$1" | sed -n "s/.*event=task-step kind=$2 step=\([^ ]*\).*/\1/p" | awk '!seen[$0]++'
}
has_no_process() { [ -z "$(ip netns pids "ppn-$LAB-$1")" ]; }
# Ends the daemon, its guests and all else on the node at once; `lab start` follows. The host's cache stays.
power_cut() { # NODE
    local pids
    mapfile -t pids < <(ip netns pids "ppn-$LAB-$1")
    kill -STOP "${pids[@]}" 2>/dev/null
    lab kill "$1"
    kill -KILL "${pids[@]}" 2>/dev/null
    within 30 has_no_process "$1" || fail "$1 still has processes"
}
# Puts the node's state on a file system of its own, of 8 GiB, that disk_fills can fill. Before it has VMs.
small_disk() { # NODE
    local state=$lab_folder/nodes/$1/state
    lab stop "$1"
    mv "$state" "$state.old"
    mkdir "$state"
    mount -t tmpfs -o size=8g none "$state" || fail "no tmpfs"
    small_disks+=("$1")
    cp -a "$state.old/." "$state"
    rm -r "$state.old"
    lab start "$1" || fail "$1 does not start on its own disk"
}
shrink_to_used() { mount -o "remount,size=$(df --output=used -k "$1" | tail -n 1 | tr -d ' ')k" "$1"; }
disk_fills() { within 10 shrink_to_used "$lab_folder/nodes/$1/state" || fail "the disk of $1 does not fill"; }
disk_frees() { mount -o remount,size=8g "$lab_folder/nodes/$1/state" || fail "the disk of $1 stays full"; }
# A node accepts a VM by what it measured last, up to ten seconds ago. `ppn explain` shows what it has published, which
# may be from before its disk filled. So its own measurement is asked first.
has_free_space() { # NODE [AS-SEEN-BY]
    on "$1" ppn nodes --json |
        jq -e --arg n "$1" '.nodes[] | select(.name == $n) | .disk_free_bytes >= 1073741824 and (.disk_failed | not)' &&
        on "${2:-$1}" ppn explain "${run_tiny[@]}" --disk 1G --node "$1" --json | jq -e '.nodes[0].fits'
}
