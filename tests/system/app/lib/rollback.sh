# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2034 # files-guest.sh sets the variables, and the tests use these
# Helpers for the tests of alarms and rollbacks, after files-guest.sh.
# shellcheck source=tests/lib/assert.sh
. "$root/tests/lib/assert.sh"
versions=/srv/folders/versions state=/var/lib/shared-folders
export PYTHONPATH=/usr/local/lib/shared-folders

documents() { # DIRECTORY COUNT: they are named 000, 001 and so on
    mkdir -p "$1" && head -c $(($2 * 5000)) /dev/urandom | split -d -a 3 -b 5000 - "$1/" && chown -R files: "$data"/* || fail "no $1"
}
for_each() { seq -f %03g "$1" "$2" | awk -v text="$3;" '{ line = text; gsub("#", $0, line); printf "%s", line }'; } # FIRST LAST COMMAND-WITH-#
must_smb() { said=$(smb "$@") && lacks NT_STATUS <<<"$said" || fail "smbclient: $said"; }
checksums() { (cd "$1" && { find . -type f -exec md5sum {} + && find . -mindepth 1 -printf '%p %u %m\n'; } | sort); } # DIRECTORY
must_equal() { checksums "$1" | diff - "$2" || fail "$1 differs from $2"; }                                           # DIRECTORY CHECKSUMS

start_watcher() { # sets $watcher
    rm -f /run/shared-folders/watching
    files watch &
    watcher=$!
    within 30 test -s /run/shared-folders/watching || fail "the watcher does not start"
}
stop_watcher() { kill "$watcher" && wait "$watcher" || fail "the watcher does not stop in good order"; }

version_path() { date -u -d "@$1" "+$versions/@GMT-%Y.%m.%d-%H.%M.%S"; } # VERSION
save_version() { # AGE; sets $version
    version=$(date -d "$1 ago" +%s)
    must_succeed btrfs subvolume snapshot -r "$data" "$(version_path "$version")"
}

answer_must() { jq -e "$1" <<<"$answer" >/dev/null || fail "not $1: $answer"; }                       # JQ-CONDITION
must_refuse() { ! try_action "${@:2}" && [[ $answer = *"$1"* ]] || fail "${*:2} gives: $answer"; } # TEXT ACTION FIELDS [PERSON]
job_has_ended() { lacks '"running"' $state/rollback.json; }
must_finish() { # ACTION FIELDS
    act "$@"
    within 60 job_has_ended && flock /run/shared-folders/rollback-work.lock jq -e '.jobs[-1].state == "done"' $state/rollback.json >/dev/null ||
        fail "$*: $(cat $state/rollback.json)"
}
