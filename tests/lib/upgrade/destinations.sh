# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# After shop.sh: three more backup destinations, each with a backup of "diary". The buckets are in MinIO on n9.
#   $locked      a bucket whose locks have been extended
#   $attacked    an append-only bucket that has lost its backup
#   $damaged     a folder in which a restore has met damage
# shellcheck source=tests/lib/s3_servers.sh
. "$root/tests/lib/s3_servers.sh"
# backup_servers.sh changes HOME, and prepares a restic that these nodes do not use.
export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache}
# shellcheck source=tests/lib/backup_servers.sh
. "$root/tests/lib/backup_servers.sh"
rm -r "$programs"
# shellcheck source=tests/lib/protection.sh
. "$root/tests/lib/protection.sh"

# PPN verifies a suspect destination after ten minutes, which may or may not be during the test.
destinations_inventory() { # NODE
    curl -sS --unix-socket "$lab_folder/nodes/$1/ppn.sock" http://ppn/v1/backup-places | jq -c '.places | sort_by(.location)[]
        | [.location, .repository, .loss, (.protection | .kind, .may_delete, .locked_until_unix_ms),
           (.verification | .limit_bytes, .suspect or .damage_unix_ms > 0)]'
}

# Several machines may each store an escrow. One that arrives after the extension has the bucket's shorter lock.
escrow_is_complete() { # DESTINATION
    local node
    api backup-places | jq -e --arg place "$1" '.places[] | select(.location == $place).phrase == "opens"' || return
    for node in n1 n2 n3; do
        ps -o comm= -p "$(ip netns pids "ppn-$LAB-$node" | paste -sd,)" | lacks '^ppn-backup' || return
    done
}

create_locked_bucket() {
    say "it backs up to a locked bucket, and extends the locks"
    server=10.99.0.9
    # shellcheck disable=SC2119 # MinIO needs no settings
    start_minio
    locked=$(bucket locked)
    make_locked_bucket locked 10d
    locked_policy locked | make_minio_key locker
    use_s3_key locker
    old backup diary --to "$locked"
    within 180 escrow_is_complete "$locked" || fail "no escrow: $(query n1 backups)"
    old backups --from "$locked" --extend-locks 60d --yes
    old backups --from "$locked" --verify-limit 1G
    await_lock_days "$locked" '[60]'
    await_protection "$locked" '.kind == "locked" and (.locked_until_unix_ms | days) == 60'
}

create_attacked_bucket() {
    say "it backs up with an append-only key, and the backup is deleted"
    attacked=$(bucket attacked)
    make_versioned_bucket attacked
    append_only_policy attacked | make_minio_key appender
    use_s3_key appender
    old backup diary --to "$attacked"
    await_protection "$attacked" '.kind == "append-only"'
    unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY # from now on, only the stored keys open the buckets
    sleep 1 && before_attack=$(date -u +%FT%TZ) && sleep 1
    must_succeed mc_as root rm --recursive --force s3/attacked/snapshots
    within 60 listing_finds_loss || fail "no loss is reported: $(query n1 status)"
}
listing_finds_loss() { reports backups-lost "$attacked" || { query n1 backups --from "$attacked"; false; }; }

create_damaged_folder() {
    local pack
    say "a restore meets damage in another destination"
    damaged=n1:$work/worn
    old backup diary --to "$damaged" --system-disk --yes
    for pack in "$work"/worn/data/*/*; do
        dd if=/dev/zero of="$pack" bs=32 count=1 conv=notrunc,fsync status=none || fail "cannot damage $pack"
    done
    must_fail_with damage old_ppn n1 restore diary --from "$damaged" --name broken --stopped
    within 60 is_suspect || fail "the backups are not suspect: $(query n1 backups --from "$damaged")"
}
is_suspect() { api backup-places | jq -e --arg place "$damaged" '.places[] | select(.location == $place).verification.suspect'; }

diary_must_restore() { # OPTION OF ppn restore...
    old restore diary --name restored --node n1 "$@"
    sector_has n1 restored "$monday"
    old rm restored --purge --yes
}

# The disk of diary must still be that of Monday.
waits_for_upgrade() { api status | jq -e --arg node "$1" 'any(.problems[]; .values == {node: $node, obstacle: "old"})'; } # NODE
secrets_are_encrypted() { api backup-places | jq -e --argjson all "$1" 'all(.places[]; .secrets_encrypted == $all)'; }     # true|false
secrets_must_wait_for() {                                                                                                  # NODE
    within 30 waits_for_upgrade "$1" || fail "no problem names $1: $(query n1 status)"
    must_succeed secrets_are_encrypted false
}
secrets_must_be_encrypted() { within 60 secrets_are_encrypted true || fail "the backup passwords stay clear: $(query n1 status)"; }

destinations_must_restore() {
    say "the stored keys restore from the locked bucket, and from the time before the attack"
    await_lock_days "$locked" '[60]'
    diary_must_restore --from "$locked"
    await_report backups-lost "$attacked"
    diary_must_restore --from "$attacked" --as-of "$before_attack"

    say "a new backup does not build on the damage"
    old backup diary --to "$damaged"
    diary_must_restore --from "$damaged"
}
