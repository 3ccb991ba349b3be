# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root and LAB
# A rented relay and two laptops, after lab.sh. n1 is the relay, behind the provider's NAT and firewall r9. n2 creates
# the pool behind the router r1, and n3 joins from behind r2.

# shellcheck disable=SC2034
first_address=10.99.1.9 second_address=10.99.3.9 # "lab rebind r9" switches between them
manual_rule=$(grep -oP -- '--allow=\K\S+' "$root/docs/manual/sites.md") || fail "the manual has no firewall rule"

in_router() { ip netns exec "ppn-$LAB-$1" "${@:2}"; } # ROUTER COMMAND...
status_has() { on "$1" ppn status --json | jq -e "$2"; } # NODE CONDITION
has_problem() { # NODE CODE SUBJECT [PART OF THE FIX]
    status_has "$1" "any(.problems[]; .code == \"$2\" and .subject.name == \"$3\" and (.fix | contains(\"${4-}\")))"
}
has_no_network_problem() { # NODE
    status_has "$1" 'all(.problems[]; .code | test("^(relay-|address-|no-path|mtu-|peer-|udp-|node-not)") | not)'
}
path_is() { [ "$(on "$1" ppn why "$2" --json | jq -r .path)" = "$3" ]; } # FROM TO CLASS
advertises() { # FROM ADDRESS: the relay's profile, as that node has it
    on "$1" ppn nodes --json |
        jq -e --arg a "$2" 'any(.nodes[]; .name == "n1" and .state == "alive" and .public_endpoints[0].address == $a)'
}
mesh_address() { on n2 ppn nodes --json | jq -r --arg n "$1" '.nodes[] | select(.name == $n).address'; } # NODE
laptops_talk() { path_is n2 n3 "$1" && on n2 ping -c 1 -W 2 "$(mesh_address n3)"; } # CLASS
laptops_must_talk() { within 90 laptops_talk "$1" || fail "no $1 path: $(on n2 ppn why n3; on n3 ppn why n2)"; }
must_be_healthy() {
    local node
    for node in n1 n2 n3; do
        within 90 has_no_network_problem $node || fail "$node: $(on $node ppn doctor)"
    done
}
must_have_problem() { within 90 has_problem "$@" || fail "no problem $*: $(on "$1" ppn status --json | jq -c .problems)"; }

# Like ppn enroll, this lets the relay join through a temporary tunnel, and then calls it from the laptop.
add_relay() {
    in_router r1 nft -f - <<<'table ip tunnel { chain in { type nat hook prerouting priority -100; iifname out tcp dport 51820 dnat to 192.168.1.3; }; }
        insert rule ip router forward ct status dnat accept' || fail "no tunnel"
    lab start n1 --seed 10.99.1.1 || fail "n1 does not start"
    within 60 on n2 ppn admit n1 --rented --relay || fail "n1 does not ask to join"
    within 60 status_has n1 '.relay.tcp_port == 443' || fail "n1 does not relay: $(on n1 ppn status)"
    in_router r1 nft delete table ip tunnel

    must_succeed on n2 ppn address n1 $first_address --force
    within 60 advertises n2 $first_address || fail "n2 does not reach the relay: $(on n2 ppn why n1)"
}

# n3 starts with the arguments in the array n3_options.
cloud_up() { # KIND-OF-ROUTERS [OPTION OF THE LAB...]
    up 3 --no-nodes --behind n1=r9:cloud --allow "r9=$manual_rule" --mtu r9=1460 --behind "n2=r1:$1" --behind "n3=r2:$1" "${@:2}"
    on n1 ip link set eth0 mtu 1460
    lab start n2 --found office --guest-range 198.18.0.0/15 || fail "n2 does not start"
    add_relay

    lab allow r9 "$manual_rule"
    lab start n3 --seed $first_address "${n3_options[@]}" || fail "n3 does not start"
    within 60 on n2 ppn admit n3 --own || fail "n3 does not ask to join: $(on n3 ppn status)"
    within 60 advertises n3 $first_address || fail "n3 does not join: $(on n3 ppn status)"
}

# Sends a file to a port and back, so that large packets travel both ways.
must_echo() { # FROM TO ADDRESS FILE
    on "$2" deadline 120 python3 -Sc 'import socket
peer, _ = socket.create_server(("", 9000), family=socket.AF_INET6, dualstack_ipv6=True).accept()
peer.sendall(peer.makefile("rb").read())' &
    local server=$!
    within 30 prints . on "$2" ss -Hltn 'sport = :9000' || fail "no server on $2"
    on "$1" deadline 100 python3 -Sc 'import socket, sys
data, peer = open(sys.argv[2], "rb").read(), socket.create_connection((sys.argv[1], 9000))
peer.sendall(data)
peer.shutdown(socket.SHUT_WR)
sys.exit(peer.makefile("rb").read() != data)' "$3" "$4" || fail "the transfer between $1 and $3 stalls"
    wait $server
}
