# Sourced by tools/test: running tests so that tools/test.d/summary finds their results in $results.
# shellcheck disable=SC2154 # tools/test sets $results

# Notes how long COMMAND took. Its CPU time excludes processes that it did not wait for, such as daemons and QEMU.
timed() { # WHAT COMMAND...
    local TIMEFORMAT=$'%0R\t%0U\t%0S\t'$1
    { time "${@:2}" 2>&3 3>&-; } 3>&2 2>>"$results/times"
}

show_times() {
    echo "seconds     CPU  part (several run at once; CPU time is without daemons and VMs)"
    awk -F '\t' 'NF == 4 {printf "%7d %7d  %s\n", $1, $2 + $3, $4}' "$results/times"
    echo "seconds  the slowest tests"
    sed -nE 's/.* Test +#[0-9]+: ([^ ]+) .* ([0-9]+)\.[0-9]+ sec$/\2 \1/p' "$results"/*-*.log 2>/dev/null |
        sort -rn | awk 'NR <= 5 {printf "%7d  %s\n", $1, $2}'
}

list_tests() { ctest --test-dir build/release -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p'; } # CTEST-ARGUMENT...

# Reduces CTest's output to the tests that failed, with their output, and to at most ten lines of progress.
show_progress() {
    local line failed='' shown=0 tenths result='^ *([0-9]+)/([0-9]+) Test +#[0-9]+: ([^ ]+) '
    while IFS= read -r line; do
        if [[ $line =~ $result ]]; then
            failed='' tenths=$((10 * BASH_REMATCH[1] / BASH_REMATCH[2]))
            [ $tenths = $shown ] || echo "  ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} done (${BASH_REMATCH[3]})"
            shown=$tenths
            [[ $line =~ (\ Passed|\*Skipped)\ +[0-9.]+\ sec$ ]] || failed=yes
        elif [[ $line =~ ^\ +Start\ +[0-9]+:\ |^[0-9]+%\ tests\ passed ]]; then
            failed=''
        fi
        [[ -z $failed || $line = '[RUN ] '* || $line = '[PASS] '* ]] || printf '%s\n' "$line"
    done
}

run() { # PRESET PART JOBS CTEST-ARGUMENT...
    local files=$PWD/$results/$1-$2
    : >"$files.log"
    timed "$1 $2" ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j"$3" \
        --test-output-size-passed 1000000 --test-output-size-failed 100000000 \
        --output-junit "$files.xml" --output-log "$files.log" "${@:4}" | show_progress
}

# A command that counts as one test. Its output is shown unless it passes.
check() { # NAME COMMAND...
    local status=0
    timed "$@" >"$results/$1.check" 2>&1 || status=$?
    if [ $status = 0 ]; then echo "  $1: passed"; else cat "$results/$1.check"; fi
    echo "exit $status" >>"$results/$1.check"
}
