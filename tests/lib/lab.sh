# Shared by tests/system and tests/chaos: a lab of its own for each test, always taken down again.
# PPN_BIN: built binaries. PPN_IMAGES: where images are built once and kept.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
[ "$(id -u)" = 0 ] || { echo "skipped: needs root for network namespaces"; exit 77; }
LAB=${LAB_PREFIX:-t}-$$
while [ -e "/run/ppn-lab/$LAB" ]; do LAB+=x; done # process ids come again, and that lab is not ours
export PPN_LAB_NAME=$LAB
[ -n "${PPN_BENCH-}" ] || export PPN_LAB_NICE=-5 # a daemon that waits for the CPU for half a second is suspect
# For a test whose guests work for minutes: a starved emulated guest spends its time on its timers. Linux shares the CPU
# by session, and each QEMU has its own, which does not inherit the daemon's priority.
favour_guests() (
    while sleep 2 && kill -0 $$; do
        for pid in $(pgrep qemu-system); do
            for space in "/run/netns/ppn-$LAB"-*; do
                [ ! "/proc/$pid/ns/net" -ef "$space" ] || echo -7 >"/proc/$pid/autogroup"
            done
        done
    done </dev/null >/dev/null 2>&1 &
)
# The daemons save samples of their answers here, for tools/check-answers.
[ -n "${PPN_BENCH-}" ] || { export PPN_LAB_ANSWERS=${PPN_LAB_ANSWERS:-$root/build/answers} && mkdir -p "$PPN_LAB_ANSWERS" 2>/dev/null; }
test_command=("$0" "$@")
. "$root/tools/toolchain.d/prefer-debian.sh"
. "$root/tests/lib/wait.sh"
. "$root/tests/lib/commands.sh"
. "$root/tests/lib/assert.sh"
. "$root/tests/lib/accounts.sh"
# Reports go to files, where the lab finds them: tests discard much of what programs print.
export ASAN_OPTIONS=abort_on_error=1:log_path=/run/ppn-lab/$LAB/sanitizer UBSAN_OPTIONS=abort_on_error=1:print_stacktrace=1
# The test fails at its end, even if this runs in a subshell or with its output discarded.
failures=/run/ppn-test-$LAB.failures
repeats=/run/ppn-test-$LAB.repeats
rm -f "$failures" "$repeats" # a test that was killed may have had the same process id
record_failure() { echo "FAILED: $*" >>"$failures"; }
# Without this, "! COMMAND" would pass if the command is misspelt.
command_not_found_handle() { echo "$1: command not found" >&2; record_failure "no command $1"; return 127; }

say() { printf -- '-- %s (%ds)\n' "$*" "$SECONDS"; }
fail() {
    echo "FAILED: $*"
    record_failure "${1%%$'\n'*}"
    for node in $(seq -f 'n%g' "${nodes:-0}"); do
        echo "---- log of $node"
        "$root/tools/lab" logs "$node" 2>/dev/null | grep -v '^DEBUG\|^ERROR: (ppn' | tail -n 25
    done
    exit 1
}
# Tests read JSON thousands of times. The jq of Debian 12 needs 30 ms to start, gojq needs 3.
! command -v gojq >/dev/null || jq() { gojq "$@"; }
lab() {
    [ "$*" = down ] || { "$root/tools/lab" "$@"; note_command $? "$@"; return $?; } # in a trap, a bare return gives an older status
    [ -e "/run/ppn-lab/$PPN_LAB_NAME" ] || return 0
    local said
    said=$("$root/tools/lab" down --check 2>&1) || { record_failure "a crash or a hang in the lab:"$'\n'"$said"; return 1; }
}
# Tests run these commands thousands of times. They need none of the node's mounts, and those cost more than ppn itself.
only_ask_the_daemon=" status nodes ls ps show log logs joins why admins invites copies backups tasks history snapshots trash \
explain devices what-if metrics start stop restart kill rm snapshot revert protect move rename resize change "
on() { # NODE COMMAND...
    local node=$1 status
    shift
    if [[ $1 = ppn && $only_ask_the_daemon = *" ${2-} "* ]]; then
        PPN_SOCKET=/run/ppn-lab/$PPN_LAB_NAME/nodes/$node/ppn.sock \
            nsenter --net="/run/netns/ppn-$PPN_LAB_NAME-$node" "/run/ppn-lab/$PPN_LAB_NAME/bin/ppn" "${@:2}"
    else
        "$root/tools/lab" exec "$node" -- "$@"
    fi
    status=$?
    [[ ! $1:$status =~ ppn[a-z-]*:(132|134|135|136|139)$ ]] || record_failure "signal $((status - 128)) on $node: $*"
    note_command $status "$@"
}
leave() {
    local status=$?
    trap - EXIT
    if [ $status = 1 ] && [ -e "/run/ppn-lab/$PPN_LAB_NAME" ]; then
        lab check || record_failure "a daemon has crashed, ended or hangs"
    fi
    lab down
    [ ! -e "$repeats" ] || { cat "$repeats" && rm "$repeats"; }
    if [ -e "$failures" ]; then cat "$failures"; rm "$failures"; status=1; fi
    if ip netns list 2>/dev/null | contains "^ppn-$LAB-"; then echo "FAILED: namespaces left"; status=1; fi
    [[ $status != 0 || -z ${next_attempt-} ]] || PPN_ATTEMPT=$next_attempt exec "${test_command[@]}"
    exit "$status"
}
# For a promise that holds only if an event comes within a timeout of the daemon. If a busy machine delayed the event,
# the promise was not tested, so the test begins again.
starts_over() { # REASON
    [ "${PPN_ATTEMPT:-1}" -lt 3 ] || fail "in three attempts: $1"
    say "starting over: $1"
    next_attempt=$((${PPN_ATTEMPT:-1} + 1))
    exit 0
}
trap leave EXIT
. "$root/tests/lib/interrupt.sh"

