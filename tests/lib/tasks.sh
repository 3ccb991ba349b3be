# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced after lab.sh, for tests that use a restart as their task. They set $work.
# shellcheck disable=SC2154
qemu_of() { # NODE
    local pid
    for pid in $(ip netns pids "ppn-$LAB-$1"); do
        ! grep -qs '^qemu-system' "/proc/$pid/comm" || echo "$pid"
    done
}
# Its only guest does not shut down from now on, so a restart lasts a minute, or until ppn kill.
guest_hangs() { # NODE NAME
    within 60 vm_is "$1" "$2" running || fail "$2 does not run: $(on "$1" ppn ps)"
    hung=$(qemu_of "$1")
    kill -STOP "$hung"
}
runs_anew() { vm_is "$1" "$2" running && [ "$(qemus "$1")" = 1 ] && [ "$(qemu_of "$1")" != "$hung" ]; } # NODE NAME
task_is() { on "$1" ppn tasks "$2" --json | jq -e --arg s "$3" '.task.state == $s'; } # FROM ID STATE
api() { curl -s --unix-socket "/run/ppn-lab/$LAB/nodes/$1/ppn.sock" "http://localhost/v1/$2" "${@:3}"; } # NODE PATH [OPTION...]
# Runs ppn in the background, as on a terminal that can interrupt it. $behind is its process, $work/said its output.
ppn_behind() { # NODE ARGUMENT...
    : >"$work/said" # now, so that has_said never finds the last command's words
    PPN_SOCKET=/run/ppn-lab/$LAB/nodes/$1/ppn.sock env --default-signal=INT "$PPN_BIN/ppn" "${@:2}" >"$work/said" 2>&1 &
    behind=$!
}
has_ended() { ! job_runs "$behind"; }
ends_well() { { within 90 has_ended && wait "$behind"; } || fail "the command did not end well: $(cat "$work/said")"; }
