# Sourced by tools/test: background jobs. A job's output is shown when it is waited for.
# shellcheck disable=SC2154 # tools/test sets $results
declare -A background=()
cleanup_max_s=180

# Use a job's pid only while this holds. Bash reaps a job as soon as it ends, and any process may then get its pid.
is_running() { # NAME
    [[ ! -e $results/$1.status && $'\n'$(jobs -rp)$'\n' = *$'\n'${background[$1]}$'\n'* ]]
}

begin() { # NAME NICENESS COMMAND...
    rm -f "$results/$1.status"
    : >"$results/$1.log"
    set -m # a process group of its own, so that all of it can be ended
    (
        renice -n "$2" $BASHPID >/dev/null 2>&1
        ("${@:3}")
        echo $? >"$results/$1.status.new" && mv "$results/$1.status"{.new,}
    ) </dev/null >>"$results/$1.log" 2>&1 &
    background[$1]=$!
    set +m
}

# Waits for COMMAND, but lets a signal interrupt the wait. Bash delays its traps while a command runs in the foreground.
# Its status is dropped, because the summary evaluates the results. Ctrl-Z does not reach it.
interruptible() { # COMMAND...
    set -m
    "$@" </dev/null &
    background[current]=$!
    set +m

    wait $!
    unset "background[current]"
}

# Shows the job's output until it ends, and returns its status. A job that was killed has left none, and fails.
finish() { # NAME
    [ -n "${background[$1]-}" ] || return 0
    {
        while is_running "$1"; do cat || return; sleep 0.5; done
        cat
    } <"$results/$1.log"
    unset "background[$1]"

    [ -e "$results/$1.status" ] || return 1
    return "$(<"$results/$1.status")"
}

# CTest ends at once, so this waits for the rest of its process group: tests/lib/limit.sh stays until its test has cleaned up.
stop_all() {
    local name groups=() end=$((SECONDS + cleanup_max_s))
    for name in "${!background[@]}"; do ! is_running "$name" || groups+=("${background[$name]}"); done
    [ ${#groups[@]} -gt 0 ] || return 0
    echo "Stopping the tests and removing their labs..."
    kill -- "${groups[@]/#/-}" 2>/dev/null

    # A group is forgotten as soon as it is empty, because its number is then free too.
    while ((${#groups[@]} > 0 && SECONDS < end)); do
        sleep 0.2
        for name in "${!groups[@]}"; do
            pgrep --pgroup "${groups[name]}" --runstates D,R,S >/dev/null || unset "groups[name]"
        done
    done 2>/dev/null
    ((SECONDS < end)) || echo "A test is still cleaning up. If its lab stays in /run/ppn-lab, run: sudo tools/lab down --name NAME"
}
