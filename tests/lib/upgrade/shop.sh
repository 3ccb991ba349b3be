# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# After office.sh: thin disks, data disks, tags, scrubs, recovery points, alarms and backups of the pool's settings.
# The thin VM "shop" runs on n1, whose disk must be worn, and has its replica and a recovery point on n3.
# shellcheck source=tests/lib/recovery-points.sh
. "$root/tests/lib/recovery-points.sh"
# shellcheck source=tests/lib/decay.sh
. "$root/tests/lib/decay.sh"

has_alarm() { query "$1" status --json | jq -e 'any(.problems[].values.codes[]?; . == "mass-change")'; } # NODE
shop_inventory() { # NODE
    stored "$1" vms 'thin data_disks data_disk_offsets tags' ps
    stored "$1" 'vms[] | select(.name == "shop")' 'repairs repaired_unix_ms scrubbed_unix_ms' ps
    query "$1" ls --tag sales --quiet
    query "$1" recovery-points shop --json | jq -e '.recovery_points[0].name'
    has_alarm "$1"
}

# The guest has its odd places on the data disk.
scrub_repairs_data_disk() {
    local offset
    offset=$(($(vm_field n1 shop data_disk_offsets | jq '.[0]') + 2 * (24 * 1024 + 129) * 512 + 504))
    flip_bit "$(vm_folder n1 shop)/disk.qcow2" "guest:$offset"
    old scrub shop
    output_must_match 'Repaired 64 KiB from the replica'
}

create_shop() {
    say "it creates a thin VM with tags, a recovery point and a repaired data disk"
    old run "${run_sector[@]}" --name shop --node n1 --no-copy --thin --data-disk 128M --tag sales --tag eu
    old protect shop --on n3 --every 1h
    sector_writes n1 shop 0 catalog1
    sector_writes n1 shop 1 orders-1
    PPN_BIN=$release/bin write_and_crash n1 shop orders-2
    shop_at_point=$before
    old protect shop
    must_have_points n1 shop 1
    point=$(recovery_points n1 shop)
    scrub_repairs_data_disk
    old backup shop
}

raise_alarm() {
    say "a login deletes a folder's files, which raises an alarm"
    old folder add offers --write ben
    echo offer >"$work/offer"
    within 60 in_offers ls || fail "ben cannot open the folder"
    must_succeed in_offers "$(seq -f "put $work/offer %g;" -s ' ' 25)"
    old ssh files 'sudo files version-take'
    must_succeed in_offers 'del *'
    within 180 has_alarm n1 || fail "no alarm: $(query n1 status)"
}
in_offers() { on n1 smbclient -s /dev/null -t 120 "//$(vm_field n1 files ipv4)/offers" -U "$ben" -c "$1"; } # COMMAND

# A USB disk keeps the backups as they are now.
copy_backups() {
    usb=/run/ppn-lab/$LAB/usb
    mkdir "$usb" && mount -t tmpfs none "$usb" && cp -a "$work/backups" "$usb/ppn" || fail "cannot copy the backups"
}

shop_must_work() { # NUMBER: for its new marker
    sector_writes n1 shop 3 "shop-on$1"
    old protect shop
    must_print '^file .* 25$' query n1 folder versions offers --at before-alarm
}

shop_must_recover() {
    local latest
    say "a scrub repairs a block by the checksums of $from, and its recovery point is restored"
    sector_reads n1 shop
    latest=$markers
    scrub_repairs_data_disk
    sector_has n1 shop "$latest"
    within 30 vm_field_matches n1 shop repairs '^2$' || fail "the repairs are not counted: $(query n1 show shop)"
    old recovery-points shop --restore "$point" --yes
    sector_has n1 shop "$shop_at_point"
}

folder_must_roll_back() {
    say "the folder is rolled back to the version before the alarm"
    old folder rollback offers --to before-alarm --yes
    must_print '^offer' in_offers 'get 25 -'
    old app files alarm-dismiss ben --yes
}

# This ends the pool, so it is the last step.
new_pool_must_restore() {
    local zone
    say "a new pool restores the settings and the thin VM from the backups of $from"
    zone=$(query n1 time-zone)
    lab off n3
    lab off n1
    rm -r "$lab_folder/nodes/n3/state"
    lab start n3 --create-pool anew || fail "n3 does not create a pool"
    must_succeed old_ppn n3 restore --all --from "n3:$usb/ppn" --password-file "$work/password" --settings all \
        --skip vm:files --skip vm:books --skip schedule --stopped --yes
    [ "$(query n3 time-zone)" = "$zone" ] || fail "the time zone is $(query n3 time-zone)"
    must_succeed jq -e '[.people[].name] | sort == ["anna", "ben", "carl"]' <(query n3 people --json)
    must_succeed jq -e '[.vms[] | [.name, .thin, .data_disks, (.tags | sort)]] == [["shop", true, [134217728], ["eu", "sales"]]]' \
        <(query n3 ps --json)
}
