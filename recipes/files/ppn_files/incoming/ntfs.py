# SPDX-License-Identifier: ISC
"""Reads NTFS through libntfs-3g. Every failure is an OSError.

A mount shows OneDrive's folders, and files that Windows has compressed with WOF, as dead links. The plugin that solves
this for backups (src/services/files/ntfs) is built for the host, and a recipe contains no binaries.
"""

import contextlib
import ctypes
import errno
import functools
import os
import struct
from collections.abc import Iterator
from ctypes import POINTER, byref, c_char_p, c_int, c_int64, c_size_t, c_uint16, c_uint32, c_uint64, c_ulong, c_void_p
from typing import Any

from .source import UNLISTED, Entry, Kind, Reader
from .writer import CHUNK_BYTES

READ_ONLY, DATA_ATTRIBUTE, DOS_NAME, SPARSE_STREAM = 1, 0x80, 2, 0x8000
DIRECTORY, REPARSE_POINT, OFFLINE, ENCRYPTED, RECALL_ON_DATA_ACCESS = 0x10, 0x400, 0x1000, 0x4000, 0x400000
TAG_WOF, TAG_APP_ALIAS, TAG_CLOUD = 0x80000017, 0x8000001B, 0x9000001A
CLOUD_VARIANTS, NAME_SURROGATE = 0xF000, 0x20000000
REPARSE_BYTES_MAX = 16384
FIRST_USER_RECORD, RECORD_MASK = 16, (1 << 48) - 1
UNIX_EPOCH = 116_444_736_000_000_000  # in the 100 ns since 1601 that NTFS counts
WOF_FILE_PROVIDER, XPRESS, LZX = 2, 1, 2
WOF_FORMATS = {0: (XPRESS, 4096), 1: (LZX, 32768), 2: (XPRESS, 8192), 3: (XPRESS, 16384)}  # with the size of a block


class Stream(ctypes.Structure):
    """The start of the library's ntfs_attr."""

    _fields_ = [("runs", c_void_p), ("inode", c_void_p), ("type", c_uint32), ("flags", c_uint16), ("name", c_void_p),
                ("name_length", c_uint32), ("state", c_ulong), ("allocated", c_int64), ("size", c_int64),
                ("initialised", c_int64), ("stored", c_int64)]


OnName = ctypes.CFUNCTYPE(c_int, c_void_p, c_void_p, c_int, c_int, c_int64, c_uint64, c_uint32)
SIGNATURES: dict[str, list[Any]] = {  # the result, and then the arguments
    "ntfs_mount": [c_void_p, c_char_p, c_ulong],
    "ntfs_set_shown_files": [c_int, c_void_p, c_int, c_int, c_int],
    "ntfs_umount": [c_int, c_void_p, c_int],
    "ntfs_pathname_to_inode": [c_void_p, c_void_p, c_void_p, c_char_p],
    "ntfs_inode_open": [c_void_p, c_void_p, c_uint64],
    "ntfs_inode_close": [c_int, c_void_p],
    "ntfs_readdir": [c_int, c_void_p, c_void_p, c_void_p, OnName],
    "ntfs_get_ntfs_attrib": [c_int, c_void_p, c_char_p, c_size_t],
    "ntfs_get_ntfs_reparse_data": [c_int, c_void_p, c_char_p, c_size_t],
    "ntfs_inode_get_times": [c_int, c_void_p, c_char_p, c_size_t],
    "ntfs_attr_open": [c_void_p, c_void_p, c_uint32, c_void_p, c_uint32],
    "ntfs_attr_pread": [c_int64, POINTER(Stream), c_int64, c_int64, c_char_p],
    "ntfs_attr_close": [None, c_void_p],
    "wimlib_create_decompressor": [c_int, c_int, c_size_t, c_void_p],
    "wimlib_decompress": [c_int, c_char_p, c_size_t, c_char_p, c_size_t, c_void_p],
    "wimlib_free_decompressor": [None, c_void_p],
}


