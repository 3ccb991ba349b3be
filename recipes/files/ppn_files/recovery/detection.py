# SPDX-License-Identifier: ISC
"""Decides when a login's changes amount to a mass change. Nothing here reads or writes.

    quiet -> alarm   within WINDOW_S, the login changes MANY_FILES files, or FEW_FILES that are half of a folder,
                     or it destroys LARGE_FILES files that total LOST_BYTES
    alarm -> alarm   further changes are added at once, or after a pause of PAUSE_S only if they are many again
    alarm -> quiet   only when the owner dismisses it

Invariant: for every change that an alarm counts, it holds the last version that was saved before that change.
"""

import dataclasses
from collections.abc import Callable, Container
from typing import NamedTuple

from ..common import Json

WINDOW_S = 24 * 3600
PAUSE_S = 3600
MANY_FILES = 100
FEW_FILES = 20
LARGE_FILES = 3
LOST_BYTES = 1 << 30
BURST_GAP_S = 600
COUNTED_MAX = 200_000  # beyond this, an alarm may count a file twice


class Change(NamedTuple):
    """A file of `version` was overwritten, renamed or deleted."""

    time: int
    directory: str  # of its folder
    file: int  # a hash of its path, because saving a document often gives it a new inode
    version: int
    lost_bytes: int = 0  # its size, if it was large and its content is gone (loss.py)


def with_change(window: list[Change], change: Change) -> list[Change]:
    """Add a file's first change, and its destruction after a later version, which still has the work in between."""
    # Only a comparison with the same version can undo a loss, because a later one may have the destroyed file.
    window = [old._replace(lost_bytes=change.lost_bytes) if (old.file, old.version) == (change.file, change.version)
              else old for old in window]

    losses = [old.lost_bytes for old in window if old.file == change.file]
    return [*window, change] if not losses or (change.lost_bytes and not any(losses)) else window


def without_earlier_work(changes: list[Change]) -> list[Change]:
    """Drop the few changes that came long before a burst, so that the suggested rollback keeps that ordinary work."""
    latest = changes[len(changes) // 2:]
    long_gap = max(BURST_GAP_S, latest[-1].time - latest[0].time)
    starts = [at for at in range(1, len(changes) // 5 + 1) if changes[at].time - changes[at - 1].time > long_gap]
    return changes[max(starts, default=0):]


@dataclasses.dataclass
class Detector:
    """The alarms, and the changes that no alarm covers yet. Both are indexed by login."""

    alarms: dict[str, Json]
    recent: dict[str, list[Change]]
    counted: set[int]
    count_files: Callable[[int, str], int]  # in a version and a directory; it may stop above 2 * MANY_FILES
    inboxes: frozenset[str] = frozenset()  # the directories that scanners fill, and that people empty every day
    exempt: Container[tuple[str, str]] = frozenset()  # pairs of a login and a directory whose changes do not count

    def add(self, login: str, change: Change) -> None:
        """Record a change, and raise or extend the login's alarm if necessary."""
        if (login, change.directory) in self.exempt:
            return
        if login in self.alarms and abs(change.time - self.alarms[login]["last"]) < PAUSE_S:
            self._count(login, change)
            return

        # A clock that goes back must not keep old changes in the window for years.
        window = [old for old in self.recent.get(login, []) if abs(change.time - old.time) <= WINDOW_S
                  and (login, old.directory) not in self.exempt]
        window = self.recent[login] = with_change(window, change)

        lost = [old for old in window if old.lost_bytes]
        if self._is_mass_change(window):
            self._raise(login, without_earlier_work(window))
        elif len(lost) >= LARGE_FILES and sum(old.lost_bytes for old in lost) >= LOST_BYTES:
            self._raise(login, [old for old in window if old.time >= lost[0].time - BURST_GAP_S])

    def _is_mass_change(self, window: list[Change]) -> bool:
        directory = window[-1].directory
        here = [change for change in window if change.directory == directory]
        if len(window) >= MANY_FILES:
            return True
        if len(here) < FEW_FILES or directory in self.inboxes:
            return False

        # Many files can pass through a folder that never holds more than a few.
        at_first, at_last = (self.count_files(change.version, directory) for change in (here[0], here[-1]))
        return 2 * len(here) >= at_first and max(at_first, at_last) >= FEW_FILES

    def _raise(self, login: str, burst: list[Change]) -> None:
        window = self.recent.pop(login)
        alarm = self.alarms.setdefault(login, {"since": burst[0].time, "folders": {}, "held": []})
        alarm["held"] = sorted({*alarm["held"], *(change.version for change in window)})
        for change in burst:
            self._count(login, change)

    def _count(self, login: str, change: Change) -> None:
        alarm = self.alarms[login]
        alarm["last"] = change.time
        if change.version not in alarm["held"]:
            alarm["held"].append(change.version)

        folder = alarm["folders"].setdefault(change.directory, {"files": 0, "version": change.version})
        key = hash((login, alarm["since"], change.file))
        folder["files"] += key not in self.counted
        if len(self.counted) >= COUNTED_MAX:
            self.counted.clear()
        self.counted.add(key)
