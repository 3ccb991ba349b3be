# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests of office PCs, after lab.sh. A PC is one more machine of the lab, which stands in for a remote desktop
# with an echo server on ports 3389 and 445.
# shellcheck disable=SC2154 # lab.sh sets LAB, and clone.sh lab_folder
# shellcheck source=tests/lib/vpn.sh
. "$(dirname "${BASH_SOURCE[0]}")/vpn.sh"

lan_address_of() { at "$1" ip -4 -o address show eth0 | grep -oPm 1 'inet \K[0-9.]+'; } # MACHINE
# The lab's public segment has no router, and a machine forwards only to the network of its default route.
gets_default_route() { at "$1" ip route replace default via 10.99.0.254 || fail "no route on $1"; } # NODE

becomes_pc() { # MACHINE [ROUTER]
    lab plug "$1" >/dev/null || fail "no machine $1"
    [ $# = 1 ] || lab move "$1" "$2"
    at "$1" nft -f - <<<'table ip pc { counter attempts {}; chain in { type filter hook input priority 0;
        tcp flags == syn counter name attempts; udp dport { 445, 3389 } counter name attempts; }; }' || fail "no counter on $1"
    on "$1" timeout 1800 python3 -ISc 'import contextlib, select, socket
servers = [socket.create_server(("", port)) for port in (3389, 445)]
udp, peers = socket.socket(type=socket.SOCK_DGRAM), []
udp.bind(("", 3389))
while True:
    for ready in select.select([udp, *servers, *peers], [], [])[0]:
        if ready is udp:
            udp.sendto(*udp.recvfrom(2000))
        elif ready in servers:
            peers.append(ready.accept()[0])
        else:
            with contextlib.suppress(OSError):
                if ready.send(ready.recv(2000)):
                    continue
            peers.remove(ready)
            ready.close()' >/dev/null 2>&1 &
    within 30 prints . at "$1" ss -Hlun 'sport = :3389' || fail "no server on $1"
}
attempts_at() { at "$1" nft list counter ip pc attempts | grep -oP 'packets \K[0-9]+'; } # PC

pc_is() { on "$1" ppn vpn pcs --json | jq -e --arg name "$2" ".pcs[] | select(.name == \$name) | $3"; } # NODE NAME JQ-CONDITION
alias_of() { on "$1" ppn vpn pcs --json | jq -er --arg name "$2" '.pcs[] | select(.name == $name).ipv4'; } # NODE NAME

echoes() { # DEVICE ADDRESS PORT [udp]
    # shellcheck disable=SC2016 # the inner shell expands them
    at "$1" timeout 1 bash -c 'exec 3<>"$0" && echo hello >&3 && head -c 5 <&3' "/dev/${4:-tcp}/$2/$3" 2>/dev/null | contains hello
}
must_open() { within 90 echoes "$@" || fail "$1 does not reach ${*:2}: $(at "$1" wg show 2>&1)"; } # as for echoes
# Not even the first packet may arrive. The other tests of the same run show that it would be counted.
must_not_open() { # PC DEVICE ADDRESS PORT [udp]
    local before
    before=$(attempts_at "$1")
    ! echoes "${@:2}" && [ "$(attempts_at "$1")" = "$before" ] || fail "$2 gets through to ${*:3}"
}
must_close() { # as for must_not_open
    within 60 is_closed "${@:2}" || fail "$2 still reaches ${*:3}"
    must_not_open "$@"
}
is_closed() { ! echoes "$@"; }

# Keeps a connection busy. $lab_folder/session gets a line for each answer, and then the name of the error that ends it.
begins_session() { # DEVICE ADDRESS
    : >"$lab_folder/session"
    on "$1" timeout 900 python3 -ISuc 'import socket, sys, time
peer = socket.create_connection((sys.argv[1], 3389))
try:
    while peer.send(b"x") and peer.recv(1):
        print("answer")
        time.sleep(0.2)
except OSError as error:
    print(type(error).__name__)' "$2" >"$lab_folder/session" 2>&1 &
    session_must_continue
}
session_exceeds() { [ "$(grep -c answer "$lab_folder/session")" -gt "$1" ]; } # ANSWERS
session_must_continue() {
    within 90 session_exceeds $(($(grep -c answer "$lab_folder/session") + 1)) || fail "the session stalls: $(tail -n 1 "$lab_folder/session")"
}
session_must_be_reset() { within 60 grep -q ConnectionResetError "$lab_folder/session" || fail "the session is not reset: $(tail -n 1 "$lab_folder/session")"; }
