# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2034 # the tests use these variables
# The guest of the recipe files, with this machine's Samba and without a VM. A test sources this first, and then runs in
# namespaces of its own, in /run. Its users, mounts and processes end with it.
#
#     guest_prepare 1G                        # the program "files", and an empty /srv of that size
#     guest_start                             # its setup, and smbd
#     people a1 anna b2 ben
#     PPN_TEAMS='t1 a1 b2' people a1 anna b2 ben
#     act folder-add '{"name": "payroll", "rights": {"a1": "write"}}'
#     smb "$(login_of a1)" payroll 'put offer'
[ "$(id -u)" = 0 ] || { echo "skipped: needs root for namespaces"; exit 77; }
[ $$ = 1 ] || exec unshare --mount --net --uts --pid --fork --kill-child --mount-proc "$0" "$@"
set -uo pipefail
trap 'exit 1' INT TERM HUP # process 1 receives only the signals that it handles
root=$(cd "${BASH_SOURCE[0]%/*}/../.." && pwd)
# shellcheck source=tests/lib/wait.sh
. "$root/tests/lib/wait.sh"
# shellcheck source=tests/lib/accounts.sh
. "$root/tests/lib/accounts.sh"
say() { printf -- '-- %s (%ds)\n' "$*" "$SECONDS"; }
fail() { echo "FAILED: $*" && exit 1; }
export PATH=/usr/local/sbin:/usr/sbin:/usr/bin LC_ALL=C.UTF-8 PPN_LOGINS=/var/lib/ppn-app/logins PASSWORD='the owner "1"'
unset PYTHONDONTWRITEBYTECODE # Otherwise every command would compile the whole program again.
owner="owner%$PASSWORD" data=/srv/folders/data
for program in smbd smbclient mkfs.btrfs; do command -v $program >/dev/null || { echo "skipped: needs $program"; exit 77; }; done
grep -qw btrfs /proc/filesystems || modprobe btrfs
[ -e /dev/loop-control ] && grep -qw btrfs /proc/filesystems || { echo "skipped: needs btrfs and loop devices"; exit 77; }

# /srv is ext4 as in a VM, in a sparse file without a name.
guest_prepare() { # [SIZE]
    local recipe folder disk
    recipe=$(tar -C "$root" -c recipes/files recipes/files.yaml src/services/app/ppn-app.sh | base64) # $root may lie below a mount
    disk=$(mktemp) && truncate -s "${1:-4G}" "$disk" && mkfs.ext4 -q -m 0 -E lazy_journal_init "$disk" &&
        mount -o loop,nobarrier,noinit_itable "$disk" /srv
    rm -f "$disk"
    mountpoint -q /srv || fail "no disk"
    for folder in /run /var /usr/local; do mount -t tmpfs -o mode=755 tmpfs $folder || fail "no tmpfs"; done
    mkdir -p /run/{upper,overlay,samba} /var/{lib/samba/private,lib/ppn-app,cache/samba,log/samba,tmp} /usr/local/{sbin,lib}
    mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/overlay overlay /etc || { echo "skipped: no overlay"; exit 77; }
    ip link set lo up && hostname files && cd /run && base64 -d <<<"$recipe" | tar -x || fail "no recipe"
    echo '127.0.0.1 localhost files' >/etc/hosts
    remove_people_from /etc || fail "the host's accounts cannot be hidden"
    : >/etc/fstab
    : >/etc/samba/local.conf
    install recipes/files/files /usr/local/sbin && install src/services/app/ppn-app.sh /usr/local/sbin/ppn-app &&
        cp recipes/files/smb.conf /etc/samba && mv recipes/files /usr/local/lib/shared-folders || fail "the recipe cannot be installed"
}

guest_check() { sh -ec "$(sed -n 's/^check: //p' /run/recipes/files.yaml)"; }

guest_start() {
    files setup || fail "files setup"
    smbd --daemon </dev/null
    within 30 guest_check || fail "the recipe's check: $(guest_check 2>&1)"
}

people() { { [ $# = 0 ] || printf '%s\t%s\n' "$@"; } | files people || fail "files people"; } # [ID NAME]...
login_of() { awk -F '\t' -v id="$1" '$1 == id { print $2 "%" $3 }' $PPN_LOGINS; }             # ID
smb() { smbclient -t 120 "//127.0.0.1/$2" -U "$1" -c "$3" 2>&1; }                             # USER%PASSWORD SHARE COMMAND

# Both leave the action's JSON in $answer.
try_action() { # NAME [FIELDS [PERSON]]
    answer=$(PPN_ACTION=$1 PPN_PERSON=${3-} files action <<<"${2-}") && [[ $answer != '{"error"'* ]]
}
act() { try_action "$@" || fail "$*: $answer"; }
