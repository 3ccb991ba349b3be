# SPDX-License-Identifier: ISC
"""Replaces the key file of a restic repository by one with the same password and the cheapest scrypt. restic tunes
scrypt to half a second of CPU for each of its runs, which is most of what a small backup costs.

    RESTIC_PASSWORD=... python3 quick_key.py FOLDER
"""
import base64
import hashlib
import json
import os
import pathlib
import subprocess
import sys


def aes(data, *options):
    return subprocess.run(["openssl", "enc", *options], input=data, stdout=subprocess.PIPE, check=True).stdout


def poly1305(data, r, s):
    r = int.from_bytes(r, "little") & 0x0FFFFFFC0FFFFFFC0FFFFFFC0FFFFFFF
    total = 0
    for at in range(0, len(data), 16):
        total = (total + int.from_bytes(data[at:at + 16] + b"\1", "little")) * r % (2**130 - 5)
    return ((total + int.from_bytes(s, "little")) % 2**128).to_bytes(16, "little")


folder = pathlib.Path(sys.argv[1])
master = subprocess.check_output(["restic", "-q", "--no-cache", "--no-lock", "-r", sys.argv[1], "cat", "masterkey"],
                                 close_fds=False)  # PPN names the folder by a descriptor
salt, nonce = os.urandom(64), os.urandom(16)
key = hashlib.scrypt(os.environb[b"RESTIC_PASSWORD"], salt=salt, n=2, r=1, p=1, dklen=64)
sealed = aes(master, "-aes-256-ctr", "-K", key[:32].hex(), "-iv", nonce.hex())
mac = poly1305(sealed, key[48:], aes(nonce, "-aes-128-ecb", "-nopad", "-K", key[32:48].hex()))
(old,) = (folder / "keys").iterdir()
text = json.dumps(json.loads(old.read_text()) | {
    "N": 2, "r": 1, "p": 1,
    "salt": base64.b64encode(salt).decode(), "data": base64.b64encode(nonce + sealed + mac).decode()}).encode()
new = old.with_name(hashlib.sha256(text).hexdigest())
new.write_bytes(text)
os.chown(new, old.stat().st_uid, old.stat().st_gid)
new.chmod(old.stat().st_mode)
old.unlink()
