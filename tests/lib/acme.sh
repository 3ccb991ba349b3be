# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # the test sets $work
# Pebble, the test server of Let's Encrypt. It checks the challenges on ports 80 and 443, and issues certificates.

acme_make_certificate() { # HOST...
    local host names=()
    for host; do
        if [[ $host =~ ^[0-9.]+$ ]]; then names+=("IP:$host"); else names+=("DNS:$host"); fi
    done
    must_succeed openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=authority \
        -addext "subjectAltName=$(IFS=, && echo "${names[*]}")" -out "$work/authority.pem" -keyout "$work/authority.pem.key"
}

# Clients look for the directory at /directory, as at Let's Encrypt. Pebble has it at /dir, so HAProxy rewrites that path.
acme_write_configs() { # PORT
    jq -n --arg file "$work/authority.pem" --argjson lifetime "${acme_lifetime:-0}" '{pebble: {listenAddress: "127.0.0.1:14000", managementListenAddress: "127.0.0.1:15000",
        certificate: $file, privateKey: ($file + ".key"), httpPort: 80, tlsPort: 443, certificateValidityPeriod: $lifetime}}' \
        >"$work/pebble.json"
    cat >"$work/authority.cfg" <<END
listen authority
    mode http
    maxconn 100
    timeout connect 5m
    timeout client 5m
    timeout server 5m
    bind :$1 ssl crt $work/authority.pem
    http-request set-path /dir if { path /directory }
    server pebble 127.0.0.1:14000 ssl verify none
END
}

acme_fetch() { "${@:2}" curl -fsSk --noproxy '*' -m 10 "https://127.0.0.1:$1"; } # PORT/PATH COMMAND...

# Returns once the authority answers at https://HOST:PORT/directory. The file $acme_root then holds the certificate of
# that HTTPS server, and the root of the certificates that it issues. They last $acme_lifetime seconds, if that is set.
acme_start() { # 'HOST...' PORT COMMAND...: the command runs its arguments on the authority's machine
    local hosts
    read -ra hosts <<<"$1"
    acme_make_certificate "${hosts[@]}"
    acme_write_configs "$2"

    # By default, Pebble delays validations and rejects valid nonces at random.
    "${@:3}" env PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config "$work/pebble.json" >>"$work/authority.log" 2>&1 &
    "${@:3}" haproxy -db -f "$work/authority.cfg" >>"$work/authority.log" 2>&1 &
    within 60 acme_fetch "$2/directory" "${@:3}" && within 60 acme_fetch 15000/roots/0 "${@:3}" ||
        fail "no authority: $(cat "$work/authority.log")"

    acme_root=$work/authority-roots.crt
    { cat "$work/authority.pem" && acme_fetch 15000/roots/0 "${@:3}"; } >"$acme_root" || fail "Pebble has no root"
}
