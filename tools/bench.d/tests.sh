# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced by tools/bench: compares the time of the default tests with that of a cold build in the same run.
# It tests the last commit, in a new clone and without the compiler cache.
bench_tests() { # WORK
    git -c safe.directory="$PWD" -c safe.directory="$PWD/.git" clone -q . "$1/ppn" || return
    CCACHE_DISABLE=1 "$1/ppn/tools/test" || return

    awk -v goal=2 '{ seconds[$1] = $2 } END {
        ratio = seconds["tests"] / seconds["build"]
        printf "The tests took %.2f times as long as the build (goal: at most %d).\n", ratio, goal
        exit (ratio > goal)
    }' "$1/ppn/build/results/default/phases"
}
