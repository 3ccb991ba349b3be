# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Sourced after lab.sh: lets the card of a node pose as a cable or as Wi-Fi. After the first call for a node, restart its
# daemon. A VM's card in the LAN also needs a default route on the node, and a DHCP server.

in_switch() { ip netns exec "ppn-$LAB-switch" "$@"; }
mac_of() { ip -n "ppn-$LAB-$1" -j link show "${2:-eth0}" | jq -r '.[0].address'; } # NODE [CARD]

pose_cable() { # NODE [CARD]
    local card=/run/ppn-lab/$LAB/nodes/$1/net/${2:-eth0}
    mkdir -p "$card/device" && echo 1 >"$card/type" || fail "no cable for $1"
}

# Like an access point, the switch then carries no frame from or to another MAC address than the node's own.
pose_wifi() { # NODE
    local mac
    mac=$(mac_of "$1")
    pose_cable "$1"
    mkdir -p "/run/ppn-lab/$LAB/nodes/$1/net/eth0/wireless"
    in_switch nft -f - <<RULES || fail "no access point for $1"
table netdev wifi_$1 {
    chain sent { type filter hook ingress device "$1" priority -10; ether saddr != $mac drop; }
    chain received { type filter hook egress device "$1" priority -10; @ll,0,48 != 0x${mac//:/} @ll,0,8 & 1 == 0 drop; }
}
RULES
}
