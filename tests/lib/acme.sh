# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2034 # the test sets $work, and reads $acme_root
# An ACME authority in place of Let's Encrypt. It checks the challenges, and signs with the root in $acme_root.

# It answers at /acme/local/directory, and at /directory as Let's Encrypt does.
acme_start() { # 'HOST:PORT...' COMMAND...: the command runs its arguments on the authority's machine
    cat >"$work/authority" <<CADDYFILE
{
	admin off
	auto_https disable_redirects
	http_port 8081
	skip_install_trust
	default_sni ${1%%:*}
	storage file_system $work/store
}
$1 {
	tls internal
	rewrite /directory /acme/local/directory
	acme_server
}
CADDYFILE
    acme_root=$work/store/pki/authorities/local/root.crt
    "${@:2}" env XDG_DATA_HOME="$work" XDG_CONFIG_HOME="$work" caddy run --config "$work/authority" --adapter caddyfile \
        >"$work/authority.log" 2>&1 &
}
