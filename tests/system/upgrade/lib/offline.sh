# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# The steps of the offline upgrade from the release $from, in the place of lab.sh: that release stores all that it can,
# all daemons stop, today's start, and everything is compared. A part has write_PART and check_PART. It may add to the
# comparison with list_PART, and act just before the daemons stop with begin_PART.
# shellcheck source=tests/lib/releases.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib/releases.sh"
# shellcheck source=tests/lib/patience.sh
. "$root/tests/lib/patience.sh"
# shellcheck source=tests/lib/sector.sh
. "$root/tests/lib/sector.sh"
# shellcheck source=tests/lib/alerts.sh
. "$root/tests/lib/alerts.sh"
# shellcheck source=tests/lib/encryption.sh
. "$root/tests/lib/encryption.sh"
# shellcheck source=tests/system/upgrade/lib/inventory.sh
. "$root/tests/system/upgrade/lib/inventory.sh"
# shellcheck source=tests/system/upgrade/lib/offline-work.sh
. "$root/tests/system/upgrade/lib/offline-work.sh"
need_release "$from"

backups=n1:$work/backups
declare -A stored_markers

# The ppn of $from before the upgrade, and today's after it.
pool() { must_succeed ppn_on n1 "$@"; } # ARGUMENT...
shows() { query n1 "${@:2}" --json | jq -e "$1"; } # JQ-CONDITION ARGUMENT...
writes() { sector_writes n1 "$1" 0 "$2" && stored_markers[$2]=$markers; } # VM MARKER
must_have() { sector_has n1 "$1" "${stored_markers[$2]}"; } # VM MARKER
must_become() { within 120 vm_is n1 "$@" || fail "$1 is not ${*:2}: $(query n1 ps)"; } # VM STATE [NODE]

# ---- since 0.2.0: "web" runs on n2 throughout, and "ledger" is in the trash ----

write_vms() {
    say "$from creates VMs, a label, an invite, a port and a device"
    sector_image n1
    must_succeed ppn_on n2 set room=attic
    pool invite
    pool run "${run_sector[@]}" --name web --node n2
    pool run "${run_sector[@]}" --name ledger --node n1 --group books
    writes web original
    writes ledger balanced
    pool kill ledger
    must_become ledger stopped
    pool rm ledger
    pool publish web 8080:8000 --on n1
    pool device add phone --file "$work/phone.conf"
}
list_vms() { # NODE
    stored "$1" vms 'id node state ipv4 ipv6 disk_bytes memory_bytes' ps
    stored "$1" vms 'id node group' trash
    stored "$1" nodes 'id address state rights labels' nodes
    stored "$1" entries 'kind effective' log
    stored "$1" devices 'id node ipv4' devices
    stored "$1" ports 'vm port vm_port' publish
    query "$1" invites --json | jq -e '.invites | length'
    query "$1" image ls --json | jq -ce '[.images[] | select(.name) | [.name, .sha256]] | unique'
}
check_vms() {
    say "a VM leaves the trash with its data"
    pool trash restore ledger
    must_become ledger stopped
    pool start ledger
    must_have ledger balanced
    pool kill ledger
}

# ---- since 0.3.0: "vault" is encrypted, runs on n1 and has its replica on n2; that of "web" is on n1 ----

