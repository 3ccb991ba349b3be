# SPDX-License-Identifier: ISC
"""The btrfs ioctls that btrfs-progs either does not expose, or runs too slowly to be called for every file."""

import contextlib
import fcntl
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

BTRFS_IOC_GET_SUBVOL_INFO = 0x81F8943C
BTRFS_IOC_INO_LOOKUP = 0xD0009412
SUBVOL_INFO = struct.Struct("=Q336xQQ144x")
INO_LOOKUP = struct.Struct("=QQ4080x")
INO_LOOKUP_PATH = 16  # offset
BTRFS_IOC_TREE_SEARCH = 0xD0009411
SEARCH_KEY = struct.Struct("=7Q3I4028x")  # the tree; ranges of inode, offset, transaction and type; a count
FOUND_NAME = struct.Struct("=64xI52xQ16xH")  # the count, the parent's inode, and the length of the name that follows
INODE_REF = 12
TOP_INODE = 256
ANY = 2**64 - 1


class Info(NamedTuple):
    """A subvolume's ID, and the numbers of the transactions that last changed it and that created it."""

    tree: int
    changed: int
    created: int


@contextlib.contextmanager
def opened(directory: Path) -> Iterator[int]:
    """Open a directory for ioctls."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def info(path: Path) -> Info:
    """Describe a subvolume."""
    with opened(path) as descriptor:
        return Info(*SUBVOL_INFO.unpack(fcntl.ioctl(descriptor, BTRFS_IOC_GET_SUBVOL_INFO, bytes(SUBVOL_INFO.size))))


def path_of_inode(volume: int, tree: int, inode: int) -> str:
    """Return the path of an inode within a subvolume, or an empty string if it cannot be found there."""
    arguments = bytearray(INO_LOOKUP.pack(tree, inode))
    try:
        fcntl.ioctl(volume, BTRFS_IOC_INO_LOOKUP, arguments)
    except OSError:
        return ""
    return os.fsdecode(bytes(arguments[INO_LOOKUP_PATH:arguments.index(0, INO_LOOKUP_PATH)])).rstrip("/")


def name_of_directory(volume: int, tree: int, inode: int) -> tuple[int, bytes] | None:
    """Return the inode of a directory's parent, and its name there, unless it cannot be found."""
    arguments = bytearray(SEARCH_KEY.pack(tree, inode, inode, 0, ANY, 0, ANY, INODE_REF, INODE_REF, 1))
    try:
        fcntl.ioctl(volume, BTRFS_IOC_TREE_SEARCH, arguments)
    except OSError:
        return None
    count, parent, length = FOUND_NAME.unpack_from(arguments)
    return (parent, bytes(arguments[FOUND_NAME.size:FOUND_NAME.size + length])) if count else None
