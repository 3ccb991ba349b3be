# Sourced by tools/lab: finding crashes and hangs, also those that nobody noticed when they happened.
# shellcheck disable=SC2154 # tools/lab sets $lab

# The signals are ILL, ABRT, BUS, FPE, SEGV and SYS. A daemon logs how its children ended, and the lab how the daemon did.
readonly crash_pattern='event=(assertion|setting-without-rules)|ERROR: [A-Za-z]+Sanitizer|: runtime error: |ended by signal (4|6|7|8|11|31)\b'
readonly hang_s=${PPN_LAB_HANG_S:-40}

# Prints each crash with the lines around it. Returns 1 if there was one.
lab_crashes() {
    local found
    found=$(cd "$lab" && grep -sHaE -m 3 -B 3 -A 60 "$crash_pattern" nodes/*/{log,ends} sanitizer.*)
    [ -z "$found" ] || { echo "$found"; return 1; }
}

# Returns 1 if the daemon has ended with an error, or runs and does not answer.
node_responds() { # NODE
    local pid end=$((SECONDS + hang_s))
    while pid=$(alive "$lab/nodes/$1/pid"); do
        [[ $(state_and_start "$pid") != T* ]] || return 0 # paused on purpose
        ! timeout "$hang_s" "$lab/bin/ppn" --socket "$lab/nodes/$1/ppn.sock" status >/dev/null 2>&1 || return 0
        [ $SECONDS -lt $end ] || { say "$1's daemon hangs: no answer for $hang_s s"; return 1; }
        sleep 0.5
    done
    wait_gone "$lab/nodes/$1/watcher" 30
    tail -n 1 "$lab/nodes/$1/ends" 2>/dev/null | grep >/dev/null 'status [1-9]' || return 0
    node_ended "$1"
    return 1
}

lab_check() {
    local node status=0
    for node in $(nodes); do node_responds "$node" || status=1; done
    lab_crashes >&2 || status=1
    return $status
}
