# SPDX-License-Identifier: ISC
# shellcheck shell=sh disable=SC2154 # ppn-node sets gateway in a line before this one
# Run as root in a VM, this installs ppn-certificate, which keeps a key and a certificate for the VM's name in
# /etc/ssl/ppn. Only the public half of the key leaves the VM.
set -eu
[ "$(id -u)" = 0 ] || { echo "Run this as root." >&2; exit 1; }
command -v openssl >/dev/null || { echo "Install the package openssl, and run this again." >&2; exit 1; }
umask 022
program=/usr/local/sbin/ppn-certificate
mkdir -p /etc/ssl/ppn /usr/local/sbin

printf '#!/bin/sh\nurl=http://%s/certificate\n' "$gateway" >$program
cat >>$program <<'END'
# Asks the VM's machine for a certificate, with a new key. It replaces the old pair once a day, and when the VM's name or
# the pool's root has changed. The dates are the machine's, so this guest's clock does not matter.
set -eu
cd /etc/ssl/ppn
new=$(mktemp -d new.XXXXXX)
trap 'rm -rf "$new"' EXIT
# Copying the old key first gives the new one the same owner and mode.
cp -p key.pem "$new/" 2>/dev/null || (umask 077 && : >"$new/key.pem")
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 >"$new/key.pem"
openssl pkey -in "$new/key.pem" -pubout >"$new/public.pem"
umask 022
if command -v curl >/dev/null; then
    curl -sS -m 90 --noproxy '*' --data-binary "@$new/public.pem" "$url"
else
    http_proxy='' timeout 90 wget -qO- --post-data "$(cat "$new/public.pem")" "$url"
fi >"$new/cert.pem"
openssl x509 -in "$new/cert.pem" -noout 2>/dev/null || { cat "$new/cert.pem" >&2; exit 1; }

about() { openssl x509 -in "$1" -noout -subject -issuer -startdate | sed 's/ ..:..:.. / /'; }
# A power cut between the two renames leaves a key and a certificate that do not match.
is_pair() { [ "$(openssl x509 -in cert.pem -noout -pubkey)" = "$(openssl pkey -in key.pem -pubout)" ]; }
if [ -s cert.pem ] && [ "$(about cert.pem)" = "$(about "$new/cert.pem")" ] && is_pair; then exit 0; fi
mv "$new/key.pem" "$new/cert.pem" .
[ ! -x reload ] || ./reload
END

[ -e /etc/ssl/ppn/reload ] || cat >/etc/ssl/ppn/reload <<'END'
#!/bin/sh
# This runs after each renewal. Add the programs that must read the new certificate.
for service in nginx apache2 httpd caddy; do
    if [ -d /run/systemd/system ]; then
        systemctl --no-block try-reload-or-restart $service
    else
        rc-service --ifstarted $service reload
    fi >/dev/null 2>&1
done
exit 0
END
chmod +x $program /etc/ssl/ppn/reload
$program

if [ -d /run/systemd/system ]; then
    printf '%s\n' '[Unit]' 'Description=Renew the certificate of this VM' \
        '[Service]' Type=oneshot "ExecStart=$program" Restart=on-failure RestartSec=60 >/etc/systemd/system/ppn-certificate.service
    printf '%s\n' '[Timer]' OnBootSec=10 OnCalendar=hourly '[Install]' WantedBy=timers.target >/etc/systemd/system/ppn-certificate.timer
    systemctl daemon-reload
    systemctl --quiet enable --now ppn-certificate.timer
elif [ -d /etc/periodic/hourly ]; then
    ln -sf $program /etc/periodic/hourly/
    rc-update add crond && rc-service crond start
else
    echo "This VM has neither systemd nor Alpine's cron. Run $program every hour." >&2
fi
echo "The certificate is /etc/ssl/ppn/cert.pem, and its key /etc/ssl/ppn/key.pem."
