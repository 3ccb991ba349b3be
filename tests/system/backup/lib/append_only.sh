# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# A versioned bucket on MinIO, which the pool reaches with the manual's append-only policy. After lab.sh.
# shellcheck disable=SC2154 # lab.sh sets root and work; up_with_servers sets server
# shellcheck source=tests/lib/patience.sh
. "$root/tests/lib/patience.sh"
# shellcheck source=tests/lib/counter.sh
. "$root/tests/lib/counter.sh"
# shellcheck source=tests/lib/backup.sh
. "$root/tests/lib/backup.sh"
# shellcheck source=tests/lib/s3_servers.sh
. "$root/tests/lib/s3_servers.sh"
# shellcheck source=tests/lib/backup_servers.sh
. "$root/tests/lib/backup_servers.sh"

# The keys are "pool-key" and "strong-key".
start_append_only_bucket() {
    # shellcheck disable=SC2119 # MinIO needs no settings here
    start_minio
    make_versioned_bucket office
    make_minio_key pool-key < <(append_only_policy office)
    make_minio_key strong-key < <(full_access_policy office)
    destination=s3:http://$server:9000/office
}
with_key() { (use_s3_key "$1" && "${@:2}"); } # KEY COMMAND...
restic_as() { # KEY ARGUMENT...
    with_key "$1" on_server env NO_PROXY='*' restic --no-cache --password-file "$work/password" --repo "$destination" "${@:2}"
}
objects() { mc_as root ls --recursive --json "s3/office/$1/" | jq -r .key; } # FOLDER
object_count() { objects "$1" | wc -l; }                                      # FOLDER
backup_ids() { on n1 ppn backups --json | jq -r '.backups[].id'; }
is_append_only() { on n1 ppn backups --json | jq -e '.places[0].may_expire == false' >/dev/null; }

s3_as() { # KEY PATH ARGUMENT-OF-CURL...
    on_server curl -fsS --noproxy '*' -m 60 --aws-sigv4 aws:amz:us-east-1:s3 --user "$1:$(s3_secret_of "$1")" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "${@:3}" "http://$server:9000/office/$2"
}

# Adds a copy of a backup with another date and number, and prints its ID. With the key "root", the original is deleted.
redate() { # KEY ID UNIX-SECONDS SEQUENCE
    local tags before
    [ -s "$work/tags.$2" ] || restic_as root cat --no-lock --quiet snapshot "$2" | jq -r '.tags | join(",")' >"$work/tags.$2"
    tags=$(sed -E "s/taken=[0-9]+/taken=${3}000/; s/seq=[0-9]+/seq=$4/" "$work/tags.$2")
    before=$(objects snapshots)
    # restic would keep retrying a refused deletion. Without a reader, its first complaint ends it.
    restic_as "$1" tag --no-lock --quiet --set "$tags" "$2" 2>&1 | head -n 1 >"$work/redate.log" || true
    objects snapshots | grep -vxF "$before"
}

# Turns a backup into one that was made and uploaded some hours ago, with MinIO's header for replication. Prints its ID.
age_backup() { # ID HOURS SEQUENCE
    local time=$(($(date +%s) - $2 * 3600)) id
    id=$(redate root "$1" "$time" "$3") || fail "cannot change the date of $1: $(cat "$work/redate.log")"
    s3_as root "snapshots/$id" -o "$work/snapshot" && mc_as root rm --versions --force "s3/office/snapshots/$id" >/dev/null &&
        s3_as root "snapshots/$id" -T "$work/snapshot" -H "x-minio-source-mtime: $(date -u -d "@$time" +%FT%TZ)" ||
        fail "cannot change the upload time of $id"
    echo "$id"
}

expiry_preview_has() { # JQ-CONDITION [OPTION...]
    said=$(on n1 ppn backups --expire --dry-run --json "${@:2}" 2>&1) && jq -e "$1" <<<"$said" >/dev/null ||
        fail "the preview does not have $1: $said"
}
strong_key_is_nowhere() {
    local node
    printf '%s\n' strong-key >"$work/strong" # also a part of its secret
    keeps_secret "$work/strong"
    for node in n1 n2; do
        { on $node ppn history --json && on $node ppn status --json && on $node ppn backups --recovery-sheet; } | lacks -Ff "$work/strong" ||
            fail "$node shows the stronger key"
    done
    said=$(grep -rlFf "$work/strong" -D skip --exclude='*.qcow2' "$lab_folder"/nodes/*/state)
    [ -z "$said" ] || fail "the stronger key is stored in $said"
}
