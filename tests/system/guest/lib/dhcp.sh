# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root and LAB are those of lab.sh
# For tests of a guest without cloud-init, after lab.sh. The VM is box, on n2.

lab_dir=/run/ppn-lab/$LAB
field() { on n1 ppn show "$1" --json | jq -r ".vms[0].$2"; } # VM FIELD
page_is() { [ "$(on "${3:-n1}" curl -s --noproxy '*' --max-time 5 "$2")" = "$1" ]; } # TEXT URL [NODE]
shown_running() { on n1 ppn ps | grep -E '^box .*running'; }
logged() { on n2 ppn logs box | tr -d '\r' | grep -x "$1"; } # LINE
marked() { vms "${2:-n2}" | jq -e --argjson is "$1" '.vms[] | select(.name == "box") | .ready and .no_cloud_init == $is'; } # BOOLEAN [NODE]
addresses() { on n1 getent ahosts "$1" | awk '{print $1}' | sort -u | xargs; }
only_ipv4() { [ "$(addresses box.ppn)" = "$(field box ipv4)" ]; }

# Binds the DHCP port of n2 for itself alone, as Pi-hole may, and keeps it while the command runs.
with_port_67_taken() {
    on n2 python3 -c 'import socket, subprocess, sys
port = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
port.bind(("", 67))
sys.exit(subprocess.call(sys.argv[1:]))' "$@"
}

# Makes the lab, and box beside another DHCP server and behind a firewall that drops DHCP.
up_with_box() {
    up 2 --ip n2=dual
    export XDG_RUNTIME_DIR=$lab_dir
    image_built "$PPN_IMAGES/appliance.qcow2" image-tiny --no-seed
    on n1 ppn image add "$PPN_IMAGES/appliance.qcow2" --name appliance || fail "image add"
    echo "nameserver $(on n1 ppn nodes --json | jq -r '.nodes[] | select(.name == "n1") | .address')" >"$lab_dir/nodes/n1/resolv.conf"
    within 60 on n2 ppn explain appliance --memory 192M --allow-emulation --node n2 || fail "n2 does not see the image"
    on n2 nft 'add table inet owner; add chain inet owner in { type filter hook input priority 0; }; add rule inet owner in udp dport 67 drop'
    with_port_67_taken deadline 300 ppn run appliance --memory 192M --allow-emulation --name box --node n2 --wait-ready
    case $? in 0) ;; 124) fail "box is not ready: $(on n2 ppn logs box | tail)" ;; *) fail "run box" ;; esac
    within 30 shown_running || fail "n1 shows: $(on n1 ppn ps)"
}
