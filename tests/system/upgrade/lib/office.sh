# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# The steps of the tests that upgrade an office that runs the release $from. Source it in the place of lab.sh.
# n1 has the clients and the backups. n2 runs the shared folders and the synchronously replicated VM "books", and n3 has
# their replicas. n9 serves Debian's packages and the release feed. The test defines `inventory NODE`.
# shellcheck source=tests/lib/releases.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib/releases.sh"
# shellcheck source=tests/lib/sync.sh
. "$root/tests/lib/sync.sh"
# shellcheck source=tests/system/upgrade/lib/inventory.sh
. "$root/tests/system/upgrade/lib/inventory.sh"
# shellcheck source=tests/lib/mirror.sh
. "$root/tests/lib/mirror.sh"
# shellcheck source=tests/lib/container.sh
. "$root/tests/lib/container.sh"
# shellcheck source=tests/lib/slots.sh
. "$root/tests/lib/slots.sh"
# shellcheck source=tests/lib/feed.sh
. "$root/tests/lib/feed.sh"
need_release "$from"
backups=n1:$work/backups

old() { must_succeed patiently on n1 deadline 600 "$release/bin/ppn" "$@" </dev/null; } # ARGUMENT...
common_inventory() { # NODE
    stored "$1" vms 'name id node state ipv4 ipv6 copy_node sync sync_state app' ps
    stored "$1" nodes 'name id address state rights' nodes
    stored "$1" entries 'kind effective' log
    stored "$1" people 'name id vms' people
    stored "$1" backups 'name id' backups --from "$backups"
    stored "$1" schedule 'every at keep next_unix_ms' backups --from "$backups"
    stored "$1" feed 'url key sequence release' upgrade
    query "$1" time-zone
}
# The app's guest needs seconds for these answers, which are the same on every node.
app_inventory() {
    query n1 folders | sed -E 's/(Size: .*|-)$//' && # the app measures the sizes only now and then
        query n1 logins files
}
save_app_inventory() { app_inventory >"$work/app-inventory"; }
app_is_unchanged() { app_inventory 2>&1 | diff "$work/app-inventory" -; }
save_inventory() { inventory n1 >"$work/inventory" 2>"$work/said" && [ ! -s "$work/said" ] && unchanged n2 && unchanged n3; }
# The schedule backs up a new VM at once.
has_backup() { query n1 backups --json | jq -e --arg name "$1" 'any(.backups[]; .name == $name)'; } # VM
backup_must_appear() { within 180 has_backup "$1" || fail "$1 has no backup: $(query n1 backups)"; } # VM

login_of() { query n1 logins files --json | jq -er --arg u "$1" '.logins[] | select(.user == $u) | "\(.user)%\(.password)"'; }
smb() { on n1 smbclient -s /dev/null -t 120 "//$(vm_field n1 files ipv4)/payroll" -U "$1" -c "$2"; } # LOGIN COMMAND
folders_must_work() {
    within 60 smb "$anna" ls || fail "anna cannot open the folder: $(smb "$anna" ls 2>&1)"
    must_print '^February' smb "$anna" 'get wages -'
    must_print '^January' smb "$ben" "get $version/wages -"
    must_succeed smb "$anna" 'put - note' <<<"from anna"
    must_fail_with ACCESS_DENIED smb "$ben" 'put - note'
    must_fail_with ACCESS_DENIED smb "$carl" ls
}

pool_must_work() { # NUMBER: of the place where books stores a new marker
    local node
    for node in n1 n2 n3; do within 120 unchanged $node || fail "$node lost something: $(unchanged $node)"; done
    within 120 app_is_unchanged || fail "the app lost something: $(app_is_unchanged)"
    [ "$(guests)" = "$guest_pids" ] || fail "a guest has restarted"
    folders_must_work
    old upgrade --check
    sector_writes n1 books "$1" "marker-$1"
}

upgrade() { # NODE
    say "$1 is upgraded"
    upgrade_daemon "$1"
}

