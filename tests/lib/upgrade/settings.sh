# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# After guests.sh: the settings of the pool and its machines. n8 receives the alerts, and n5 is a phone.
# shellcheck source=tests/lib/alerts.sh
. "$root/tests/lib/alerts.sh"
rewound_alert='^the disk of diary has gone back in time$'

settings_inventory() { # NODE
    stored "$1" alerts 'type where silent_after_s' alerts
    stored "$1" devices 'id node ipv4 may' devices
    stored "$1" ports 'vm port vm_port node' publish
    stored "$1" 'images[] | select(.name)' sha256 image ls
    stored "$1" nodes labels nodes
    query "$1" invites --json | jq -ce '[.invites[].id] | select(length > 0)'
    query "$1" https --json | jq -ce '.root.sha256'
    query "$1" vpn --json | jq -ce 'select(.public_key) | [.on, .public_key, .endpoint]'
    query "$1" notes web
    query "$1" keyboard pc
    query n1 selftest --last --json
}

create_alerts() {
    post_office n8
    old alerts add webhook "https://$server/hook" "${ca[@]}" --silent-after 1h
}

# Cordoned machines are skipped, which keeps it short.
run_selftest() {
    say "it runs a self-test"
    old cordon n2
    old cordon n3
    must_print '^The self-test passed' old_ppn n1 selftest
    old uncordon n2
    old uncordon n3
}

create_settings() {
    say "it stores a port, a device, an invite, a label, notes and the settings for HTTPS and the VPN"
    old publish web 8080:8000 --on n1
    old device add phone --may look --file "$work/phone.conf"
    connect_phone n5
    old invite
    old label floor=attic
    old notes web 'Büro'
    old keyboard pc de
    old https on
    old vpn on --endpoint vpn.example:51900
    query n1 history --limit 500 --json | jq -r '.history[].id' | sort >"$work/history"
    [ -s "$work/history" ] || fail "the history is empty"
    within 180 was_told hook "$rewound_alert" || fail "no alert: $(inbox)"
}

settings_must_work() {
    local address
    address=$(vm_field n1 web ipv4)
    within 60 serves n8 10.99.0.1:8080/data tuesday || fail "the published port does not answer"
    within 60 serves n5 "${address%/*}:8000/data" tuesday || fail "the phone does not reach web"
}

alerts_and_history_must_last() {
    say "alerts arrive, none is sent again, and the history is complete"
    old alerts test --on n2
    told_once hook 'is a test' && told_once hook "$rewound_alert" || fail "the inbox: $(inbox)"
    query n1 history --limit 500 --json | jq -r '.history[].id' | sort | comm -23 "$work/history" - | lacks . ||
        fail "the history has lost lines: $(query n1 history)"
}
