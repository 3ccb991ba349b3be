# Sourced by tools/test: running tests so that tools/test-summary finds their results in $results.
# shellcheck disable=SC2154 # tools/test sets $results

run() { # PRESET PART JOBS CTEST-ARGUMENT...
    local files=$PWD/$results/$1-$2
    : >"$files.log"
    ctest --test-dir "build/$1" --output-on-failure --no-tests=error --test-output-size-failed 100000000 \
        --output-junit "$files.xml" --output-log "$files.log" -j"$3" "${@:4}"
}

# A command that counts as one test.
check() { # NAME COMMAND...
    "${@:2}" 2>&1 | tee "$results/$1.check"
    echo "exit ${PIPESTATUS[0]}" >>"$results/$1.check"
}

# Beside others a test may be too slow for its limits. No other failure gets a second try.
retry_late() {
    local preset name
    while read -r preset name; do
        printf '\n== %s missed a time limit: once more, alone\n' "$name"
        run "$preset" "again-$name" 1 -R "^$name\$" </dev/null
    done < <(python3 tools/test-summary --late "$results")
}
