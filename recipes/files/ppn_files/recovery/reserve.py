# SPDX-License-Identifier: ISC
"""Keeps metadata space in reserve, so that a rollback or purge works on a full volume.

btrfs has no setting for this, so the reserve is a set of files that consist only of extended attributes. Deleting them
frees space inside the metadata block groups, where file data cannot take it.
"""

import contextlib
import errno
import os
import re
import shutil

from .. import common, volume
from ..common import VOLUME, Refused
from ..volume import GIB, MIB
from . import jobs

RESERVE = VOLUME / "reserve"
FILE_BYTES = 4 * MIB
NODE_BYTES = 16384
ATTRIBUTE = bytes(16000)  # fills one node
SIZE_MIN = 24 * MIB  # btrfs sets several MiB aside for a single rename
SIZE_MAX = 2 * GIB
CHECKSUM_RATIO = 1024


def block_groups() -> dict[str, tuple[int, int]]:
    """Return the total and the used bytes of Data, Metadata and GlobalReserve."""
    found: dict[str, tuple[int, int]] = {}
    listing = common.run("btrfs", "filesystem", "df", "--raw", VOLUME)
    for kind, total, used in re.findall(r"(\w+), \w+: total=(\d+), used=(\d+)", listing):
        before = found.get(kind, (0, 0))
        found[kind] = before[0] + int(total), before[1] + int(used)
    return found


def _add(number: int) -> None:
    RESERVE.mkdir(mode=0o700, exist_ok=True)
    with open(RESERVE / "new", "wb") as file:
        for node in range(FILE_BYTES // NODE_BYTES):
            os.setxattr(file.fileno(), f"user.{node}", ATTRIBUTE)
    (RESERVE / "new").rename(RESERVE / f"{number}-{os.urandom(4).hex()}")


def _resize() -> None:
    files, groups = list(RESERVE.glob("*-*")), block_groups()
    (total, used), (free, size) = groups["Metadata"], volume.space(VOLUME)

    # A copy of any folder needs less metadata than all folders have now. Their checksums are not copied.
    needed = max(used - len(files) * FILE_BYTES - groups["Data"][1] // CHECKSUM_RATIO, 0)
    wanted = min(SIZE_MIN + needed, SIZE_MAX, size // 24) // FILE_BYTES
    for path in files[2 * wanted:]:
        path.unlink()

    # The reserve must not be what fills the volume.
    affordable = max(free // 8, total - used - groups["GlobalReserve"][0] - SIZE_MIN // 2) // FILE_BYTES
    missing = range(len(files), min(wanted, len(files) + affordable))
    for number in missing:
        _add(number)
    if missing:
        volume.sync()


def fill() -> None:
    """Adjust the reserve to the amount of metadata, unless a job may be using it."""
    try:
        with contextlib.suppress(Refused), common.lock(jobs.LOCK, wait=0):
            _resize()
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


def release() -> bool:
    """Free the reserve, and tell whether there was any."""
    if not RESERVE.exists():
        return False
    shutil.rmtree(RESERVE)
    volume.sync()
    return True
