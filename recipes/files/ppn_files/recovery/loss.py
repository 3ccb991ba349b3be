# SPDX-License-Identifier: ISC
"""Tells a large file that was destroyed from one that was only edited or moved.

Databases and mailboxes are large and change every day, but they keep the signature that their format starts with.
Encryption replaces it.
"""

import os
from pathlib import Path

from .. import subvolume
from ..common import DATA, RECYCLE_BIN

LARGE_BYTES = 10 << 20
SIGNATURE_BYTES = 4  # in an Outlook mailbox, a checksum follows


def signature(path: Path) -> bytes:
    """Return the first bytes of a file, or none if it cannot be read."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read(SIGNATURE_BYTES)
    except OSError:
        return b""


def lost_bytes(version: Path, path: str) -> int:
    """Return the size of a file in a version if it is large and has since been destroyed, and otherwise 0."""
    try:
        before = os.lstat(f"{version}/{path}")
    except OSError:
        return 0
    if before.st_size < LARGE_BYTES:
        return 0

    # A move keeps the inode, and saving through a temporary file keeps the path.
    with subvolume.opened(DATA) as descriptor:
        moved = subvolume.path_of_inode(descriptor, subvolume.info(DATA).tree, before.st_ino)
    successors = [signature(DATA / each) for each in {path, moved} if each and RECYCLE_BIN not in each.split("/")]
    return 0 if signature(version / path) in successors else before.st_size
