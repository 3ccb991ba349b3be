# SPDX-License-Identifier: ISC
"""Searches a file that may have bad sectors, where grep would stop at the first one."""
import errno
import os
from contextlib import suppress
from pathlib import Path

PAGE, CHUNK = 4096, 256 * 1024


def read_around_damage(descriptor, offset, size):
    """A page that cannot be read counts as zeros."""
    try:
        return os.pread(descriptor, size, offset)
    except OSError:
        if size == PAGE:
            return bytes(PAGE)
        return b"".join(read_around_damage(descriptor, at, PAGE) for at in range(offset, offset + size, PAGE))


def next_data(descriptor, offset):
    """Skips holes, because a repair inside an encrypted volume leaves a sparse file of hundreds of gigabytes."""
    try:
        return os.lseek(descriptor, offset, os.SEEK_DATA)
    except OSError as error:
        return None if error.errno == errno.ENXIO else offset


def has_bytes(path, wanted):
    """The daemon may delete the file meanwhile."""
    with suppress(FileNotFoundError), open(path, "rb", buffering=0) as file:
        size, at = os.fstat(file.fileno()).st_size, 0
        while at < size and (at := next_data(file.fileno(), at)) is not None:
            if wanted in read_around_damage(file.fileno(), at, CHUNK + PAGE):
                return True
            at += CHUNK
    return False


def files_with(top, wanted):
    files = (Path(folder, name) for folder, _, names in os.walk(top) for name in names if not name.endswith("sums"))
    return [str(file) for file in files if file.is_file() and has_bytes(file, wanted)]
