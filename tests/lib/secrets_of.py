# SPDX-License-Identifier: ISC
"""secrets_of.py RECORD KEYS: the keys of a VM, as needles for search_disks.py. KEYS is in the runtime folder."""

import hashlib
import json
import pathlib
import sys

record = json.loads(pathlib.Path(sys.argv[1]).read_text())
key_id = bytes.fromhex(record["key_id"])
table = pathlib.Path(sys.argv[2]).read_bytes()
at = table.index(key_id) + len(key_id)
key = table[at:at + 32]
print("key-vm", key.hex())
for number, use in enumerate(["luks", "tpm", "seed", "login"], 2):
    derived = hashlib.blake2b(key=key, digest_size=32, salt=number.to_bytes(16, "little"), person=b"ppn-disk")
    print(f"key-{use}", derived.hexdigest())