up() { # NODES [OPTION...]; with --copies yes, VMs get their copies
    nodes=$1
    shift
    # Without these CPU flags a /dev/kvm is too slow for guests, and each node would spend seconds to find that out.
    grep -qw 'vmx\|svm' /proc/cpuinfo || set -- --kvm none "$@"
    rmdir "/run/ppn-lab/$LAB" 2>/dev/null # a program with ASan makes the folder of its reports when it starts
    lab up --nodes "$nodes" --bin "$PPN_BIN" --timeout 300 --copies no "$@" || fail "the lab did not come up"
}
# Captures packets in the background, and returns once every packet is seen. $capture is its process.
captures() { # NODE SECONDS OUTPUT TCPDUMP-ARGUMENT...
    local node=$1 seconds=$2 output=$3
    shift 3
    "$root/tools/lab" exec "$node" -- timeout "$seconds" tcpdump -n "$@" >"$output" 2>"$output.said" & capture=$!
    within 10 grep -q 'listening on' "$output.said" || fail "tcpdump does not start: $(cat "$output.said")"
    rm -f "$output.said"
}
image_built() { "$root/tools/images/cached-image" "$1" "${@:2}" || fail "$2"; } # IMAGE BUILDER [ARGUMENT...]
tiny_image() { # [NODE]
    image_built "$PPN_IMAGES/tiny.qcow2" image-tiny
    on "${1:-n1}" ppn image add "$PPN_IMAGES/tiny.qcow2" --name tiny || fail "image add"
}
halting_disk() { # FILE SIZE
    { printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; } >"$1" # cli, hlt, jump back
    truncate -s "$2" "$1"
}
# For tests that never talk to their guests: QEMU runs, and the boot sector halts. That saves 5 s of CPU time a VM.
halting_image() { # [NODE]
    local file=/run/ppn-lab/$LAB/halting
    halting_disk "$file.raw" 96M
    qemu-img convert -f raw -O qcow2 "$file.raw" "$file.qcow2" || fail "qemu-img"
    on "${1:-n1}" ppn image add "$file.qcow2" --name tiny || fail "image add"
}
authority_image() { # sets $image
    image=$PPN_IMAGES/authority.qcow2
    image_built "$image" image-authority --admin "$PPN_BIN/ppn-admin"
}
# The command fails and says why.
refuses() { # PATTERN COMMAND...
    local pattern=$1 output
    shift
    output=$("$@" 2>&1) && return 1
    grep -qiE -- "$pattern" <<<"$output"
}
# qemu-img cannot open an image while a replication round rewrites its bitmaps, and then exits with 2.
compare_disks() { # [OPTION...] FILE FILE
    local status _
    for _ in {1..50}; do
        qemu-img compare -U "$@" && return 0 || status=$?
        [ $status = 2 ] || break
        sleep 0.2
    done
    return $status
}
# A person at a terminal who types PASSPHRASE at every prompt.
typing() { # PASSPHRASE COMMAND...
    python3 - "$@" <<'PY'
import os, pty, select, sys, time
pid, fd = pty.fork()
if pid == 0:
    os.execvp(sys.argv[2], sys.argv[2:])
said, left, last, cores = b"", 20, time.time(), len(os.sched_getaffinity(0))
while left > 0:
    # As in `within`, the time in which other processes have the cores does not count.
    now, runnable = time.time(), int(open("/proc/loadavg").read().split()[3].split("/")[0])
    left, last = left - (now - last) * cores / max(runnable, cores), now
    if select.select([fd], [], [], 0.2)[0]:
        try:
            data = os.read(fd, 4096)
        except OSError:
            break
        if not data:
            break
        said += data
        if data.rstrip().endswith(b":"):
            os.write(fd, sys.argv[1].encode() + b"\n")
os.close(fd)  # who still asks hears that nobody is there
sys.stdout.write(said.decode(errors="replace"))
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
PY
    note_command $? "${@:2}"
}
vms() { on "$1" ppn ps --json; } # NODE
# NAME is in STATE, seen from NODE; with a fourth argument, on that node.
vm_is() { # NODE NAME STATE [WHERE]
    vms "$1" | jq -e --arg n "$2" --arg s "$3" --arg w "${4-}" \
        '[.vms[] | select(.name == $n and .state == $s and ($w == "" or .node == $w))] | length == 1'
}
no_vm() { vms "$1" | jq -e --arg n "$2" '[.vms[] | select(.name == $n)] | length == 0'; }
vm_count() { vms "$1" | jq -e --argjson n "$2" '.vms | length == $n'; }
node_is() { # FROM NODE STATE
    on "$1" ppn nodes --json | jq -e --arg n "$2" --arg s "$3" \
        '[.nodes[] | select(.name == $n and .state == $s)] | length == 1'
}
# Without a majority, a member is dead only if its machine refuses in time, and else unreachable.
node_is_lost() { node_is "$1" "$2" dead || node_is "$1" "$2" unreachable; } # FROM NODE
daemon_of() { lab status | awk -v n="$1" '$1 == n && $3 != "-" {print $3}'; } # NODE: its process, or nothing
# QEMU processes in a node's namespace: the truth beneath what daemons say.
qemus() { # NODE
    local pid name count=0
    for pid in $(ip netns pids "ppn-$LAB-$1" 2>/dev/null); do
        read -r name 2>/dev/null <"/proc/$pid/comm" && [ "$name" = qemu-system-x86 ] || continue
        # The node also starts a QEMU without a disk, to try KVM.
        ! grep -qsxze -blockdev "/proc/$pid/cmdline" || count=$((count + 1))
    done
    echo "$count"
}
qemus_all() {
    local node sum=0
    for node in $(seq -f 'n%g' "$nodes"); do sum=$((sum + $(qemus "$node"))); done
    echo "$sum"
}
# After this, ppn kill is a crash of QEMU, which loses the dirty bitmaps.
freeze_qemu() { # FROM VM
    local pid
    pid=$(pgrep -f "^[^ ]*qemu-system.* -uuid $(vm_field "$1" "$2" id)") && kill -STOP "$pid" || fail "$2 has no QEMU"
    within 30 grep -q '^State:.T' "/proc/$pid/status" || fail "$2 is not frozen"
}
qemus_are() { [ "$(qemus_all)" = "$1" ]; }
# Directories of VMs on the disks of all nodes, those in the trash aside: a half-made one counts.
disks_all() {
    local disk count=0
    while read -r disk; do
        grep -qs '"state": "trashed"' "${disk%/*}/record.json" || count=$((count + 1))
    done < <(find "/run/ppn-lab/$LAB" -path '*/vms/*' -maxdepth 8 -name disk.qcow2 2>/dev/null)
    echo "$count"
}
disks_are() { [ "$(disks_all)" = "$1" ]; }
run_tiny=(tiny --memory 192M --allow-emulation)
