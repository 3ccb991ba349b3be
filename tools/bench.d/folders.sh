#!/usr/bin/env bash
# SPDX-License-Identifier: ISC
# tools/bench folders: the recipe files in namespaces, beside a share with Samba's defaults on the ext4 below its volume.
# shellcheck source=tests/lib/files-guest.sh
. "$(dirname "$0")/../../tests/lib/files-guest.sh"
programs=$(tar -C "$root/tools/bench.d" -c common.py folders{,_import,_log,_rollback}.py | base64) # $root may lie below one of the mounts
guest_prepare 16G
base64 -d <<<"$programs" | tar -x
install -d -m 777 /srv/plain
printf '%s\n' '[plain]' 'path = /srv/plain' 'read only = no' 'vfs objects =' >/etc/samba/local.conf
guest_start
python3 folders.py --login "$owner" "$@"