@functools.cache
def library(prefix: str) -> ctypes.CDLL:
    """Load a library. The version in its name guarantees the signatures and the layout of Stream."""
    return ctypes.CDLL({"ntfs": "libntfs-3g.so.89", "wimlib": "libwim.so.15"}[prefix])


@functools.cache
def function(name: str) -> Any:
    """Return one of the functions in SIGNATURES."""
    found = library(name.partition("_")[0])[name]
    found.restype, *found.argtypes = SIGNATURES[name]
    return found


def need(result: Any) -> Any:
    """Return a result, or raise a read error if it is null or false."""
    if not result:
        raise OSError(errno.EIO, os.strerror(errno.EIO))
    return result


def read_exactly(stream: Stream, offset: int, size: int) -> bytes:
    """Read a range that the stream must have."""
    need(0 <= offset <= offset + size <= stream.size)
    buffer = ctypes.create_string_buffer(size)
    need(function("ntfs_attr_pread")(stream, offset, size, buffer) == size)
    return buffer.raw


class WofFile:
    """A compressed file. Its stream has a table of where each block but the first starts, and then the blocks."""

    def __init__(self, stream: Stream, size: int, algorithm: int, undo: contextlib.ExitStack) -> None:
        self.stream = stream
        self.size = size
        codec, self.block_bytes = WOF_FORMATS[algorithm]
        self.decompressor = c_void_p()
        need(function("wimlib_create_decompressor")(codec, self.block_bytes, byref(self.decompressor)) == 0)
        undo.callback(function("wimlib_free_decompressor"), self.decompressor)

    def start_of(self, index: int) -> int:
        """Return where a block starts in the stream."""
        last, width = (self.size - 1) // self.block_bytes, 8 if self.size >> 32 else 4
        if index > last:
            return int(self.stream.size)
        stored = read_exactly(self.stream, (index - 1) * width, width) if index else b""
        return last * width + int.from_bytes(stored, "little")

    def block(self, index: int) -> bytes:
        """Decompress a block. One that would not shrink is stored as it is."""
        size = min(self.block_bytes, self.size - index * self.block_bytes)
        start, end = self.start_of(index), self.start_of(index + 1)
        need(0 < end - start <= size)
        packed = read_exactly(self.stream, start, end - start)
        if len(packed) == size:
            return packed

        plain = ctypes.create_string_buffer(size)
        need(function("wimlib_decompress")(packed, len(packed), plain, size, self.decompressor) == 0)
        return plain.raw

    def read(self, offset: int) -> bytes:
        """Read the next piece of the file."""
        first, skipped = divmod(offset, self.block_bytes)
        last = (min(offset + CHUNK_BYTES, self.size) - 1) // self.block_bytes
        return b"".join(map(self.block, range(first, last + 1)))[skipped:]


