# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2016 # other shells expand what is in single quotes
# Run by tests/machines/vlan inside its machine. n1 and n2 have a trunk to the router n9, which serves DHCP on VLANs 20
# and 30. The VM camera stays on VLAN 20 throughout, and the VM other changes its network.
PPN_BIN=$(dirname "$0")/../../../build/product/bin PPN_WAIT_SLACK_S=300
export PPN_LAB_HANG_S=300
# shellcheck source=tests/lib/releases.sh
. "$(dirname "$0")/../../lib/releases.sh"
# shellcheck source=tests/lib/patience.sh
. "$root/tests/lib/patience.sh"
# shellcheck source=tests/lib/lan.sh
. "$root/tests/lib/lan.sh"
# shellcheck source=tests/lib/firewall.sh
. "$root/tests/lib/firewall.sh"
PATH+=:/opt/lab
small=(--memory 192M --disk 256M)

# Each poll costs this machine much of its CPU time.
poll() { "$@" || { sleep 3 && false; }; } # COMMAND...
await() { within 120 poll "${@:2}" || fail "never true: $1: $(on "$asked" ppn ps --json)"; } # WHAT COMMAND...

lan_is() { vms "$asked" | jq -e --arg n "$1" --arg s "$2" '.vms[] | select(.name == $n) | .lan_state == $s'; } # VM STATE
links() { ip -n "ppn-$LAB-$1" -brief link; } # NODE
has_link() { links "$1" | contains -E "^$2"; } # NODE PATTERN
lacks_link() { links "$1" | lacks -E "^$2"; } # NODE PATTERN
has_warned() { lab logs "$1" | contains "VMs are not on VLAN 20: .*$2"; } # NODE CAUSE
camera_answers() { at_host n9 ping -c 1 -W 5 "$camera"; }
has_booted() { on "$asked" ppn logs "$1" | grep -a 'TINY boot\|TINY ready' | tail -n 1 | contains ready; } # VM

# The switch records the sender of each frame from a machine, by its outer tag.
watch_port() { # PORT
    in_switch nft -f - <<RULES || fail "the switch cannot watch $1"
table netdev trunk {
    set vlan20 { type ether_addr; flags dynamic; }
    set vlan30 { type ether_addr; flags dynamic; }
    set announced { type ether_addr; flags dynamic; }
    set rest { type ether_addr; flags dynamic; }
    chain $1 {
        type filter hook ingress device "$1" priority -20
        @ll,96,48 0x810000148035 add @announced { ether saddr } comment "reverse ARP on VLAN 20"
        @ll,96,32 0x81000014 add @vlan20 { ether saddr } accept
        @ll,96,32 0x8100001e add @vlan30 { ether saddr } accept
        add @rest { ether saddr }
    }
}
RULES
}
senders() { in_switch nft list set netdev trunk "$1" | grep -oE '([0-9a-f]{2}:){5}[0-9a-f]{2}' | sort; } # SET
was_seen() { senders "$1" | contains "$2"; } # SET MAC

camera_has_stayed_on_its_vlan() {
    was_seen vlan20 "$camera_mac" && was_seen rest "$(mac_of n1)" || fail "the switch sees nothing"
    ! was_seen rest "$camera_mac" && ! was_seen vlan30 "$camera_mac" || fail "camera has left VLAN 20"
}
camera_is_connected() {
    await "camera is reported as reachable" lan_is camera ok
    [ "$(vm_field "$asked" camera lan_address)" = "$camera" ] || fail "camera has another address"
    await "the router reaches camera" camera_answers
    camera_has_stayed_on_its_vlan
}
camera_is_disconnected() { # NODE CAUSE
    await "$1 says: $2" has_warned "$1" "$2"
    await "camera is reported as disconnected" lan_is camera disconnected
    lacks_link "$1" 'ppnv?lan' && ! camera_answers >/dev/null || fail "camera is still connected"
}

make_office() {
    asked=n1
    up 2 --copies yes --kvm boots
    pose_cable n1 && pose_cable n2
    build_office n1 n2
    watch_port n1 && watch_port n2
    must_succeed on n1 ppn vlans n1 --add 20 --add 30
    must_succeed on n1 ppn vlans n2 --add 20
    must_succeed on n1 ppn image add /opt/lab/tiny.qcow2 --name tiny --no-boot-check
}

start_without_module() {
    say "without the module 8021q, a VM stays disconnected"
    echo 'install 8021q /bin/false' >/etc/modprobe.d/no-vlans.conf
    halting_disk "$work/halting.raw" 1M
    qemu-img convert -O qcow2 "$work/halting.raw" "$work/halting.qcow2" || fail "qemu-img"
    must_succeed on n1 ppn image add "$work/halting.qcow2" --name halting
    must_succeed on n1 ppn run halting --name idle --node n1 --vlan 20 --no-replica "${small[@]}"

    await "idle is reported as disconnected" lan_is idle disconnected
    has_warned n1 8021q && lacks_link n1 'ppnv?lan' || fail "idle is connected, or no cause is given"
    rm /etc/modprobe.d/no-vlans.conf
    must_succeed on n1 ppn kill idle
    must_succeed on n1 ppn rm idle --yes
}

