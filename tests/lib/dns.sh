# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets the variables
# DNS servers for the tests of domains, after lab.sh.
declare -A dns_pids=()

# Starts the server at this address of the lab's machine, or replaces it.
dns_serve() { # MACHINE ADDRESS OPTION-OF-DNSMASQ...
    [ -z "${dns_pids[$2]-}" ] || { end_jobs "${dns_pids[$2]}" && wait "${dns_pids[$2]}"; }
    ip netns exec "ppn-$LAB-$1" dnsmasq --keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --user=root \
        --log-facility=/dev/null --bind-interfaces "--listen-address=$2" "${@:3}" &
    dns_pids[$2]=$!
    within 30 dns_listens "$1" "$2" || fail "no DNS server at $2"
}
dns_listens() { ip netns exec "ppn-$LAB-$1" ss -Hlun src "$2:53" | contains .; }

dns_use() { # ADDRESS MACHINE...
    local machine
    for machine in "${@:2}"; do echo "nameserver $1" >"/run/ppn-lab/$LAB/nodes/$machine/resolv.conf"; done
}

# The node's problems with domains have exactly these codes. Listing the ports makes it look the records up again.
domain_problems_are() { # NODE CODE...
    on "$1" ppn publish >/dev/null &&
        [ "$(on "$1" ppn status --json | jq -r '.problems[].code | select(startswith("domain-"))' | sort | xargs)" = "${*:2}" ]
}
domain_field() { on "$1" ppn publish --json | jq -r "[.ports[] | select(.domain != \"\") | $2] | join(\" \")"; } # NODE JQ-PATH
