# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # sector.sh sets markers
# After sync.sh, for tests of recovery points. Their VM is the guest of one sector, with a replica that is updated only on
# request.

recovery_points() { on "$1" ppn recovery-points "$2" --json | jq -r '.recovery_points[].name'; } # FROM VM: the oldest first
point_count_is() { [ "$(recovery_points "$1" "$2" | wc -l)" = "$3" ]; }                         # FROM VM COUNT
must_have_points() { within 120 point_count_is "$@" || fail "$2 does not have $3 points: $(on "$1" ppn recovery-points "$2" 2>&1)"; }
replica_folder() { echo "$lab_folder/nodes/$1/state/replicas/$(vm_field n1 "$2" id)"; } # NODE VM
update_replica() { within 120 asks "$1" protect "$2" || fail "protect: $(cat "$work/said")"; } # FROM VM
restore_point() { ppn_via "$1" recovery-points "$2" --restore "$3" --yes "${@:4}"; }           # FROM VM NAME [OPTION...]

# Kills QEMU after a write that is not replicated, so that a resync follows. $before has the markers of the new point.
write_and_crash() { # FROM VM MARKER
    sector_reads "$1" "$2"
    # shellcheck disable=SC2034 # for the test
    before=$markers
    update_replica "$1" "$2"
    sector_writes "$1" "$2" 1 "$3"
    freeze_qemu "$1" "$2"
    must_succeed ppn_via "$1" kill "$2"
    must_succeed ppn_via "$1" start "$2"
}
