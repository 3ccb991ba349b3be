# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2016 # lab.sh sets root, LAB and nodes; the quoted scripts are for the guest
# For the tests of updates, after lab.sh: the app "notes" in the tiny guest. It stores each note without a sync. Its
# update waits until the test's server on n9 offers a script, and runs that.
vendor=203.0.113.10
offers=/run/ppn-lab/$LAB/offers
acknowledged=/run/ppn-lab/$LAB/acknowledged

field() { on "${2:-n1}" ppn ps --json | jq -r --arg key "$1" '.vms[] | select(.name == "notes") | .[$key]'; } # KEY [NODE]
field_is() { [ "$(field "$1" "${3-}")" = "$2" ]; }                                                          # KEY VALUE [NODE]
task() { on n1 ppn tasks notes --json | jq -r ".task | $1"; }
task_at() { [ "$(task '.state + " " + .step')" = "running $1" ]; }
task_ends() { within 180 task_has_ended || fail "the update does not end: $(on n1 ppn tasks notes)"; }
task_has_ended() { task .state | contains -xE 'done|failed|cancelled'; }
snapshots_are() { [ "$(on n1 ppn snapshots notes --json | jq -r '[.snapshots[].name] | join(" ")')" = "$1" ]; }

vendor_starts() {
    local node
    mkdir -p "$offers"
    lab plug n9 >/dev/null && on n9 ip address add $vendor/32 dev eth0 && on n9 busybox httpd -p $vendor:80 -h "$offers" ||
        fail "the vendor's server does not start"
    for node in $(seq -f 'n%g' "$nodes"); do on "$node" ip route replace default via 10.99.0.9 || fail "no route on $node"; done
}
offer() { echo "$1" >"$offers/new" && mv "$offers/new" "$offers/update"; } # SCRIPT
withdraw() { rm -f "$offers/update"; }

# Makes an app of the VM "notes", and publishes its port 80 as 8080 and its echo server as 8007 on n1.
becomes_app() {
    local recipe=/run/ppn-lab/$LAB/recipe
    mkdir -p "$recipe"/{scripts,files/srv/www/cgi-bin} && cp "$root/src/services/app/ppn-app.sh" "$recipe/ppn-app" && echo notes >"$recipe/name"
    printf '%s\n' 'httpd -h /srv/www' 'setsid nc -ll -p 7 -e cat &' >"$recipe/files/srv/rc.local"
    printf '%s\n' '#!/bin/sh' 'echo "$QUERY_STRING" >>/srv/www/notes && printf "\r\nstored\n"' |
        install -m 755 /dev/stdin "$recipe/files/srv/www/cgi-bin/add"
    echo 'echo 1 >/srv/www/version; touch /srv/www/notes; sh /srv/rc.local </dev/null >/dev/null 2>&1' >"$recipe/scripts/setup"
    echo 'read -r version </srv/www/version; [ "$version" != broken ]' >"$recipe/scripts/check"
    echo '[ ! -e /tmp/fetch ] || . /tmp/fetch' >"$recipe/scripts/fetch"
    echo "echo half >/srv/www/version; sync; until wget -qO /tmp/update http://$vendor/update; do sleep 1; done; . /tmp/update" \
        >"$recipe/scripts/update"
    tar -cC "$recipe" . | on n1 ppn ssh notes -- 'mkdir /srv/new && tar -xC /srv/new && sh /srv/new/ppn-app apply /srv/new' >/dev/null &&
        curl -sf --unix-socket "/run/ppn-lab/$LAB/nodes/n1/ppn.sock" http://ppn/v1/vms/notes/change -d '{"app":"notes"}' >/dev/null ||
        fail "the VM does not become an app"
    must_succeed on n1 ppn publish notes 8080:80 --on n1
    must_succeed on n1 ppn publish notes 8007:7 --on n1
    door=10.99.0.1:8080
    within 30 version_is 1 || fail "the app does not answer"
}

http_get() { ip netns exec "ppn-$LAB-$1" curl -sf --noproxy '*' -m "${3:-10}" "http://$2"; } # FROM ADDRESS/PATH [SECONDS]
version_is() { [ "$(http_get n9 "$door/version")" = "$1" ]; }
writes() { [ "$(http_get n9 "$door/cgi-bin/add?$1" "${2-}")" = stored ] && echo "$1" >>"$acknowledged"; } # NOTE [SECONDS]
lost_notes() { http_get n9 "$door/notes" | grep -avxFf - "$acknowledged"; }
ends_as() { # VERSION: with open ports, and with every note that was acknowledged
    within 180 version_is "$1" || fail "the app is not at version $1: $(http_get n9 "$door/version"; on n1 ppn tasks notes)"
    [ -z "$(lost_notes)" ] || fail "these notes are lost: $(lost_notes)"
}
