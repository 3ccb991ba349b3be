# SPDX-License-Identifier: ISC
"""What a NAS and a USB disk have in common."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import Literal, NamedTuple, Protocol

FAILURES = {
    "denied": "This login does not have read permission. Copy again with the NAS administrator's login.",
    "in-use": "The file is in use at the source. Close it there and copy again.",
    "vanished": "The source lists this name but cannot open it. If the file still exists, rename it and copy again.",
    "unreadable": "The source reported a read error, so its disk may be damaged. Copy again, or use a backup.",
    "link": "This is a link. If its target is not among the imported files, copy the target separately.",
    "special": "This is a device, pipe or socket, so there is nothing to copy.",
    "too-deep": "The path is too long. Move the file to a higher-level folder at the source and copy again.",
    "changed-here": 'The file here was edited or is open. The imported version is next to it, with "from" in '
                    "its name.",
    "deleted-here": "The file changed at the source but was deleted or moved here. Copy it manually if you need it.",
}


class NotTaken(Exception):
    """One file or directory cannot be copied. The argument is a key of FAILURES."""


class Unavailable(Exception):
    """The source is away, and may come back. The argument is a text for the owner, without any name."""


class Entry(NamedTuple):
    """A name in a directory of the source."""

    name: str
    kind: Literal["file", "directory", "link", "special", "unreadable"]
    size: int
    mtime_ns: int


Reader = Callable[[int], bytes]  # takes an offset, and gives nothing at the end


class Source(Protocol):
    """A tree of files that is only read. Each method may raise NotTaken or Unavailable."""

    def entries(self, path: Sequence[str]) -> list[Entry]:
        """List a directory."""

    def entry(self, path: Sequence[str]) -> Entry:
        """Look at a file again."""

    def open(self, path: Sequence[str]) -> AbstractContextManager[Reader]:
        """Open a file."""
