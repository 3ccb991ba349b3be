# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # releases.sh sets work and release
# Compares what a pool has stored before and after an upgrade, as the release's own ppn shows it. The test defines
# `inventory NODE`, and saves its first output in $work/inventory.

# Cheaper than old_ppn, for commands that need only the node's socket.
query() { PPN_SOCKET=/run/ppn-lab/$LAB/nodes/$1/ppn.sock "$release/bin/ppn" "${@:2}"; } # NODE ARGUMENT...
# A field that is missing is an error, since it would be equal before and after the upgrade.
stored() { # NODE PART FIELDS ARGUMENT...
    query "$1" "${@:4}" --json | jq -c --arg fields "$3" "[.$2] | flatten"' | . as $rows | ($fields | splits("\\s+")) as $field
        | [$field] + ($rows | map([.name, .[$field]]) | sort | if any(.[1] != null) then . else error("no " + $field) end)'
}
unchanged() { inventory "$1" 2>&1 | diff "$work/inventory" -; }

guests() {
    local pid
    for pid in $(qemu_pids); do ! grep -qsxze -blockdev "/proc/$pid/cmdline" || echo "$pid"; done
}
