# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # counter.sh sets work and lab_folder
# For the tests of `ppn encrypt`, after counter.sh and clone.sh. The VMs are on n1.

known=a-text-that-must-vanish
has_no_known_text() { ! grep -rqa -D skip "$known" "$@"; } # FOLDER...
is_encrypted() { jq -e '.encrypted' "$1/record.json" >/dev/null; } # FOLDER
task_ends() { lab logs n1 | sed -n 's/.*event=task-end kind=encrypt .*state=\([a-z]*\) .*/\1/p'; }

# For a daemon that may stop at its next step before it answers. Call start_is_over after the kill.
start_behind() {
    lab start n1 >/dev/null 2>&1 &
    starter=$!
}
start_is_over() { [ -z "${starter-}" ] || wait "$starter" || :; }

# The LUKS passphrase, derived from the key that n1 has in memory (docs/internals/encryption.md).
passphrase() { # FOLDER
    python3 -c 'import hashlib, sys
table, name = open(sys.argv[1], "rb").read(), bytes.fromhex(sys.argv[2])
key = table[table.index(name) + len(name):][:32]
print(hashlib.blake2b(key=key, digest_size=32, salt=(2).to_bytes(16, "little"), person=b"ppn-disk").hexdigest(), end="")' \
        "$lab_folder/runtime/n1/keys" "$(jq -r .key_id "$1/record.json")"
}
# Writes what the guest sees to a raw file, without PPN's code. The guest must not write meanwhile.
guest_disk() { # FOLDER OUTPUT [SNAPSHOT-ID]
    local copy=$work/volume
    if ! is_encrypted "$1"; then
        qemu-img convert -U ${3:+-l "snapshot.id=$3"} -O raw "$1/disk.qcow2" "$2"
        return
    fi
    qemu-img convert -U ${3:+-l "snapshot.id=$3"} -O raw "$1/disk.qcow2" "$copy" &&
        qemu-img convert --object "secret,id=k,file=/dev/stdin" -O raw \
            --image-opts "driver=qcow2,file.driver=luks,file.key-secret=k,file.file.filename=$copy" "$2" < <(passphrase "$1")
}
