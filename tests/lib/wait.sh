# shellcheck shell=bash
# Waiting, for all system tests. A wait ends with its event. Its limit finds a fault, and says nothing about speed:
# limits of speed belong in tools/bench.

cores=$(nproc)
# A slower machine than the one that the test was written on gets this much more.
slack_s=10

# Polls until the command succeeds. SECONDS is what an idle machine may need. While more processes want to run than
# there are cores, the time counts only in that proportion, so a busy machine fails no test.
within() { # SECONDS COMMAND...
    local left_us=$((($1 + slack_s) * 1000000)) before=${EPOCHREALTIME/[.,]/} end=$((SECONDS + 3 * $1 + 120))
    local polls=0 now runnable
    shift
    until "$@" >/dev/null 2>&1; do
        read -r _ _ _ runnable _ </proc/loadavg
        runnable=${runnable%/*} now=${EPOCHREALTIME/[.,]/}
        left_us=$((left_us - (now - before) * cores / (runnable > cores ? runnable : cores))) before=$now
        [ $left_us -gt 0 ] && [ $SECONDS -lt $end ] || return 1
        # A long wait polls less often, because other tests need the CPU.
        if [ $((polls++)) -lt 10 ]; then sleep 0.2; else sleep 0.7; fi
    done
}

# Like within, by the real clock, for an event that need not come: the test is right with it and without it.
for_at_most() { # SECONDS COMMAND...
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.2
    done
}

# The command succeeds for SECONDS, however often it is asked.
stays() { # SECONDS COMMAND...
    local end=$((SECONDS + $1 + 1))
    shift
    while [ $SECONDS -lt $end ]; do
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
