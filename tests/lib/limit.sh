#!/usr/bin/env bash
# limit.sh SECONDS TEST: after SECONDS or at Ctrl-C, the test and the command that it waits for get SIGTERM.
# The test then removes its lab. CTest's own limit sends SIGKILL, and the lab would stay.
[ -z "${PPN_EXHAUSTIVE-}" ] || set -- $(($1 * 5)) "${@:2}"
set -m # else the test ignores SIGINT, and so does every program that it starts
timeout "$@" </dev/null &
set +m
trap 'kill $!; wait $!; exit 1' INT TERM
wait $!
status=$?
[ $status != 124 ] || echo "FAILED: the test hangs: it did not end within $1 s"
[[ $status =~ ^(0|77|124)$ ]] || echo "FAILED: exit status $status"
exit $status
