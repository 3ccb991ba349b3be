# SPDX-License-Identifier: ISC
"""What a NAS and a USB disk have in common."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import Literal, NamedTuple, Protocol

FAILURES = {
    "denied": "This login may not read it. Copy again with the login of the NAS's administrator.",
    "in-use": "Somebody is working on it at the source. Close it there, and copy again.",
    "vanished": "The source lists it, but cannot open it by that name. If it is still there, rename it and copy again.",
    "unreadable": "The source cannot read it, and its disk may be damaged. Copy again, or take it from a backup.",
    "link": "It is a link to another place. Copy that place, if it is not among the files.",
    "special": "It is a device, a pipe or a socket, and has no content.",
    "too-deep": "Its path is too long. Move it further up at the source, and copy again.",
    "changed-here": 'The file here has other changes, or is open. That of the source lies beside it, with "from" in '
                    "its name.",
    "deleted-here": "It has changed at the source, but was deleted or moved here. Fetch it by hand if you need it.",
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
