# SPDX-License-Identifier: ISC
"""Works out what a rollback would change."""

import fcntl
import os
import stat
import struct
import time
from pathlib import Path
from typing import BinaryIO

from .. import common
from ..common import DATA, Json
from .browse import SEARCH_S, Listing
from .items import Item

CHANGES = ("reverted", "restored", "removed")
LISTED_MAX = 300  # of each kind of change
CHUNK_BYTES = 1 << 18

FS_IOC_FIEMAP = 0xC020660B
FIEMAP = struct.Struct("=QQIII4x")  # start, length, flags, extents found, extents wanted
EXTENT = struct.Struct("=QQQ16xI12x")  # offset in the file, offset on the disk, length, flags
EXTENTS_MAX = 256
FIEMAP_FLAG_SYNC, EXTENT_LAST, EXTENT_SHARED = 0x1, 0x1, 0x2000


def extents(file: BinaryIO) -> list[tuple[int, ...]]:
    """Return where a file's data is stored, or nothing if that does not identify its content."""
    arguments = bytearray(FIEMAP.pack(0, 2**63, FIEMAP_FLAG_SYNC, 0, EXTENTS_MAX) + bytes(EXTENTS_MAX * EXTENT.size))
    fcntl.ioctl(file, FS_IOC_FIEMAP, arguments)
    count = FIEMAP.unpack_from(arguments)[3]
    found = list(EXTENT.iter_unpack(arguments[FIEMAP.size:FIEMAP.size + count * EXTENT.size]))
    return found if count < EXTENTS_MAX and all(flags & ~EXTENT_LAST == EXTENT_SHARED for *_, flags in found) else []


def lstat(path: str) -> os.stat_result | None:
    """Return a file's attributes, if it exists."""
    try:
        return os.lstat(path) if path else None
    except (FileNotFoundError, NotADirectoryError):
        return None


class Comparison:
    """The differences between an earlier tree and the live one, as far as they can be found in SEARCH_S."""

    def __init__(self) -> None:
        self.changes = {change: Listing(LISTED_MAX) for change in CHANGES}
        self.unchanged = 0
        self.incomplete = False
        self.deadline = time.monotonic() + SEARCH_S

    def same_content(self, earlier: str, live: str) -> bool:
        """Compare two files of equal size. They are read only if they do not share their blocks."""
        try:
            with open(earlier, "rb") as old, open(live, "rb") as new:
                if (shared := extents(old)) and shared == extents(new):
                    return True
                while chunk := old.read(CHUNK_BYTES):
                    if chunk != new.read(CHUNK_BYTES):
                        return False
                    if time.monotonic() > self.deadline:
                        self.incomplete = True
                        break
        except OSError:  # A damaged file counts as changed.
            return False
        return True

    def same_file(self, earlier: str, old: os.stat_result, live: str, new: os.stat_result) -> bool:
        """Compare two files. Ransomware can preserve a file's size and modification time, but not its ctime."""
        if old.st_size != new.st_size or stat.S_IFMT(old.st_mode) != stat.S_IFMT(new.st_mode):
            return False
        untouched = (old.st_ino, old.st_ctime_ns) == (new.st_ino, new.st_ctime_ns)
        return untouched or not stat.S_ISREG(old.st_mode) or self.same_content(earlier, live)

    def visit(self, earlier: str, live: str, shown: str) -> list[tuple[str, str, str]]:
        """Compare one name, and return the names below it. An empty path means that this side does not have it."""
        old, new = lstat(earlier), lstat(live)
        old_file, new_file = (about if about and not stat.S_ISDIR(about.st_mode) else None for about in (old, new))
        if old_file and new_file and self.same_file(earlier, old_file, live, new_file):
            self.unchanged += 1
        elif old_file or new_file:
            change = "removed" if not old_file else "reverted" if new_file else "restored"
            self.changes[change].add(earlier if old_file else live, path=shown, change=change)

        old_names = set(os.listdir(earlier) if old and not old_file else ())
        new_names = set(os.listdir(live) if new and not new_file else ())
        return [(f"{earlier}/{name}" if name in old_names else "", f"{live}/{name}" if name in new_names else "",
                 f"{shown}/{name}" if shown else name)
                for name in sorted(old_names | new_names, reverse=True) if shown or name != common.RECYCLE_BIN]

    def run(self, earlier: Path, live: Path, shown: str) -> None:
        """Compare two trees."""
        waiting = [(str(earlier), str(live), shown)]
        while waiting and time.monotonic() < self.deadline:
            try:
                waiting += self.visit(*waiting.pop())
            except OSError:
                self.incomplete = True
        self.incomplete |= bool(waiting)


def compare(item: Item, root: Path) -> Json:
    """Describe what would happen if the item were replaced with its counterpart under `root`."""
    found = Comparison()
    found.run(item.under(root), item.under(DATA), "/".join(item.parts))

    counts = {change: len(listing.files) + listing.omitted for change, listing in found.changes.items()}
    message = ("Files to revert: {reverted:,}. Missing files to restore: {restored:,}. "
               "Newer files to remove: {removed:,}.").format(**counts) + f" Unchanged: {found.unchanged:,}."
    if found.incomplete:
        message += " Not every file could be compared in time, so more files may change."
    return {**counts, "unchanged": found.unchanged, "incomplete": found.incomplete, "message": message,
            "files": [file for listing in found.changes.values() for file in listing.files],
            "omitted": sum(listing.omitted for listing in found.changes.values())}
