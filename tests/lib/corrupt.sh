# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root
# For the tests of corrupt metadata, after lab.sh. The VMs run on n1, and have their replicas on n2.
# shellcheck source=tests/lib/decay.sh
. "$root/tests/lib/decay.sh"
# shellcheck source=tests/lib/sector.sh
. "$root/tests/lib/sector.sh"

vm_with_data() { # NAME [OPTION OF ppn run...]
    must_succeed ppn_on n1 run "${run_sector[@]}" --node n1 --name "$@"
    sector_writes n1 "$1" 0 precious
    [ "${2-}" = --no-replica ] || must_succeed ppn_on n1 protect "$1" --on n2 --every 1h
}

own_disk() { echo "/run/ppn-lab/$LAB/nodes/n1/state/vms/$(vm_field n1 "$1" id)/disk.qcow2"; } # NAME

stop_vm() { # NAME
    must_succeed ppn_on n1 stop "$1"
    within 60 vm_is n1 "$1" stopped || fail "$1 does not stop"
}

is_corrupt() { # FROM NAME [ADVISED STEP]
    on "$1" ppn status --json | jq -e --arg name "$2" --arg step "${3-}" \
        'any(.problems[]; .code == "disk-corrupt" and .subject.name == $name and ($step == "" or .next.action == $step))' >/dev/null
}

must_be_corrupt() { within 90 is_corrupt n2 "$@" || fail "$1 has no problem that advises $2: $(on n2 ppn status)"; } # NAME STEP

must_have_failed_over() { # NAME [MARKER]
    within 60 vm_is n1 "$1" running n2 || fail "$1 does not run on n2: $(on n1 ppn ps)"
    sector_has n2 "$1" "${2:-precious}"
    must_print "$1" ppn_on n1 trash
    ! is_corrupt n1 "$1" || fail "the problem of $1 stays"
    must_succeed ppn_on n2 protect "$1" --on n1
}
