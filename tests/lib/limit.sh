#!/usr/bin/env bash
# limit.sh SECONDS TEST: after SECONDS or at Ctrl-C, the test and the command that it waits for get SIGTERM.
# The test then removes its lab. CTest's own limit sends SIGKILL, and the lab would stay.
[ -z "${PPN_EXHAUSTIVE-}" ] || set -- $(($1 * 5)) "${@:2}"
# Linux shares the CPU between sessions, and each daemon and VM has one. In a common session all scripts and browsers
# together would get as little as one VM. A command in the background would also ignore SIGINT.
env --default-signal=INT,QUIT setsid "${0%/*}/bin/deadline" "$@" </dev/null &
trap 'trap "" INT TERM HUP; kill $!; wait $!; exit 1' INT TERM HUP
wait $!
status=$?
[ $status != 124 ] || echo "FAILED: the test hangs: it did not end within $1 s"
[[ $status =~ ^(0|77|124)$ ]] || echo "FAILED: exit status $status"
exit $status
