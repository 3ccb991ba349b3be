# SPDX-License-Identifier: ISC
"""Watches the volume with fanotify, and passes Samba's changes on to the change log and to the detector.

The detector gets only changes to files that a version has.

An event names a process and an inode. Samba records each process's login in SESSIONS (see smb.conf), and the version
still has the inode's path, even after the file is renamed or deleted. A new version is an event in the same queue, so
each change is compared with the version that preceded it, however late it is read.
"""

import contextlib
import functools
import itertools
import os
import select
import shutil
import signal
import subprocess
import sys
import time
import zlib
from collections.abc import Iterator

from .. import common, samba, store, subvolume, versions, volume
from ..changes import entries, storage
from ..common import DATA, VOLUME, Command, Json
from . import alarms, events, exemptions, loss
from .detection import MANY_FILES, Change, Detector
from .events import FAN_CREATE, FAN_DELETE, FAN_DELETE_SELF, FAN_MODIFY, FAN_ONDIR, FAN_Q_OVERFLOW, FAN_RENAME, Event

SESSIONS = common.LOCKS / "sessions"  # has a directory PID/LOGIN for each session
HEARTBEAT = common.LOCKS / "watching"
BATCH_S = 0.25  # while an event waits, the kernel merges further writes to the same file into it
BUSY_EVENTS = 2000  # after a batch of so many, the next is read at once
SAVE_S = 2
TIDY_S = 30
SILENT_S = 300
PENDING_MAX = 100_000
UNSAVED_ENTRIES_MAX = 20_000
COUNTED = FAN_MODIFY | FAN_RENAME | FAN_DELETE_SELF
LOGGED = ((FAN_CREATE, entries.CREATED), (FAN_MODIFY, entries.CHANGED), (FAN_RENAME, entries.RENAMED),
          (FAN_DELETE, entries.DELETED))  # in the order in which merged events have happened


def folder_of(path: str) -> str:
    """Return the directory of the folder that contains a file, or an empty string if the file does not matter."""
    directory, parts = entries.split_path(path)
    if not parts or path[0] == "." or parts[0] == common.RECYCLE_BIN or entries.UNIMPORTANT.match(parts[-1]):
        return ""
    return directory


@functools.lru_cache(256)
def count_files(version: int, directory: str) -> int:
    """Count a folder's files in a version, as far as the detector needs to know."""
    def walk() -> Iterator[str]:
        for _, directories, files in os.walk(versions.path_of(version) / directory):
            directories[:] = [name for name in directories if name != common.RECYCLE_BIN]
            yield from files

    return len(list(itertools.islice(walk(), 2 * MANY_FILES + 1)))


def inboxes() -> frozenset[str]:
    """Return the directories that scanners save to."""
    with contextlib.suppress(common.Refused, OSError, ValueError):
        return frozenset(login.scans_to for login in store.read().logins.values())
    return frozenset()


def logins_of(pid: int) -> list[str]:
    """Return the logins that a process serves. Imports, rollbacks and timers have none."""
    try:
        return sorted({name.lower() for name in os.listdir(SESSIONS / str(pid))})
    except FileNotFoundError:
        return []


def snapshots() -> dict[subvolume.Info, int]:
    """Return the versions in the order of their creation, which does not depend on the clock."""
    found = {}
    for version in versions.listed():
        with contextlib.suppress(FileNotFoundError):
            found[subvolume.info(versions.path_of(version))] = version
    return dict(sorted(found.items(), key=lambda item: item[0].created))


def is_in_version(version: int, path: str) -> bool:
    """Tell whether a version has a path of the change log."""
    return os.path.lexists(f"{versions.path_of(version)}{path}")


def last_transaction() -> int:
    """Return the last transaction that changed the data. Any later change gets a higher number."""
    with contextlib.suppress(subprocess.SubprocessError):  # A damaged volume must still be watched.
        volume.sync()  # a write counts as a change only once it has left the cache
        changed = subvolume.info(DATA).changed
        volume.sync()
        return changed
    return 0