class Inode:
    """An open file or directory. `undo` closes whatever it opens."""

    def __init__(self, handle: int, undo: contextlib.ExitStack) -> None:
        self.handle = handle
        self.undo = undo
        self.flags, = self.get("ntfs_get_ntfs_attrib", "=I")
        self.tag = self.provider = self.algorithm = 0
        if self.flags & REPARSE_POINT:
            self.tag, self.provider, self.algorithm = self.get("ntfs_get_ntfs_reparse_data", "<I8xI4xI")

    def get(self, getter: str, layout: str) -> tuple[int, ...]:
        """Unpack the start of what one of the library's getters returns."""
        buffer = ctypes.create_string_buffer(REPARSE_BYTES_MAX)
        need(0 < function(getter)(self.handle, buffer, len(buffer)) <= len(buffer))
        return struct.unpack_from(layout, buffer)

    def stream(self, name: str = "") -> Stream:
        """Open a data stream. The unnamed one needs the library's own constant, because null would match any."""
        wide = name.encode("utf-16-le") or byref(c_uint16.in_dll(library("ntfs"), "AT_UNNAMED"))
        address = need(function("ntfs_attr_open")(self.handle, DATA_ATTRIBUTE, wide, len(name)))
        self.undo.callback(function("ntfs_attr_close"), address)
        return Stream.from_address(address)

    def kind(self) -> Kind:
        """Tell what this is, or why it cannot be copied."""
        is_cloud = self.tag & ~CLOUD_VARIANTS == TAG_CLOUD
        is_wof = self.tag == TAG_WOF and self.provider == WOF_FILE_PROVIDER and self.algorithm in WOF_FORMATS
        if self.tag & NAME_SURROGATE:
            return "link"
        if not (is_cloud or is_wof or self.tag in (0, TAG_APP_ALIAS)):
            return "needs-windows"
        if self.flags & DIRECTORY:
            return "directory"
        if self.flags & ENCRYPTED:
            return "encrypted"

        # What was never downloaded is a hole, and would be read as zeros.
        if is_cloud and (data := self.stream()).size:
            has_hole = data.flags == SPARSE_STREAM and data.stored < data.size
            if has_hole or self.flags & (OFFLINE | RECALL_ON_DATA_ACCESS):
                return "cloud"
        return "file"

    def entry(self, name: str) -> Entry:
        """Describe this under one of its names."""
        kind, (_, modified) = self.kind(), self.get("ntfs_inode_get_times", "=qq")
        return Entry(name, kind, self.stream().size if kind == "file" else 0, (modified - UNIX_EPOCH) * 100)

    def reader(self) -> Reader:
        """Return a function that reads this file."""
        data = self.stream()
        if self.tag == TAG_WOF and data.size:
            return WofFile(self.stream("WofCompressedData"), data.size, self.algorithm, self.undo).read
        return lambda offset: read_exactly(data, offset, min(CHUNK_BYTES, data.size - offset))

    def names(self) -> dict[str, int]:
        """Return the records of a directory by name, without short aliases and the file system's own files."""
        found = {}

        def add(_context: int, wide: int, length: int, namespace: int, _position: int, record: int, _type: int) -> int:
            name = ctypes.string_at(wide, 2 * length).decode("utf-16-le", "surrogatepass")
            if namespace != DOS_NAME and record & RECORD_MASK >= FIRST_USER_RECORD and name not in ("", ".", ".."):
                found[os.fsdecode(name.encode(errors="surrogatepass"))] = record
            return 0

        need(function("ntfs_readdir")(self.handle, byref(c_int64(0)), None, OnName(add)) == 0)
        return found


class Volume:
    """A file system, opened read-only."""

    def __init__(self, device: str) -> None:
        self.handle = need(function("ntfs_mount")(os.fsencode(device), READ_ONLY))
        need(function("ntfs_set_shown_files")(self.handle, True, True, False) == 0)  # hidden files are data too

    def close(self) -> None:
        """Release the device."""
        function("ntfs_umount")(self.handle, True)

    @contextlib.contextmanager
    def inode(self, which: str | int) -> Iterator[Inode]:
        """Open a path or a record. No link is followed."""
        handle = need(function("ntfs_inode_open")(self.handle, which) if isinstance(which, int)
                      else function("ntfs_pathname_to_inode")(self.handle, None, os.fsencode(which)))
        with contextlib.ExitStack() as undo:
            undo.callback(function("ntfs_inode_close"), handle)
            yield Inode(handle, undo)

    def entries(self, path: str) -> list[Entry]:
        """List a directory."""
        with self.inode(path) as directory:
            records = directory.names()
            entries = [Entry(UNLISTED, "cloud", 0, 0)] if directory.flags & RECALL_ON_DATA_ACCESS else []

        for name, record in records.items():
            try:
                with self.inode(record) as inode:
                    entries.append(inode.entry(name))
            except OSError:
                entries.append(Entry(name, "unreadable", 0, 0))
        return entries
