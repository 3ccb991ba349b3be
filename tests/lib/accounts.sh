# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# No test may see the accounts of the host's people, because one of them may have a name that the test uses. System accounts
# stay, because the host's packages need them.

system_accounts() { awk -F : '$3 < 1000 || $3 == 65534' /etc/passwd; }

# This also removes the system account "files", which the shared folders recipe creates.
remove_people_from() { # OVERLAY-OF-/etc
    local pair names
    [ "$(stat -fc %T "$1")" = overlayfs ] && mountpoint -q "$1" || return 1
    [[ ! $1 -ef /etc || $$ = 1 ]] || return 1 # outside its own namespaces, this is the real /etc

    for pair in passwd:shadow group:gshadow; do
        names=$(awk -F : '($3 >= 1000 && $3 != 65534) || $1 == "files" {printf "|%s", $1}' "$1/${pair%:*}")
        sed -i -E "/^($names):/d" "$1/${pair%:*}" "$1/${pair#*:}" || return
    done
    sed -i 's/[^:]*$//' "$1"/{group,gshadow} && rm -f "$1"/sudoers.d/*
}
