# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests of people, after lab.sh. A device is one more machine of the lab, and commands go to n1.
# shellcheck source=tests/lib/clone.sh
. "$(dirname "${BASH_SOURCE[0]}")/clone.sh"

at() { ip netns exec "ppn-$LAB-$1" "${@:2}"; } # MACHINE COMMAND...
setting_of() { sed -n "s/^$2 = //p" "$lab_folder/$1.conf" | tr -s ', ' '\n'; } # MACHINE KEY

# Makes the machine a device, as wg-quick would. Sets $page to the address of the web UI and of DNS.
becomes_device() { # MACHINE NAME OPTION...
    must_succeed on n1 ppn device add "${@:2}" --file "$lab_folder/$1.conf"
    connects "$1"
}
loads_settings() { # MACHINE
    grep -v '^Address\|^DNS\|^MTU' "$lab_folder/$1.conf" | on "$1" wg setconf "dev$$$1" /dev/stdin || fail "wg setconf"
}
connects() { # MACHINE: with the settings in $lab_folder/MACHINE.conf
    local item mtu
    [ -e "/run/netns/ppn-$LAB-$1" ] || lab plug "$1" >/dev/null
    on "$1" wireguard-go "dev$$$1" >/dev/null 2>&1 || fail "no tunnel on $1"
    loads_settings "$1"
    mtu=$(setting_of "$1" MTU)
    at "$1" ip link set "dev$$$1" mtu "${mtu:-1420}" up
    for item in $(setting_of "$1" Address); do at "$1" ip address add "$item" dev "dev$$$1"; done
    for item in $(setting_of "$1" AllowedIPs); do at "$1" ip route replace "$item" dev "dev$$$1"; done
    page=$(setting_of "$1" DNS | head -n 1)
}

addresses_of() { field_of "$1" ipv4 && field_of "$1" ipv6; } # VM
answering() { # MACHINE ADDRESS...: prints those that answer
    local address
    for address in "${@:2}"; do { at "$1" ping -c 2 -i 0.3 -W 1 "$address" >/dev/null 2>&1 && echo "$address"; } & done | sort
}
# Of the addresses in $all, exactly these answer.
# shellcheck disable=SC2154 # the test sets all
reaches() { [ "$(answering "$1" "${all[@]}")" = "$(printf '%s\n' "${@:2}" | sort)" ]; } # MACHINE ADDRESS...
must_reach() { within 120 reaches "$@" || fail "$1 reaches \"$(answering "$1" "${all[@]}" | xargs)\", not \"${*:2}\""; }

# Sets $token. Like a user, it opens http://pool.ppn, and changes to HTTPS if it is told to.
signs_in() { # MACHINE
    local answer
    scheme_of[$1]=http
    answer=$(asks "$1" web/session -m 2 --json '{}' -w ' %{http_code}') || return
    if [ "${answer##* }" = 426 ]; then
        scheme_of[$1]=https
        answer=$(asks "$1" web/session -m 2 --json '{}' -w ' %{http_code}') || return
    fi
    token=$(jq -er .token <<<"${answer% *}")
}
declare -gA scheme_of=()
# It accepts any certificate. web/https verifies them.
asks() { # MACHINE PATH OPTION...
    local scheme=${scheme_of[$1]:-https}
    at "$1" curl -sk --noproxy '*' -m 60 -H 'Host: pool.ppn' -H "Origin: $scheme://pool.ppn" \
        -H "Authorization: Bearer ${token-}" "$scheme://$page/$2" "${@:3}"
}
is_shown() { signs_in "$1" && asks "$1" v1/me | jq -e "$2"; } # MACHINE JQ-CONDITION
