# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2034,SC2154 # the test sets destination, and repo: the folder that holds it
# For tests that damage a backup destination, after backup.sh.

writes_random() { # VM OFFSET SIZE
    head -c "$3" /dev/urandom >"$work/random"
    writes "$1" "write -s $work/random $2 $3"
}

# Backs a VM up, and names the new files: $pack has the data, $trees the folders, and $index and $snapshot the rest.
# shellcheck disable=SC2034
backs_up() { # VM
    touch "$work/before"
    must_succeed on n1 ppn backup "$1" --to "$destination"
    pack=$(new_files data | tail -n 1) trees=$(new_files data | sed -n 1p)
    index=$(new_files index | tail -n 1) snapshot=$(new_files snapshots | tail -n 1)
}
new_files() { find "$repo/$1" -type f -newer "$work/before" -printf '%s %p\n' | sort -n | cut -d ' ' -f 2-; } # smallest first

verification() { # CONDITION
    curl -s --unix-socket "$lab_folder/nodes/n1/ppn.sock" http://localhost/v1/backup-places |
        jq -e --arg destination "$destination" ".places[] | select(.location == \$destination) | .verification | $1" >/dev/null
}
verify() { on n1 ppn backups --verify --from "$destination" "$@"; }
listed() { on n1 ppn backups --from "$destination" --json | jq -e ".backups | $1" >/dev/null; } # CONDITION

# restic itself must agree with what PPN has written.
restic_accepts() {
    said=$(on n1 ppn backups --recovery-sheet --from "$destination") && keep_password # keep_password reads $said
    must_succeed "${PPN_RESTIC:-restic}" --no-cache --no-lock --password-file "$work/password" --repo "$repo" check --read-data
}

# Restores with --accept-damage. The disk must equal RAW-FILE, except for zeros in the listed gaps.
restores_with_gaps() { # VM RAW-FILE LOST-MIB OPTION...
    local damage offset bytes
    damage=$(on n1 ppn restore "$1" --from "$destination" --accept-damage --name rest --stopped --json "${@:4}" | jq -e .task.result.damage) ||
        fail "the restore lists no gaps"
    (($(jq '[.gaps[].bytes] | add' <<<"$damage") == $3 << 20)) || fail "not $3 MiB: $damage"

    cp --sparse=always "$2" "$work/expected.raw"
    while read -r offset bytes; do
        fallocate --punch-hole -o "$offset" -l "$bytes" "$work/expected.raw"
    done < <(jq -r '.gaps[] | "\(.offset) \(.bytes)"' <<<"$damage")
    is_restored_as rest "$work/expected.raw"
    must_succeed on n1 ppn rm rest --yes
    within 30 no_vm n1 rest || fail "rest stays"
}
