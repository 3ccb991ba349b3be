# SPDX-License-Identifier: ISC
"""Stores the change log outside the volume, where no client can reach it and full folders cannot stop it.

Each login has a directory of *segments*, which are text files named NUMBER-STAMP after their first entry. A segment is
sorted by time, and its modification time is that of its last entry.

    event                                result
    a login has used its share           its oldest segment is deleted; the first number then shows the gap
    a power cut, a failover, a restore   a gap from the last checkpoint; a new segment follows any line that was cut off
    the watcher stops in good order      a gap, unless the data is unchanged when it starts again
    a write fails                        those entries become a gap, which is saved as soon as possible

Invariant: a login's share does not depend on what any login writes.
"""

import contextlib
import os
import re
import time
from typing import NamedTuple

from .. import common, store, volume
from .entries import SECOND, Entry, to_line

ROOT = common.STATE / "changes-1"  # the number is that of the format
RESERVE_PARTS = 4  # the log may use one of so many parts of the system's reserve
SEGMENT_BYTES_MAX = 1 << 20
SEGMENTS_MIN = 8  # in a full share
BLOCK_BYTES = 4096
SEGMENT_NAME = re.compile(r"(\d+)-(\d+)")
CHECKPOINT_S = 300
GAPS_MAX = 200  # beyond this, the two oldest become one
GAP_JOIN_S = 60


class Segment(NamedTuple):
    """A file of entries, with the range of their stamps."""

    number: int
    first: int
    last: int
    size: int
    path: str


class Gap(NamedTuple):
    """A period in which entries may be missing, in Unix seconds. search.py explains the reasons."""

    since: int
    until: int
    reason: str
    login: str = ""


def logins() -> list[str]:
    """Return the logins that have entries."""
    return os.listdir(ROOT) if ROOT.exists() else []


def known_logins() -> set[str]:
    """Return the logins that exist or have entries."""
    known = set(logins())
    with contextlib.suppress(common.Refused, OSError, ValueError):
        known.update(login.user for login in store.read().logins.values())
    return known


def segments(login: str) -> list[Segment]:
    """Return a login's segments, oldest first."""
    found = []
    with contextlib.suppress(FileNotFoundError), os.scandir(ROOT / login) as files:
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                if name := SEGMENT_NAME.fullmatch(file.name):
                    about = file.stat()
                    found.append(Segment(int(name[1]), int(name[2]), about.st_mtime_ns // 1000, about.st_size,
                                         file.path))
    return sorted(found)


def share_bytes() -> int:
    """Return the space that each login may use."""
    return volume.reserve() // RESERVE_PARTS // max(len(known_logins()), 1)


def trim(login: str, limit: int) -> None:
    """Delete a login's oldest segments until the others fit."""
    kept = segments(login)
    used = sum(max(segment.size, BLOCK_BYTES) for segment in kept)
    for segment in kept[:-1]:
        if used <= limit:
            break
        os.unlink(segment.path)
        used -= max(segment.size, BLOCK_BYTES)


class Checkpoint(NamedTuple):
    """Until `time`, each change is either in the log or in one of the gaps."""

    time: int = 0
    gaps: tuple[Gap, ...] = ()
    transaction: int = 0  # the last one that changed the data, if the watcher stopped in good order


def read_checkpoint() -> Checkpoint:
    """Return the last checkpoint. Without a readable one, nothing is known to be complete."""
    try:
        state = common.load(ROOT.name)
        return Checkpoint(state["time"], tuple(Gap(*row) for row in state["gaps"]), state["transaction"])
    except (OSError, ValueError, KeyError, TypeError):
        return Checkpoint()