# The router of VLAN 20 has an address that PPN does not guess.
serve_vlans() {
    at_host n9 sh -ec 'for id in 20 30; do
        ip link add link eth0 name vlan$id up type vlan id $id && ip address add 172.$id.0.77/24 dev vlan$id; done' &&
        at_host n9 dnsmasq --port=0 --conf-file=/dev/null --user=root --pid-file= --no-ping --dhcp-leasefile="$work/leases" \
            --dhcp-range=10.99.0.100,10.99.0.200,255.255.0.0 \
            --dhcp-range=172.20.0.100,172.20.0.200 --dhcp-range=172.30.0.100,172.30.0.200 || fail "no VLANs on the router"
}

start_camera() {
    say "a VM gets its lease on VLAN 20"
    must_succeed on n1 ppn run tiny --name camera --node n1 --vlan 20 "${small[@]}"
    await "camera has a lease" grep ' 172\.20\.0\.[0-9]* camera' "$work/leases"
    read -r _ camera_mac camera _ < <(grep camera "$work/leases")
    camera_is_connected
}

machine_ignores_vlan() {
    say "its machine sends and receives nothing there"
    at_host n1 nft 'table inet heard { chain in { type filter hook prerouting priority -400; iifname "ppnvlan20" counter; }; }'
    ! at_host n9 busybox arping -c 2 -w 3 -I vlan20 10.99.0.1 >/dev/null || fail "n1 answers ARP"
    at_host n9 ip neighbour replace 10.99.0.1 dev vlan20 lladdr "$(mac_of n1)"
    for target in 10.99.0.1 255.255.255.255 ff02::1; do at_host n9 ping -b -c 1 -W 1 -I vlan20 $target &>/dev/null; done

    at_host n1 nft list table inet heard | contains 'packets 0 ' || fail "n1 receives packets"
    at_host n1 ip address show ppnvlan20 | lacks inet && ! was_seen vlan20 "$(mac_of n1)" || fail "n1 is on the VLAN"
}

# The sender of each frame ends in its number: 802.1Q for two VLANs, priority, 802.1ad, stacked, old QinQ, and no tag.
send_own_tags() { # VM SENDER-PREFIX
    local tag frames=() number=0
    for tag in 81000014 8100001e 8100a000 88a8001e 88a800148100001e 9100001e ''; do
        frames+=("ffffffffffff${2//:/}0$((++number))${tag}88b5")
    done
    within 120 poll on n1 ppn ssh "$1" true || fail "no login to $1"
    on n1 ppn ssh "$1" "cat >/tmp/send && chmod +x /tmp/send && /tmp/send eth1 ${frames[*]}" </opt/lab/send_frames ||
        fail "$1 sends no frames"
}
frames_seen() { senders "$1" | sed -n "s/^$2:0//p" | tr -d '\n'; } # SET SENDER-PREFIX

own_tags_are_dropped() {
    local prefix=02:00:00:00:0a
    say "its own tags are dropped"
    send_own_tags camera $prefix
    await "the frame without a tag arrives" was_seen vlan20 $prefix:07
    [ "$(frames_seen vlan20 $prefix),$(frames_seen vlan30 $prefix),$(frames_seen rest $prefix)" = 7,, ] ||
        fail "tags pass: $(in_switch nft list table netdev trunk)"
}

restart_other() { # OPTION...
    must_succeed on n1 ppn stop other
    await "other stops" vm_is n1 other stopped
    must_succeed on n1 ppn change other "$@"
    must_succeed on n1 ppn start other
}

guests_meet_only_on_one_vlan() {
    say "two VMs reach each other on the same VLAN"
    must_succeed on n1 ppn run tiny --name other --node n1 --vlan 20 --no-replica "${small[@]}"
    await "other is reachable" lan_is other ok
    await "other reaches camera" on n1 ppn ssh other "ping -c 1 -W 10 $camera"

    say "and not on different ones"
    restart_other --vlan 30
    await "other has a lease on VLAN 30" grep ' 172\.30\.0\.[0-9]* other' "$work/leases"
    await "other does not reach camera" on n1 ppn ssh other \
        "ping -c 1 -W 10 172.30.0.77 && ! arping -c 3 -w 6 -I eth1 $camera"
}

own_tags_pass_with_vlan_all() {
    local prefix=02:00:00:00:0b
    say "with --vlan all, its own tags pass"
    restart_other --vlan all
    send_own_tags other $prefix
    await "the frame without a tag arrives" was_seen rest $prefix:07
    [ "$(frames_seen vlan20 $prefix),$(frames_seen vlan30 $prefix),$(frames_seen rest $prefix)" = 1,2,34567 ] ||
        fail "tags are lost: $(in_switch nft list table netdev trunk)"
    lacks_link n1 ppnvlan30 || fail "the unused VLAN stays"
}

