# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Instead of lab.sh. The laptop n1 runs the VM shop, with a LAN interface and two published ports. Its office has the
# router n9. The hotel has the same addresses, and the router n7. The test defines reached_by MACHINE, which prints how
# many of those three services the machine reaches.
# shellcheck source=tests/lib/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib/lab.sh"
# shellcheck source=tests/lib/lan.sh
. "$root/tests/lib/lan.sh"
folder=/run/ppn-lab/$LAB
export XDG_RUNTIME_DIR=$folder
gateway=10.99.0.9

at() { ip netns exec "ppn-$LAB-$1" "${@:2}"; } # MACHINE COMMAND...
router_is() { on "$1" ppn nodes --json | jq -e --arg s "$2" 'any(.nodes[]; .self and .router == $s)'; } # NODE STATE
must_become() { within 90 router_is "$@" || fail "the router of $1 is not $2: $(lab logs "$1" | grep router)"; }
reports() { on n1 ppn status --json | jq -e --arg c "$1" 'any(.problems[]; .code == $c and .subject.name == "shop")'; } # CODE
no_longer_reports() { ! reports "$1"; }
plug_into() { # BRIDGE
    in_switch ip link set n1 down && at n1 ip neighbour flush all && in_switch ip link set n1 master "$1" up || fail "no cable"
}
reaches() { [ "$(reached_by "$1")" = "$2" ]; } # MACHINE COUNT
must_reach_all() { within 90 reaches "$1" 3 || fail "$1 reaches only $(reached_by "$1") services: $(on n1 ppn doctor)"; }
must_reach_none() { # MACHINE [SECONDS]
    at "$1" ping -c 1 -W 10 10.99.0.1 >/dev/null && stays "${2-0}" reaches "$1" 0 || fail "$1 reaches a service, or not n1"
}
guard_says() { grep 'event=lan-guard' "$folder/nodes/n1/log" | tail -n 1 | contains "services=$1"; } # STATE

build_office_and_hotel() { # NODE...
    up $#
    office_with_router "$@"
    lab plug n7 >/dev/null && in_switch ip link add hotel up type bridge && in_switch ip link set n7 master hotel &&
        at n7 ip address add "$gateway/16" dev eth0 || fail "no hotel"
}

run_shop() { # ARGUMENT OF ppn run...
    within 60 on n1 ppn explain tiny --memory 32M --allow-emulation --lan --node n1 || fail "n1 is not on the LAN"
    must_succeed patiently on n1 ppn run "$@" --name shop --node n1 --mac "$server_mac"
}

# Prints six broadcast frames. The sender of each ends in its number: 802.1Q, a priority, 802.1ad, a priority around a
# tag, old QinQ, no tag.
tagged_frames() { # ROUND
    local tag number=0
    for tag in 81000014 8100a000 88a80014 8100a00081000014 91000014 ''; do
        printf '%s ' "ffffffffffff02000000${1}0$((++number))${tag}88b5"
    done
}
