# SPDX-License-Identifier: ISC
"""Copies a source into a folder. It may be killed at any moment, and goes on from its journal.

A directory has the steps list and set-time, and a file has copy and publish. The journal is committed only after the
volume was synced. So a file at "publish" is whole if it is still staged, and else it has reached its folder: no crash
makes a file arrive twice, or come back after somebody deleted it.

    at the source    here                   result
    as last taken    anything               nothing happens
    deleted          anything               nothing happens
    new              no such file           it is copied
    changed          as last taken          it is replaced
    changed          deleted                the failure deleted-here
    new or changed   other bytes, or open   it goes beside that file; the failure changed-here
"""

import contextlib
import errno
import os
import shutil
from collections.abc import Callable, Iterator
from typing import BinaryIO

from .. import versions
from ..common import DATA, Json, Refused
from . import writer
from .journal import ROOT, Journal, Row
from .source import FAILURES, NotTaken, Reader, Source, Unavailable

CUTS_MAX = 3  # a NAS that hangs at one damaged file must not hold up all the others
RESERVE_PERCENT = versions.SHORT_PERCENT + 1  # people can still save their work, and no version has to go


def room_bytes() -> int:
    """Return how much a job may still write."""
    usage = shutil.disk_usage(DATA)
    return usage.free - usage.total * RESERVE_PERCENT // 100


class Transfer:
    """One attempt at a job. It keeps the job's counters, and calls `report` when they should be shown."""

    def __init__(self, job: Json, journal: Journal, source: Source, report: Callable[[], None]) -> None:
        self.job = job
        self.journal = journal
        self.source = source
        self.report = report
        self.staging = writer.Staging(job["name"])
        self.staged_files = 0

    def run(self) -> None:
        """Do all that is left. A full volume is the OSError ENOSPC."""
        self.checkpoint()
        if self.job["is_new"]:
            self.journal.begin_again()
            self.job["is_new"] = False
        try:
            self.do_all("list", self.list_directory)
            self.job["total"] = self.job["done"] + self.journal.bytes_left()
            self.report()
            self.do_all("copy", self.copy)
        finally:
            self.checkpoint()
        self.do_all("set-time", self.set_time)
        self.checkpoint()
        self.staging.remove()

    def do_all(self, step: str, work: Callable[[Row], None]) -> None:
        """Take each row through a step."""
        for row in self.journal.at_step(step):
            try:
                if row.cuts >= CUTS_MAX:
                    raise NotTaken("unreadable")
                work(row)
            except NotTaken as failure:
                if row.id == ROOT:
                    raise Refused("conflict", f"The source cannot be listed. {FAILURES[failure.args[0]]}") from None
                self.journal.update(row, step=None, failure=failure.args[0])
            except Unavailable:
                self.journal.update(row, cuts=row.cuts + 1)
                raise
            if self.staging.is_due(self.staged_files):
                self.checkpoint()

    def checkpoint(self) -> None:
        """Make the work so far durable, and move the finished files into the folder."""
        self.commit()
        if self.journal.count("step = 'publish'"):
            for row in self.journal.at_step("publish"):
                self.publish(row)
            self.commit()
        self.staged_files = 0
        self.report()

    def commit(self) -> None:
        """Let the journal claim only what the volume has."""
        try:
            self.staging.sync()
        except OSError:
            self.journal.db.rollback()
            raise
        self.journal.db.commit()

    @contextlib.contextmanager
    def directory(self, number: int, create: bool) -> Iterator[int]:
        """Open the place of a source's directory in the folder."""
        path = self.job["subfolder"] + self.journal.directory(number)[1]
        if writer.is_too_deep(path):
            raise NotTaken("too-deep")
        with writer.open_directory(self.job["folder"], path, create) as directory:
            yield directory

    def list_directory(self, row: Row) -> None:
        """List a directory, and make it here when it is first seen."""
        entries = self.source.entries(self.journal.source_path(row))
        if row.taken is None:
            with self.directory(row.id, create=True):
                self.journal.update(row, taken="made")
        self.journal.add_listing(row.id, entries)
        self.journal.update(row, step="set-time" if row.taken == "made" and row.id != ROOT else None)
        self.job["seen"] += len(entries)

    def set_time(self, row: Row) -> None:
        """Give a new directory its time, which each arriving file has changed."""
        with contextlib.suppress(FileNotFoundError), self.directory(row.id, create=False) as directory:
            os.utime(directory, ns=(row.mtime_ns, row.mtime_ns))
        self.journal.update(row, step=None, taken=row.version())

    def find_here(self, row: Row) -> os.stat_result | None:
        """Look at what has a file's name in the folder."""
        with contextlib.suppress(FileNotFoundError), self.directory(row.parent, create=False) as directory:
            return writer.find(directory, row.target)[1]
        return None

    def copy(self, row: Row) -> None:
        """Stage a file, or the rest of it."""
        if row.taken and not self.find_here(row):
            raise NotTaken("deleted-here")
        path = self.journal.source_path(row)
        with self.source.open(path) as read, self.staging.open(row.id) as file:
            # The listing may be hours old. Only the same version may be continued, and an empty file is not read.
            if row.synced or not 0 < row.size <= writer.CHUNK_BYTES:
                self.journal.observe(row, self.source.entry(path))
            if file.tell() != row.synced:
                self.journal.update(row, synced=row.synced if file.tell() > row.synced else 0)
                self.commit()
                file.seek(file.truncate(row.synced))
            self.append(row, read, file)
            if file.tell() != row.size:
                self.journal.observe(row, self.source.entry(path))
                if file.tell() != row.size:
                    raise NotTaken("in-use")
            writer.finish(file, row.mtime_ns)
        self.journal.update(row, step="publish", synced=0)
        self.staged_files += 1

    def append(self, row: Row, read: Reader, file: BinaryIO) -> None:
        """Read to the end of a file."""
        while row.size and (chunk := read(file.tell())):
            if room_bytes() < max(row.size - file.tell(), len(chunk)):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            file.write(chunk)
            self.job["done"] += len(chunk)
            if file.tell() < row.size:
                file.flush()
                self.journal.update(row, synced=file.tell(), cuts=0)
                if self.staging.is_due(self.staged_files):
                    self.checkpoint()

    def publish(self, row: Row) -> None:
        """Move a staged file into the folder, unless that happened just before a crash."""
        if os.path.exists(self.staging.path(row.id)):
            with self.directory(row.parent, create=True) as directory:
                name, here = writer.find(directory, row.target)
                is_ours = bool(here and here.st_ctime_ns == row.ctime_ns
                               and self.staging.replace(row.id, directory, name, here.st_ctime_ns)
                               or self.staging.add_as(row.id, directory, name))
                here = writer.find(directory, name)[1]
                if not is_ours:
                    self.staging.add_beside(row.id, directory, name, self.job["origin"])
        else:
            here = self.find_here(row)
            is_ours = here is None or (here.st_size, here.st_mtime_ns) == (row.size, row.mtime_ns)
        self.job["copied"] += is_ours
        self.journal.update(row, step=None, taken=row.version(), failure=None if is_ours else "changed-here",
                            ctime_ns=here.st_ctime_ns if here and is_ours else None)