firewall_rules_apply() {
    say "--outbound and --no-internet"
    restart_other --no-lan --no-internet --outbound "$printer:9100"
    await "other boots" has_booted other
    log_in n1 other
    must_reach "$printer:9100"
    for closed in "$printer:631" "$neighbour:9100" "$far_server:9100"; do must_not_reach "$closed"; done
    must_resolve NXDOMAIN "$far_name"

    must_succeed on n1 ppn change other --internet
    must_reach "$far_server:9100"
    log_out
    must_succeed on n1 ppn kill other
}

survive_restart_and_downgrade() {
    say "the daemon dies, and starts again"
    lab kill n1
    camera_answers >/dev/null || fail "camera needs the daemon"
    lab start n1 || fail "n1 does not start"
    camera_is_connected

    say "0.5.0 disconnects the running VM"
    on n1 ppn ssh camera 'setsid arping -c 3000 -I eth1 172.20.0.9 </dev/null >/dev/null 2>&1 &' || fail "no arping"
    lab stop n1
    ln -sfn /opt/lab/0.5.0/ppn-node "$work/bin/ppn-node"
    lab start n1 || fail "0.5.0 does not start"
    await "its macvlan is removed" lacks_link n1 ppnlan
    await "camera still sends" tap_has_carried $(($(tap_packets) + 5))
    lacks_link n1 ppnlan || fail "0.5.0 connects camera"

    lab stop n1
    use_programs "$PPN_BIN"
    lab start n1 || fail "n1 does not start"
    camera_is_connected
    on n1 ppn ssh camera 'kill $(pidof arping)' || fail "arping has ended early"
}
tap_packets() { at_host n1 sh -c 'grep "ppncard.*v20" /proc/net/dev' | awk '{print $3}'; }
tap_has_carried() { [ "$(tap_packets)" -ge "$1" ]; } # PACKETS

survive_changes_of_machine() {
    say "the VLAN is withdrawn, and declared again"
    must_succeed on n1 ppn vlans n1 --remove 20
    camera_is_disconnected n1 'not among'
    must_succeed on n1 ppn vlans n1 --add 20
    camera_is_connected

    say "the default route goes to another cable, to Wi-Fi, and back"
    pose_cable n1 eth1
    in_switch ip link add spare up master lan type veth peer name eth1 netns "ppn-$LAB-n1" && watch_port spare &&
        at_host n1 sh -ec "sysctl -qw net.ipv4.conf.eth1.arp_ignore=1; ip link set eth1 up
            ip address add 10.99.0.21/16 dev eth1 metric 700; ip route replace default via $router dev eth1" || fail "no cable"
    await "the VLAN is on the new cable" has_link n1 ppnvlan20@eth1
    camera_is_connected

    mkdir "$work/nodes/n1/net/eth1/wireless" && at_host n1 ip link set eth1 alias wifi
    camera_is_disconnected n1 Wi-Fi
    at_host n1 sh -ec "ip link del eth1; ip route replace default via $router"
    camera_is_connected
}

survive_move() {
    say "a live move to a machine whose owner has made an interface for the VLAN"
    at_host n2 ip link add link eth0 name owners up type vlan id 20 || fail "no interface"
    local before
    before=$(at_host n2 ip -o link show owners)
    await "both machines are alive" all_are_alive
    must_print 'without a restart' on n1 ppn move camera n2 --yes
    asked=n2
    await "n2 has camera" vm_is n2 camera running n2
    camera_is_connected
    was_seen announced "$camera_mac" || fail "the move is not announced on the VLAN"
    has_link n2 'ppnlan.*@owners' && lacks_link n2 ppnvlan || fail "n2 does not use the owner's interface: $(links n2)"
    await "n1 has removed its interfaces" lacks_link n1 'ppnv?lan'

    at_host n2 ip link set owners down
    camera_is_disconnected n2 'owners is down'
    at_host n2 ip link set owners up
    camera_is_connected
    [ "$(at_host n2 ip -o link show owners)" = "$before" ] || fail "the owner's interface has changed"
}

can_fail_over() { on n1 ppn what-if n2 --json | jq -e '.vms[0].code == "takeover"'; }
survive_failover() {
    say "a failover"
    await "camera has a replica" can_fail_over
    lab off n2
    at_host n2 ip link set eth0 down
    asked=n1
    await "n2 is missed" node_is_lost n1 n2
    await "n1 takes over" on n1 ppn takeover n2 --yes
    await "n1 has camera" vm_is n1 camera running n1
    camera_is_connected
}

make_office
start_without_module
serve_vlans
start_camera
machine_ignores_vlan
own_tags_are_dropped
guests_meet_only_on_one_vlan
own_tags_pass_with_vlan_all
firewall_rules_apply
survive_restart_and_downgrade
survive_changes_of_machine
survive_move
survive_failover
say "done"
