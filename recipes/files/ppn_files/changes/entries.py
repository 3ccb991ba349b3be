# SPDX-License-Identifier: ISC
"""Turns what Samba does to files into the entries of the change log. Nothing here reads or writes.

    on the volume                                         entry
    a move into the recycle bin                           deleted
    a temporary file gets a real name                     changed if that name existed, and otherwise created
    a file gets a temporary name                          renamed, unless a temporary file replaces it at once
    anything else about a temporary file                  none
    a new directory in the recycle bin                    none
    another write by the same login within REPEAT_S       none, unless a version was saved in between
"""

import fnmatch
import re
from collections.abc import Callable
from typing import NamedTuple

from ..common import RECYCLE_BIN
from ..model import HOMES
from ..recovery.items import printable
from ..samba import TEMPORARY

CREATED, CHANGED, RENAMED, DELETED = CHANGES = "created", "changed", "renamed", "deleted"
SECOND = 10**6  # in stamps
REPEAT_S = 300
WRITTEN_MAX = 5000  # beyond this, a repeated write may get another entry
UNIMPORTANT = re.compile("|".join(map(fnmatch.translate, [*TEMPORARY.split(), ".DS_Store", "Thumbs.db"])))
NEW_DIRECTORY = ".::TMPNAME:"  # Samba 4.22 creates each directory under such a name, and then renames it.
# Each column ends with a tab, so a line that was cut off does not match.
LINE = re.compile(rf"(\d{{16}})\t({'|'.join(CHANGES)})\t([^\t]+)\t(\d{{1,12}})\t(/[^\t]+)\t([^\t]*)\t([^\t]*)\t")


class Entry(NamedTuple):
    """A change. Its paths start with a slash, at the data subvolume."""

    stamp: int  # Unix time in microseconds
    change: str
    login: str  # If several logins share a connection, it has all of them, with commas between.
    version: int  # the last one before the change, or 0
    path: str
    to: str = ""  # the path after a rename
    earlier_path: str = ""  # the file's path in that version, if it differs


def stamp_text(stamp: int) -> bytes:
    """Return the start of a line. It has a fixed width, so that lines sort by time."""
    return b"%016d" % stamp


def to_line(entry: Entry) -> bytes:
    """Return an entry as it is stored."""
    paths = "\t".join([printable(path) if path else "" for path in entry[4:]])
    columns = f"\t{entry.change}\t{printable(entry.login)}\t{entry.version}\t{paths}\t\n"
    return stamp_text(entry.stamp) + columns.encode()


def from_line(line: bytes) -> Entry | None:
    """Read a line without its line feed, unless it is damaged. The paths stay in their printable form."""
    if not (found := LINE.fullmatch(line.decode(errors="replace"))):
        return None
    return Entry(int(found[1]), found[2], found[3], int(found[4]), found[5], found[6], found[7])


def split_path(path: str) -> tuple[str, list[str]]:
    """Return the directory of a path's folder, and the names below it."""
    parts = path.removeprefix("/").split("/")
    depth = 2 if parts[0] == HOMES else 1
    return "/".join(parts[:depth]), parts[depth:]


def is_recycled(path: str) -> bool:
    """Tell whether a path is a recycle bin, or inside one."""
    return RECYCLE_BIN in path and split_path(path)[1][:1] == [RECYCLE_BIN]


def is_temporary(path: str, is_directory: bool) -> bool:
    """Tell whether programs use this name only in passing."""
    name = path.rpartition("/")[2]
    return name.startswith(NEW_DIRECTORY) if is_directory else UNIMPORTANT.match(name) is not None


class Recorder:
    """The entries that are not saved yet."""

    def __init__(self, is_in_version: Callable[[int, str], bool]) -> None:
        self.is_in_version = is_in_version
        self.pending: dict[int, Entry] = {}  # by stamp
        self.set_aside: dict[tuple[str, str], Entry] = {}  # pending renames to a temporary name, by login and path
        self.written: dict[str, dict[str, Entry]] = {}  # the last write, by path and login
        self.stamp = 0

    def add(self, entry: Entry, is_directory: bool = False) -> None:
        """Record what happened on the volume."""
        if is_temporary(entry.path, is_directory):
            if entry.to and not is_temporary(entry.to, is_directory) and not is_recycled(entry.to):
                self._add_saved(entry._replace(path=entry.to, to="", earlier_path=""), is_directory)
        elif entry.change in (RENAMED, DELETED):
            self._add_removal(entry, is_directory)
        elif not (is_directory and is_recycled(entry.path)):
            self._add_write(entry)

    def take(self) -> list[Entry]:
        """Return the pending entries in their order, and forget them."""
        entries = list(self.pending.values())
        self.pending, self.set_aside = {}, {}
        return entries

    def _add_saved(self, entry: Entry, is_directory: bool) -> None:
        if aside := self.set_aside.pop((entry.login, entry.path), None):
            del self.pending[aside.stamp]
            entry = entry._replace(version=aside.version, earlier_path=aside.earlier_path)
        existed = not is_directory and (aside or entry.path in self.written
                                        or self.is_in_version(entry.version, entry.path))
        self._add_write(entry._replace(change=CHANGED if existed else CREATED))

    def _add_removal(self, entry: Entry, is_directory: bool) -> None:
        self.written.pop(entry.path, None)
        self.written.pop(entry.to, None)
        if is_recycled(entry.to) and not is_recycled(entry.path):
            entry = entry._replace(change=DELETED, to="")

        entry = self._append(entry)
        if entry.to and is_temporary(entry.to, is_directory):
            self.set_aside[entry.login, entry.path] = entry

    def _add_write(self, entry: Entry) -> None:
        if len(self.written) >= WRITTEN_MAX:
            self.written.clear()
        by_login = self.written.setdefault(entry.path, {})
        last = by_login.get(entry.login)
        if (entry.change == CREATED or last is None or last.version != entry.version
                or abs(entry.stamp - last.stamp) >= REPEAT_S * SECOND):
            by_login[entry.login] = self._append(entry)

    def _append(self, entry: Entry) -> Entry:
        # Stamps are unique, because a search continues from one.
        if self.stamp - SECOND < entry.stamp <= self.stamp:
            entry = entry._replace(stamp=self.stamp + 1)
        self.stamp = entry.stamp
        self.pending[entry.stamp] = entry
        return entry