create_pool() {
    say "$from creates a pool with a time zone and a release feed"
    # shellcheck disable=SC2046 # a list of names
    mirror_fetch trixie $(sed -n 's/^packages: \[\(.*\)\]/\1/p' {"$release/source","$root"}/recipes/files.yaml | tr -d ,)
    PPN_BIN=$release/bin up 3 --kvm none --copies yes --sync-timeout 60s
    mirror_start
    router_leases
    # It is daytime in the chosen zone, so no nightly job starts during the test.
    zones=(Asia/Tokyo Asia/Dubai America/Sao_Paulo Pacific/Honolulu)
    old time-zone "${zones[$(date -u +%-H) / 6]}"
    serve_feed n9
    [ "$from" != 0.4.0 ] || touch "$site/older-clients"
    new_release one 200
    feed_by a 5 | publish
    old upgrade --follow "$feed_url" --key "$site/a.pub"
}

create_books() { # [OPTION OF ppn run...], after sector_image
    say "it creates a VM with synchronous replication, and backs it up"
    old run "${run_sector[@]}" --node n2 --name books --no-copy "$@"
    old protect books --on n3 --every 1h
    old protect books --sync
    in_step n1 books
    sector_writes n1 books 0 backedup
    backed_up=$markers
    old backup --to "$backups" --system-disk --every day --at 02:00 --keep 7d,4w --prove-every never --yes
    sed -n 's/^  Password  *//p' <<<"$said" >"$work/password"
    backup_must_appear books
}

create_folders() {
    say "it creates a shared folder with people and a previous version"
    container_image "$mirror_base" n2
    old up files --node n2 --disk 4G --allow-emulation
    old protect files --on n3
    for person in anna ben carl; do old person add $person --vms files; done
    within 180 login_of carl || fail "no logins: $(query n1 logins files --json)"
    anna=$(login_of anna) ben=$(login_of ben) carl=$(login_of carl)
    old folder add payroll --write anna --read ben
    must_succeed smb "$anna" 'put - wages' <<<January
    old ssh files 'sudo systemctl stop files-versions.timer && sudo files version-take'
    version=$(smb "$anna" 'allinfo wages' 2>&1 | grep '^@GMT-' | sort | tail -n 1)
    must_succeed smb "$anna" 'put - wages' <<<February
    backup_must_appear files
}

remember_pool() { # NUMBER OF GUESTS
    in_step n1 books
    within 120 save_inventory || fail "no inventory: $(cat "$work/said"; unchanged n2; unchanged n3)"
    within 120 save_app_inventory || fail "the app does not answer: $(app_inventory 2>&1)"
    guest_pids=$(guests)
    [ "$(wc -w <<<"$guest_pids")" = "$1" ] || fail "there are not $1 guests"
    pool_must_work 4
}

feed_must_advance() {
    say "the pool still rejects an older feed, and accepts a newer one"
    feed_by a 4 | publish
    check_gives n1 older
    feed_by a 6 | publish
    old upgrade --check
    until_feed n1 '.sequence == 6'
}

app_must_update() {
    say "the app is updated with its old runner, and gets the recipes of both versions in turn"
    must_succeed ppn_on n1 update files
    must_succeed ppn_on n1 up files
    folders_must_work
    # The runners up to 0.6.0 wait for ever if a killed runner has left the guard of a lock behind.
    old ssh files 'sudo rm -rf /run/ppn-app.*.[0-9]*'
    old up files
    folders_must_work
    within 120 vm_field_matches n1 files health '^ok$' || fail "the app is not healthy: $(query n1 show files)"

    say "the old ppn changes the folder's permissions"
    old folder change payroll --read carl
    within 60 prints '^February' smb "$carl" 'get wages -' || fail "carl cannot read: $(query n1 folders)"
}

backups_must_restore() {
    say "the backup of $from is restored, and so is one that builds on it"
    old restore books --from "$backups" --name first --node n1
    sector_has n1 first "$backed_up"
    old backup books --to "$backups"
    old restore books --from "$backups" --name second --node n1
    sector_reads n1 books
    sector_has n1 second "$markers"
}

failover_must_lose_nothing() {
    say "a failover loses no write"
    old kill files
    in_step n1 books
    sector_writes n1 books 5 lastword
    written=$markers
    lab off n2
    within 120 query n1 takeover n2 books --dry-run || fail "no plan: $(query n1 takeover n2 books --dry-run 2>&1)"
    old takeover n2 books --yes
    sector_has n1 books "$written"
}
