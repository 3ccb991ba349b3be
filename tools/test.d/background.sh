# Sourced by tools/test: work that goes on beside the rest. Its output is shown when somebody waits for it.
# shellcheck disable=SC2154 # tools/test sets $results
declare -A background

begin() { # NAME NICENESS COMMAND...
    set -m # a process group of its own, so that all of it can be ended
    (renice -n "$2" $BASHPID >/dev/null 2>&1; "${@:3}") </dev/null >"$results/$1.log" 2>&1 &
    background[$1]=$!
    set +m
}

runs() { kill -0 "${background[$1]}" 2>/dev/null; } # NAME

finish() { # NAME
    local pid=${background[$1]-}
    [ -n "$pid" ] || return 0
    tail -n +1 -f --pid="$pid" "$results/$1.log"
    unset "background[$1]"
    wait "$pid"
}

stop_all() {
    local pid
    for pid in "${background[@]}"; do kill -- "-$pid" && wait "$pid"; done 2>/dev/null
}
