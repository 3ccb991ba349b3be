# shellcheck shell=bash
# Waiting, for all system tests. A wait ends as soon as its event happens. Its timeout only detects faults: speed goals
# belong in tools/bench.

PATH=$(cd "${BASH_SOURCE[0]%/*}" && pwd)/bin:$PATH

# The command sees the local variables of the function that calls it, so those here have names that no test uses.
wait_cores=$(nproc)
# The factor by which timeouts grow on a slower machine.
wait_slack_s=${PPN_WAIT_SLACK_S:-10}

# Polls until the command succeeds. SECONDS is what an idle machine may need. While more processes want to run than
# there are cores, the time counts only in that proportion, so a busy machine fails no test.
within() { # SECONDS COMMAND...
    local wait_left_us=$((($1 + wait_slack_s) * 1000000)) wait_end=$((SECONDS + 3 * $1 + 120))
    local wait_now_us=${EPOCHREALTIME/[.,]/} wait_last_us wait_polls=0 wait_load
    shift
    until "$@" >/dev/null 2>&1; do
        read -r _ _ _ wait_load _ </proc/loadavg
        wait_load=${wait_load%/*} wait_last_us=$wait_now_us wait_now_us=${EPOCHREALTIME/[.,]/}
        [ "$wait_load" -gt "$wait_cores" ] || wait_load=$wait_cores
        wait_left_us=$((wait_left_us - (wait_now_us - wait_last_us) * wait_cores / wait_load))
        [ $wait_left_us -gt 0 ] && [ $SECONDS -lt $wait_end ] || return 1
        # A long wait polls less often, because other tests need the CPU.
        if [ $((wait_polls++)) -lt 10 ]; then sleep 0.2; else sleep 0.7; fi
    done
}

# Like within, by the real clock, for an event that need not come: the test is right with it and without it.
for_at_most() { # SECONDS COMMAND...
    local wait_end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $wait_end ] || return 1
        sleep 0.2
    done
}

# A member that stalls for half a second is suspect, and a command that needs it is refused at once. This repeats the
# command as a person would, but only after such a refusal.
wait_stalled='does not answer|node n[0-9]+: cannot connect|did not answer|is dead|cannot be reached|that can be reached|not reported its resources'
wait_stalled+='|no other member is alive|has not yet received|may be old|may be out of date'
# These errors contain similar words, but they are not caused by a member, or they occur after the command took effect.
wait_faults='QEMU|TPM|SSH server|ppn-node (does|is) not|VM [^ ]+ does not answer|reached from n[0-9]|committed to'
patiently() { # COMMAND...
    local wait_end=$((SECONDS + 120)) wait_said wait_status
    while true; do
        { wait_said=$("$@" 2>&1 >&3 3>&-); wait_status=$?; } 3>&1
        [[ $wait_status != 0 && $wait_said =~ $wait_stalled && ! $wait_said =~ $wait_faults && $SECONDS -lt $wait_end ]] || break
        echo "repeated: $*: $wait_said" >>"${repeats:-/dev/null}"
        sleep 1
    done
    [ -z "$wait_said" ] || echo "$wait_said" >&2
    return $wait_status
}

# For the end of a pipe. "grep -q" ends at the first match, and with pipefail the writer's SIGPIPE then fails the pipe.
contains() { grep -c "$@" >/dev/null; } # [OPTION OF grep...] PATTERN
# The opposite, which prints what it finds. A pipe with "!" before it would also pass when its command fails.
lacks() { grep "$@"; [ $? = 1 ]; } # [OPTION OF grep...] PATTERN
# Prints the files with a match, and succeeds if there is one. grep alone fails despite a match if another file vanishes.
files_containing() { { grep -rla -D skip "$@" || :; } | grep ''; } # [OPTION OF grep...] PATTERN FOLDER...

# Use these instead of kill for a background job that may have ended. Bash reaps a job at once, and any process may then
# get its pid.
job_runs() { # PID
    local wait_stat
    read -r wait_stat 2>/dev/null <"/proc/${1:-0}/stat" && [[ ${wait_stat##*) } =~ ^.\ ($$|$BASHPID)\  ]]
}
end_jobs() { # PID...
    local wait_pid
    for wait_pid; do ! job_runs "$wait_pid" || kill "$wait_pid" 2>/dev/null || :; done
}

# A socket exists a moment before it accepts connections, and wg deletes one that refuses it.
accepts_connections() { python3 -IS -c 'import socket, sys; socket.socket(socket.AF_UNIX).connect(sys.argv[1])' "$1"; } # SOCKET

# The command succeeds for SECONDS, however often it is asked.
stays() { # SECONDS COMMAND...
    local wait_end=$((SECONDS + $1 + 1))
    shift
    while [ $SECONDS -lt $wait_end ]; do
        "$@" >/dev/null 2>&1 || return 1
        sleep 0.2
    done
}

# A figure that depends on how busy the machine is. A test only prints it. "tools/bench faults" plays the same scripts
# on a quiet machine, and fails if one is above its goal.
speed_goal() { # WHAT FIGURE MOST
    echo "speed: $1: $2 (goal: at most $3)"
    [ -z "${PPN_BENCH-}" ] || [ "$2" -le "$3" ] || echo "MISSED: $1"
}
