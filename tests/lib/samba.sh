# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# A NAS. It needs $work, and `serve PORT COMMAND...`, which starts a server.
# shellcheck disable=SC2154 # the caller sets work

# The shares "backup", which is FOLDER, and "archive", which is the same but read-only. The user is anna.
# An unknown user is a guest, who may use only the share "public", which is FOLDER too.
start_smbd() { # FOLDER PASSWORD [GLOBAL SETTING...]
    local own=$work/samba key
    mkdir -p "$own"
    install -d -o 1234 "$1"
    { system_accounts && echo "anna:*:1234:1234::/:/bin/false"; } >"$own/passwd"
    {
        printf '%s\n' '[global]' 'smb ports = 445' 'disable netbios = yes' 'load printers = no' 'map to guest = Bad User' "log file = $own/log"
        for key in 'private dir' {lock,state,cache,pid}' directory'; do echo "$key = $own"; done
        printf '%s\n' "ncalrpc dir = $own/rpc" "${@:3}" '[backup]' "path = $1" 'read only = no' '[archive]' "path = $1"
        printf '%s\n' '[public]' "path = $1" 'read only = no' 'guest ok = yes' 'force user = anna'
    } >"$own/smb.conf"
    # shellcheck disable=SC2016 # for the inner shell
    serve 445 unshare -m sh -c 'mount --bind "$1/passwd" /etc/passwd &&
        printf "%s\n" "$2" "$2" | smbpasswd -c "$1/smb.conf" -s -a anna && exec smbd -F -s "$1/smb.conf"' - "$own" "$2"
}