write_protection() {
    say "it creates an encrypted VM, replicas, a snapshot, an export, backups with a schedule, and an alert channel"
    # Now and then qemu-img cannot time its key derivation, and 0.3.0 gives up at that.
    within 120 create_vault || fail "no encrypted VM: $said"
    writes vault password
    pool protect vault --on n2 --every 1h

    writes web snapshot
    pool snapshot web monday
    writes web exported
    pool export web "$work/web.ppnvm"

    writes web backedup
    pool backup web --to "$backups" --system-disk --yes
    pool backup vault --to "$backups" --system-disk --yes
    pool backup --every day --at "$(date -d '12 hours ago' +%H:%M)" --keep 7d,4w --prove-every never --yes

    writes web replica1
    pool protect web --on n1 --every 1h
    pool device may phone look
    post_office n4
    pool alerts add webhook "https://$server/hook" "${ca[@]}" --silent-after 1h
    query n1 history --limit 200 --json | jq -er '.history[].id' | sort >"$work/history" || fail "no history"
}
create_vault() {
    said=$(ppn_on n1 run "${run_sector[@]}" --name vault --node n1 --encrypt 2>&1) && return
    ppn_on n1 rm vault --yes
    return 1
}
list_protection() { # NODE
    stored "$1" vms 'encrypted copy_node' ps
    stored "$1" snapshots 'id created_unix_ms' snapshots web
    stored "$1" devices 'may' devices
    stored "$1" alerts 'type silent_after_s' alerts
    stored "$1" nodes 'opens' encryption
    query "$1" encryption --json | jq -c '[.nodes[] | [.name, (.helped_by | sort)]] | sort'
    stored "$1" backups 'id' backups
    stored "$1" schedule 'every at keep' backups
    query "$1" backups --page | grep Password
}
check_protection() {
    say "the history, the export and the backups of $from have their data, and so has a backup that builds on one"
    [ -z "$(query n1 history --limit 500 --json | jq -r '.history[].id' | sort | comm -23 "$work/history" -)" ] ||
        fail "the history has lost lines: $(query n1 history)"
    pool import "$work/web.ppnvm" --name imported --allow-emulation
    must_have imported exported
    pool kill imported
    must_restore web backedup
    must_restore vault password
    pool backup web
    must_restore web replica1

    say "the snapshot has its data, and the replica is updated"
    pool revert web monday --yes
    must_have web snapshot
    pool protect web

    say "the alert channel works, and after a power cut the key share of $from opens the encrypted VM"
    : >"$post/inbox"
    pool alerts test
    within 60 was_told hook 'is a test' || fail "the inbox: $(inbox)"
    lab off n1
    lab start n1 || fail "n1 does not start"
    must_have vault password
}
must_restore() { # VM MARKER
    pool restore "$1" --name "$2" --node n1
    must_have "$2" "$2"
    pool kill "$2"
}
# This ends n1, so it is the last step.
check_failover() {
    say "the encrypted VM fails over to its replica, and the recovery phrase opens it"
    lab off n1
    within 120 query n2 takeover n1 vault --dry-run || fail "no plan: $(query n2 takeover n1 vault --dry-run 2>&1)"
    must_succeed ppn_on n2 takeover n1 vault --yes
    lab off n3
    lab off n2
    lab start n2 || fail "n2 does not start"
    within 60 vm_is n2 vault waiting || fail "vault does not wait for its key: $(query n2 ps)"
    unlock_with_phrase n2
    sector_has n2 vault "${stored_markers[password]}"
}

# ---- since 0.4.0 ----

write_settings() {
    say "it stores people, notes, a keyboard layout, the time zone and the VPN"
    pool person add anna --vms web
    pool person add 'Bön <b>' --vms web --operate web
    pool device add annas-phone --for anna --file "$work/anna.conf"
    pool notes web $'Für alle\n"im Büro"'
    pool keyboard web de
    pool time-zone Etc/UTC
    pool vpn on --endpoint 10.99.0.1
}
list_settings() { # NODE
    stored "$1" people 'id vms' people
    stored "$1" devices 'person' devices
    stored "$1" '' 'on endpoint public_key' vpn
    query "$1" notes web
    query "$1" keyboard web
    query "$1" time-zone --json | jq -ce '[.. | select(. == "Etc/UTC")] | first'
}
check_settings() {
    say "a person of $from can be changed"
    pool person change anna --name anne
    within 60 prints anne query n2 people || fail "n2 does not learn the name: $(query n2 people)"
}

# ---- since 0.5.0 ----

write_disks() {
    say "it creates a thin VM with a data disk and tags"
    pool run "${run_sector[@]}" --name shop --node n2 --thin --data-disk 128M --tag sales --tag eu
    writes shop catalog1
    pool backup shop
}
list_disks() { stored "$1" vms 'thin data_disks tags' ps; } # NODE
check_disks() {
    say "the thin VM and its backup have their data and disks"
    must_have shop catalog1
    must_restore shop catalog1
    must_succeed shows '.vms[] | select(.name == "catalog1") | .thin and .data_disks == [134217728]' ps
}

# ---- the steps ----

each_part_that_can() { # STEP [ARGUMENT...]
    local part
    for part in "${parts[@]}"; do ! declare -F "$1_$part" >/dev/null || "$1_$part" "${@:2}" || return; done
}
inventory() { each_part_that_can list "$1"; } # NODE
save_inventory() { inventory n1 >"$work/inventory" 2>"$work/said" && [ ! -s "$work/said" ] && unchanged n2; }

upgrade_offline() { # PART...
    local part node guest_pids today=$PPN_BIN
    parts=("$@")

    PPN_BIN=$release/bin
    if [ "$from" = 0.2.0 ]; then up 2 --kvm none; else up 3 --kvm none --copies yes && encryption_on n1; fi
    for part in "${parts[@]}"; do "write_$part"; done
    within 120 save_inventory || fail "no inventory: $(cat "$work/said"; unchanged n2)"
    guest_pids=$(guests)
    each_part_that_can begin

    say "all daemons stop, and today's start"
    PPN_BIN=$today
    upgrade_all_daemons
    retire_old_ppn
    for node in $(seq -f 'n%g' "$nodes"); do
        within 120 unchanged "$node" || fail "$node lost something: $(unchanged "$node")"
    done
    [ -n "$guest_pids" ] && guests | comm -13 - <(echo "$guest_pids") | lacks -vxF "${deaf_pid-}" ||
        fail "a guest has restarted"
    for part in "${parts[@]}"; do "check_$part"; done
}
