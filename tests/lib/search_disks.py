# SPDX-License-Identifier: ISC
"""search_disks.py NEEDLES FILE...: prints "NAME FILE" for each needle that a file has anywhere, free blocks included.

Each line of NEEDLES is a name and bytes in hex. They are also looked for as hex digits, and in base64."""

import base64
import errno
import os
import sys

CHUNK, OVERLAP = 16 << 20, 4096


def forms(needle):
    yield needle
    yield needle.hex().encode()
    for skipped in range(3):
        whole = needle[skipped:]
        yield base64.b64encode(whole[:len(whole) // 3 * 3])


def chunks(path):
    with open(path, "rb") as file:
        at = 0
        while True:
            try:
                at = os.lseek(file.fileno(), at, os.SEEK_DATA)  # a hole has only zeros
            except OSError as error:
                if error.errno == errno.ENXIO:
                    return
                raise
            yield os.pread(file.fileno(), CHUNK + OVERLAP, at)
            at += CHUNK


with open(sys.argv[1]) as lines:
    needles = {name: list(forms(bytes.fromhex(digits))) for name, digits in map(str.split, lines)}
for path in sys.argv[2:]:
    found = set()
    for chunk in chunks(path):
        found |= {name for name, all_forms in needles.items() if any(form in chunk for form in all_forms)}
    for name in sorted(found):
        print(name, path)
