# Sourced by tools/test: the long run, which goes on after an interruption.
# shellcheck disable=SC2154 # tools/test sets $results, $mode, $jobs and $at_once

# What has passed counts only for the very same sources. Their times would not do: a new clone has other ones.
sources_checksum() {
    find CMakeLists.txt CMakePresets.json cmake debian dist docs os recipes src tests tools web \
        \( -name node_modules -o -name __pycache__ \) -prune -o -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum
}

# Copies CTest's output, and notes each test that passes at once.
note_passes() { # FILE
    local line
    while IFS= read -r line; do
        [[ ! $line =~ ^\ *[0-9]+/[0-9]+\ Test\ +#[0-9]+:\ ([^ ]+)\ [.\ ]*Passed ]] || echo "${BASH_REMATCH[1]}" >>"$1"
        printf '%s\n' "$line"
    done
}

list_tests() { ctest --test-dir build/release -N "$@" | sed -nE 's/^ *Test +#[0-9]+: //p'; }

# A subject's name means its folder. Any other word may stand anywhere in a test's name.
pattern_of() { if [ -d "tests/system/$1" ] || [ -d "tests/$1" ]; then echo "^$1[/_]"; else echo "$1"; fi; }

run_long() { # [NAME...]
    local labels='^long$' name pattern='' progress selection
    [ "$mode" = long ] || { labels='^(long|exhaustive)$' && export PPN_EXHAUSTIVE=1; }
    for name; do
        pattern+=${pattern:+|}$(pattern_of "$name")
        [ -z "$(list_tests -L "$labels" -R "$(pattern_of "$name")")" ] || continue
        echo "tools/test: no $mode test has '$name' in its name. There are:" >&2
        list_tests -L "$labels" | sed 's/^/  /' >&2
        exit 2
    done

    progress=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/ppn/long-runs
    progress+=/$({ echo "$mode $pattern" && sources_checksum; } | sha256sum | cut -c 1-16)
    [ "$(cat "$progress/seed" 2>/dev/null)" = "${PPN_SEED:-$(cat "$progress/seed" 2>/dev/null)}" ] || rm -rf "$progress"
    mkdir -p "$progress" && touch "$progress/passed" || exit 1
    [ -s "$progress/seed" ] || echo "${PPN_SEED:-$((SRANDOM % 1000000))}" >"$progress/seed"
    PPN_SEED=$(cat "$progress/seed")
    export PPN_SEED
    cp "$progress/passed" "$results/passed-earlier"

    step "$mode tests, with PPN_SEED=$PPN_SEED"
    [ ! -s "$progress/passed" ] || echo "$(wc -l <"$progress/passed") tests passed before the interruption."
    selection=(-L "$labels" -R "${pattern:-.}" -E "^($(paste -sd'|' "$progress/passed"))\$")
    [ -z "$(list_tests "${selection[@]}")" ] ||
        run release "$mode" $((at_once < 3 * jobs ? at_once : 3 * jobs)) "${selection[@]}" | note_passes "$progress/passed"
    [ $# != 0 ] || check lint tools/lint --build build/release
    rm -r "$progress"
    echo "The same faults again: sudo PPN_SEED=$PPN_SEED tools/test --$mode $*"
}
