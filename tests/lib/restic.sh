# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For tests that make backups, after lab.sh and before the lab is up. The nodes run the real restic, but a repository that
# they make in a folder gets a key that is cheap to open. Those on SFTP and S3 keep restic's own.
# shellcheck disable=SC2154 # lab.sh sets root
command -v restic >/dev/null || { echo "skipped: needs restic"; exit 77; }
if [ -z "${restic_folder-}" ]; then
    restic_folder=$(mktemp -d) # the user nobody may not be able to enter the clone
    install -m 644 "$root/tests/lib/quick_key.py" "$restic_folder"
    cat >"$restic_folder/new" <<END
#!/bin/sh
case "\$RESTIC_REPOSITORY \$* " in
/*" init "*) $(command -v restic) "\$@" && exec /usr/bin/python3 $restic_folder/quick_key.py "\$RESTIC_REPOSITORY" ;;
*) exec $(command -v restic) "\$@" ;;
esac
END
    mv "$restic_folder/new" "$restic_folder/restic"
    chmod 755 "$restic_folder" "$restic_folder/restic"
    PATH=$restic_folder:$PATH
fi