def with_gap(gaps: list[Gap], gap: Gap) -> list[Gap]:
    """Add a gap. Joining two only ever widens what is marked."""
    def joined(older: Gap, newer: Gap) -> Gap:
        return older._replace(since=min(older.since, newer.since), until=max(older.until, newer.until))

    if gaps and gaps[-1].reason == gap.reason and abs(gap.since - gaps[-1].until) <= GAP_JOIN_S:
        return [*gaps[:-1], joined(gaps[-1], gap)]
    return [joined(*gaps[:2]), *gaps[2:], gap] if len(gaps) >= GAPS_MAX else [*gaps, gap]


class Writer:
    """Appends to the log. Only the watcher has one."""

    def __init__(self, transaction: int) -> None:
        """Take the last transaction that changed the data, as read after the watcher has subscribed."""
        self.saved = read_checkpoint()
        self.gaps = list(self.saved.gaps)
        self.current: dict[str, Segment] = {}
        self.segment_bytes = 0
        if not transaction or transaction != self.saved.transaction:
            self.mark_gap(self.saved.time, "stopped" if self.saved.time else "start")

    def mark_gap(self, since: int, reason: str) -> None:
        """Note that changes from then until now may be missing."""
        now = int(time.time())
        self.gaps = with_gap(self.gaps, Gap(min(since, now), now, reason))

    def is_behind(self) -> bool:
        """Tell whether there is a gap to save, or the checkpoint still says that the watcher has stopped."""
        return tuple(self.gaps) != self.saved.gaps or self.saved.transaction != 0

    def save(self, entries: list[Entry], complete_until: int, transaction: int = 0) -> None:
        """Store entries, and a checkpoint if one is due."""
        by_login: dict[str, list[Entry]] = {}
        for entry in entries:
            for login in entry.login.split(","):
                by_login.setdefault(login, []).append(entry)
        try:
            for login, own in by_login.items():
                self._append(login, own)
        except OSError:
            self.current.clear()
            self.mark_gap(entries[0].stamp // SECOND, "not-saved")
            raise

        if transaction or self.is_behind() or abs(complete_until - self.saved.time) >= CHECKPOINT_S:
            checkpoint = Checkpoint(complete_until, tuple(self.gaps), transaction)
            common.save(ROOT.name, checkpoint._asdict())
            self.saved = checkpoint

    def _append(self, login: str, entries: list[Entry]) -> None:
        lines: list[bytes] = []
        segment = self.current.get(login)
        size, last = (segment.size, segment.last) if segment else (0, 0)
        for entry in entries:
            line = to_line(entry)
            if segment is None or size + len(line) > self.segment_bytes or entry.stamp < last:
                if segment and lines:
                    self._write(segment._replace(last=last), lines)
                segment, size, lines = self._begin(login, entry.stamp), 0, []
            lines.append(line)
            size, last = size + len(line), entry.stamp

        assert segment is not None
        self.current[login] = segment._replace(size=size, last=last)
        self._write(self.current[login], lines)

    def _begin(self, login: str, stamp: int) -> Segment:
        for directory in common.STATE, ROOT, ROOT / login:
            if not directory.exists():
                directory.mkdir(mode=0o700)
                common.sync_directory(directory.parent)

        # All logins are trimmed, because each share shrinks when the owner adds a login.
        share = share_bytes()
        self.segment_bytes = min(SEGMENT_BYTES_MAX, share // SEGMENTS_MIN)
        for each in logins():
            trim(each, share - self.segment_bytes)

        # On a full disk, each attempt leaves an empty segment. It is reused, or these would displace the entries.
        newest = max(segments(login), default=None)
        number = newest.number + (newest.size > 0) if newest else 0
        path = ROOT / login / f"{number}-{stamp}"
        if newest and not newest.size:
            os.rename(newest.path, path)
        path.touch(0o600)
        common.sync_directory(path.parent)
        return Segment(number, stamp, stamp, 0, str(path))

    @staticmethod
    def _write(segment: Segment, lines: list[bytes]) -> None:
        with open(segment.path, "ab") as file:
            file.write(b"".join(lines))
            file.flush()
            os.utime(file.fileno(), ns=(1000 * segment.last, 1000 * segment.last))
            os.fsync(file.fileno())
