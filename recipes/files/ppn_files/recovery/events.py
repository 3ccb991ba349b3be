# SPDX-License-Identifier: ISC
"""Reads the volume's fanotify events, and finds the path that each had when it happened.

An event names a directory by its inode. By the time it is read, that directory may have been renamed or deleted, but
then a later event has its old name. So a directory is looked up first, and the queue is checked afterwards.
"""

import collections
import ctypes
import os
import struct
from typing import NamedTuple

from .. import common, subvolume
from ..common import DATA, VERSIONS, VOLUME
from ..incoming.writer import LIBC, check

READ_BYTES = 64 << 10
BACKLOG_MAX = 50_000  # beyond this, events stay in the kernel's queue, which holds 16,384
PATHS_MAX = 5000
PATH_LENGTH_MAX = 4096
UNKNOWN = "/?"  # stands for a directory that cannot be found; no folder can have this name

FAN_CLOEXEC, FAN_NONBLOCK, FAN_REPORT_DFID_NAME_TARGET = 0x1, 0x2, 0x1E00
FAN_MARK_ADD, FAN_MARK_FILESYSTEM = 0x1, 0x100
FAN_MODIFY, FAN_CREATE, FAN_DELETE, FAN_DELETE_SELF, FAN_RENAME = 0x2, 0x100, 0x200, 0x400, 0x10000000
FAN_Q_OVERFLOW, FAN_ONDIR = 0x4000, 0x40000000
# A file that a rename replaces has no event but FAN_DELETE_SELF.
SUBSCRIBED = FAN_MODIFY | FAN_CREATE | FAN_DELETE | FAN_DELETE_SELF | FAN_RENAME | FAN_ONDIR
INFO_FILE, INFO_NEW_NAME = 1, 12
EVENT = struct.Struct("=I4xQ4xi")  # length, mask, pid
INFO = struct.Struct("=BxH8xI4xQQI")  # type, length, the handle's length, inode, subvolume, creating transaction
INFO_HANDLE = 20  # offset

Name = tuple[int, bytes]  # a directory's inode, and a name in it


class Event(NamedTuple):
    """Something that happened to a file or directory. The kernel may merge several into one mask."""

    mask: int
    pid: int
    tree: int  # the subvolume that has the name, or else the file
    inode: int
    created: int  # the transaction that created the inode
    name: Name | None
    new_name: Name | None


def parse(data: bytes) -> list[Event]:
    """Return the events of one read."""
    events, offset = [], 0
    while offset < len(data):
        length, mask, pid = EVENT.unpack_from(data, offset)
        at, offset = offset + EVENT.size, offset + length
        tree = inode = created = 0
        name = new_name = None
        while at + INFO.size <= offset:
            kind, size, handle_bytes, number, subvolume_id, transaction = INFO.unpack_from(data, at)
            tree = tree or subvolume_id
            if kind == INFO_FILE:
                inode, created = number, transaction
            elif kind == INFO_NEW_NAME:
                new_name = number, data[at + INFO_HANDLE + handle_bytes:at + size].rstrip(b"\0")
            else:
                name = number, data[at + INFO_HANDLE + handle_bytes:at + size].rstrip(b"\0")
            at += size
        events.append(Event(mask, pid, tree, inode, created, name, new_name))
    return events


class Queue:
    """The subscription, and the events that have been read from it but not yet handled."""

    def __init__(self) -> None:
        self.descriptor = LIBC.fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_DFID_NAME_TARGET, os.O_RDONLY)
        check(min(self.descriptor, 0))
        self.data_tree = subvolume.info(DATA).tree
        self.versions = subvolume.info(VOLUME).tree, VERSIONS.stat().st_ino
        self.backlog: collections.deque[Event] = collections.deque()
        self.old_names: dict[int, list[Name]] = {}  # of the directories that the backlog renames or deletes
        # The kernel merges a directory's deletion into its creation, which comes before the events of its files.
        self.deleted: collections.OrderedDict[int, Name] = collections.OrderedDict()
        self.paths: dict[int, str] = {}  # of directories, as of the last event that was taken
        self.subscribe()

    def subscribe(self) -> None:
        """Ask for events. This is repeated, because an unmount silently ends the subscription."""
        common.need_volume()
        check(LIBC.fanotify_mark(self.descriptor, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, ctypes.c_uint64(SUBSCRIBED), -1,
                                 bytes(VOLUME)))

    def fill(self) -> None:
        """Move the kernel's events to the backlog."""
        while len(self.backlog) < BACKLOG_MAX:
            try:
                events = parse(os.read(self.descriptor, READ_BYTES))
            except BlockingIOError:
                return
            self.backlog += events
            for event in events:
                if event.name and self._moves_directory(event):
                    self.old_names.setdefault(event.inode, []).append(event.name)

    def take(self) -> Event:
        """Return the next event of the backlog."""
        event = self.backlog.popleft()
        if event.mask & FAN_Q_OVERFLOW:
            self.paths.clear()
        elif event.name and self._moves_directory(event):
            del self.old_names[event.inode][0]
            if not self.old_names[event.inode]:
                del self.old_names[event.inode]
            if event.mask & FAN_RENAME:
                self.paths.clear()
            else:
                self.deleted[event.inode] = event.name
                if len(self.deleted) > PATHS_MAX:
                    self.deleted.popitem(last=False)
        return event

    def is_new_version(self, event: Event) -> bool:
        """Tell whether an event is the creation of a version."""
        return bool(event.mask & FAN_CREATE and event.name and (event.tree, event.name[0]) == self.versions)

    def path_of(self, volume: int, name: Name) -> str:
        """Return the path of a name in the event that was taken last. It starts with a slash, at the data subvolume."""
        if name[0] not in self.paths:
            if len(self.paths) >= PATHS_MAX:
                self.paths.clear()
            self.paths[name[0]] = self._directory_path(volume, name[0])
        return f"{self.paths[name[0]]}/{os.fsdecode(name[1])}"

    def _moves_directory(self, event: Event) -> bool:
        return bool(event.mask & FAN_ONDIR and event.mask & (FAN_RENAME | FAN_DELETE) and event.tree == self.data_tree)

    def _directory_path(self, volume: int, inode: int) -> str:
        path = ""
        while inode != subvolume.TOP_INODE:
            if inode in self.paths and len(self.paths[inode]) + len(path) <= PATH_LENGTH_MAX:
                return self.paths[inode] + path
            current = subvolume.name_of_directory(volume, self.data_tree, inode)
            self.fill()
            name = self.old_names[inode][0] if inode in self.old_names else self.deleted.get(inode) or current
            if name is None or len(path) > PATH_LENGTH_MAX:
                return UNKNOWN + path
            inode, path = name[0], f"/{os.fsdecode(name[1])}{path}"
        return path
