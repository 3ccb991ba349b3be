# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2034 # lab.sh sets root; the tests read what this sets
# After lab.sh: the synchronous VM "books" on $owner, whose guest writes all the time. $replica_node has its replica.
# shellcheck source=tests/lib/sync.sh
. "$root/tests/lib/sync.sh"
# shellcheck source=tests/lib/encryption.sh
. "$root/tests/lib/encryption.sh"
owner=n1 replica_node=n2 count=0 written=''

books_starts() { # KIND: plain, ide, encrypted or sealed
    local options=()
    case $1 in
    ide) options=(--windows --bios --no-tpm) ;;
    encrypted) options=(--encrypt) ;;
    sealed) options=(--isolation sealed) ;;
    esac
    sector_image n1 --defsym BUSY=1
    must_succeed ppn_via n1 run "${run_sector[@]}" --node n1 --name books "${no_replica:---no-replica}" "${options[@]}"
    must_succeed ppn_via n1 protect books --on n2 --every 1h
    writes
}
# The guest has all that it wrote before, and writes once more.
writes() {
    [ -z "$written" ] || sector_has "$owner" books "$written"
    sector_writes "$owner" books $((++count % 6)) "$(printf %08d $count)"
    written=$markers
}
saw_no_error() {
    must_succeed ppn_via "$owner" logs books
    ! has_said '!' || fail "the guest got an error from its disk"
}
senders() { program_pids "$owner" ppn-log-send; }
has_no_sender() { [ -z "$(senders)" ]; }
logs_begun() { lab logs "$owner" | grep -c 'event=sync-state vm=books state=in-step'; }
has_log_after() { [ "$(logs_begun)" -gt "$1" ] && sync_is "$owner" books in-step; } # COUNT
# The list may still show the previous write log.
in_step_after() { # COUNT
    within 180 has_log_after "$1" || fail "no new write log: $(on "$owner" ppn show books)"
    writes
}
keeps_log() { # ARGUMENT OF ppn...
    local before
    before=$(logs_begun)
    must_succeed ppn_via "$owner" "$@"
    writes
    in_step "$owner" books
    [ "$(logs_begun)" = "$before" ] || fail "ppn $* has ended the write log"
}
renews_log() { # ARGUMENT OF ppn...
    local before
    before=$(logs_begun)
    must_succeed ppn_via "$owner" "$@"
    in_step_after "$before"
}
swap_roles() { read -r owner replica_node <<<"$replica_node $owner"; }
takeover_has_all() {
    saw_no_error
    power_cut "$owner"
    takes_over "$replica_node" "$owner"
    swap_roles
    [ "$(vm_field "$owner" books locked)" != true ] || unlock_with_phrase "$owner"
    sector_has "$owner" books "$written"
}