class Watcher:
    """The event queue, and the changes that have been read from it but are not yet saved."""

    def __init__(self) -> None:
        self.queue = events.Queue()
        self.pending: dict[tuple[str, str, str], tuple[int, int]] = {}  # login, directory, path: time, subvolume
        self.counted: set[int] = set()
        self.version_of: dict[int, int] = {}  # by subvolume
        self.earlier = self.list_versions()  # the versions that precede the next event, oldest first

        self.read_at = int(time.time())  # all events from before this time have been handled
        self.recorder = entries.Recorder(is_in_version)
        self.log = storage.Writer(last_transaction())

    def list_versions(self) -> list[subvolume.Info]:
        """Return the versions that exist, oldest first."""
        existing = snapshots()
        self.version_of = {snapshot.tree: version for snapshot, version in existing.items()}
        return list(existing)

    def read(self) -> int:
        """Handle the events that are waiting, and count them."""
        began = int(time.time())
        self.queue.fill()
        count, logins = len(self.queue.backlog), functools.cache(logins_of)
        with subvolume.opened(VOLUME) as descriptor:
            for _ in range(count):
                event = self.queue.take()
                if event.mask & FAN_Q_OVERFLOW:
                    self.log.mark_gap(self.read_at, "overflow")
                    self.earlier = self.list_versions()
                elif self.queue.is_new_version(event):
                    self.pass_version()
                elif event.tree == self.queue.data_tree and logins(event.pid):
                    self.handle(descriptor, event, logins(event.pid))

        if count < events.BACKLOG_MAX:
            self.read_at = began
        return count

    def handle(self, descriptor: int, event: Event, logins: list[str]) -> None:
        """Pass on an event of a client."""
        is_directory = bool(event.mask & FAN_ONDIR)
        earlier_path, tree = self.find(descriptor, event.inode, event.created)
        if earlier_path and event.mask & COUNTED and not is_directory:
            self.note(logins, earlier_path, tree)

        mask = event.mask & ~FAN_MODIFY if is_directory or event.mask & FAN_CREATE else event.mask
        changes = [change for bit, change in LOGGED if mask & bit]
        if not changes or not event.name:
            return
        path = self.queue.path_of(descriptor, event.name)
        to = self.queue.path_of(descriptor, event.new_name) if event.new_name else ""
        version = self.version_of.get(tree or (self.earlier[-1].tree if self.earlier else 0), 0)
        moved_from = f"/{earlier_path}" if earlier_path not in ("", path[1:]) else ""
        for change in changes:
            self.recorder.add(entries.Entry(time.time_ns() // 1000, change, ",".join(logins), version, path, to,
                                            moved_from), is_directory)

    def pass_version(self) -> None:
        """Add the next version to the earlier ones, and forget those that were removed."""
        existing = self.list_versions()
        passed = self.earlier[-1].created if self.earlier else 0
        self.earlier = existing[:1 + sum(each.created <= passed for each in existing)]

    def find(self, descriptor: int, inode: int, created: int) -> tuple[str, int]:
        """Return a file's path and subvolume in the last version that has it. Later ones may be purged or removed."""
        for snapshot in reversed(self.earlier):
            if snapshot.created < created:
                break
            if path := subvolume.path_of_inode(descriptor, snapshot.tree, inode):
                return path, snapshot.tree
        return "", 0

    def note(self, logins: list[str], path: str, tree: int) -> None:
        """Remember that a file has changed."""
        if len(self.pending) < PENDING_MAX and (directory := folder_of(path)):
            for login in logins:
                self.pending.setdefault((login, directory, path), (int(time.time()), tree))

    def save(self, transaction: int = 0) -> bool:
        """Save the log and the detector's state. Tell whether the log was saved, which detection does not depend on."""
        try:
            self.log.save(self.recorder.take(), self.read_at, transaction)
        except OSError as error:
            print(error, file=sys.stderr, flush=True)
            return False
        finally:
            self.detect()
        return True

    def detect(self) -> None:
        """Give the pending changes to the detector. If its state cannot be saved, they stay pending."""
        if not self.pending:
            return
        version_of = {snapshot.tree: version for snapshot, version in snapshots().items()}
        root_of, exempt = functools.cache(versions.path_of), exemptions.active()

        with alarms.change() as state:
            state["recent"] = {login: [Change(*row) for row in rows] for login, rows in state["recent"].items()}
            detector = Detector(state["alarms"], state["recent"], self.counted, count_files, inboxes(), exempt)
            for (login, directory, path), (when, tree) in self.pending.items():
                if (version := version_of.get(tree)) is not None:
                    lost = loss.lost_bytes(root_of(version), path)
                    detector.add(login, Change(when, directory, zlib.crc32(os.fsencode(path)), version, lost))
        self.pending.clear()

    def tidy(self) -> None:
        """Forget the sessions that have ended, but only after reading their last events."""
        ended = [path for path in SESSIONS.glob("*") if not os.path.exists(f"/proc/{path.name}")]
        if self.read() < events.BACKLOG_MAX:
            for path in ended:
                shutil.rmtree(path, ignore_errors=True)

    def run(self, stop: int) -> None:
        """Watch until the descriptor `stop` is readable."""
        save_at = tidy_at = 0.0
        while True:
            now, count = time.monotonic(), 0
            try:
                count = self.read()
                if now >= save_at or len(self.recorder.pending) >= UNSAVED_ENTRIES_MAX:
                    save_at = now + SAVE_S
                    if self.save():
                        HEARTBEAT.write_text(str(int(now)))
                if now >= tidy_at:
                    tidy_at = now + TIDY_S
                    self.tidy()
                    self.queue.subscribe()
            except OSError as error:
                self.counted.clear()
                print(error, file=sys.stderr, flush=True)

            is_unsaved = self.pending or self.recorder.pending or self.log.is_behind()
            timeout = 0 if self.queue.backlog else SAVE_S if is_unsaved else TIDY_S
            if stop in select.select([self.queue.descriptor, stop], [], [], timeout)[0]:
                return
            if count < BUSY_EVENTS:
                time.sleep(BATCH_S)

    def finish(self) -> None:
        """Save everything, so that the log has no gap if nothing changes until the next start."""
        transaction = last_transaction()
        self.save(transaction if self.read() < events.BACKLOG_MAX else 0)


def watch(_: list[str]) -> None:
    """Run the service."""
    common.need_volume()
    with common.lock("watch"):
        stop, stopper = os.pipe()
        signal.signal(signal.SIGTERM, lambda *_: os.write(stopper, b"."))
        watcher = Watcher()
        # Connections that were opened under an earlier recipe have not recorded their logins.
        with contextlib.suppress(subprocess.SubprocessError):
            for pid, login, _shares in samba.sessions():
                (SESSIONS / str(pid) / login).mkdir(parents=True, exist_ok=True)
        watcher.run(stop)
        watcher.finish()


def problems() -> list[Json]:
    """Warn if the service has shown no sign of life for a while."""
    now = int(time.monotonic())
    with contextlib.suppress(OSError, ValueError):
        if not HEARTBEAT.exists() and common.has_systemd():
            HEARTBEAT.write_text(str(now))
        if now - int(HEARTBEAT.read_text()) > SILENT_S and common.is_mounted():
            return [volume.problem("detection-stopped", "warning",
                                   "The change log and the detection of ransomware have stopped. Restart the app.")]
    return []


COMMANDS: dict[str, Command] = {"watch": watch}
