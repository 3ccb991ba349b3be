# SPDX-License-Identifier: ISC
"""Writes a file of a version to standard output, or a directory as a ZIP archive."""

import json
import os
import shutil
import stat
import sys
from pathlib import Path

from .. import versions
from ..common import Command, Refused, Request
from . import browse, items


def write_archive(top: Path) -> None:
    """Write the contents of a directory, without links. Bytes that a name cannot contain are percent-encoded."""
    import zipfile  # slow to load, and rarely needed

    archive = zipfile.ZipFile(sys.stdout.buffer, "w", strict_timestamps=False)
    for entry in browse.walk(top, recursive=True):
        if entry.is_file(follow_symlinks=False) or entry.is_dir(follow_symlinks=False):
            name = os.fsencode(os.path.relpath(entry.path, top)).replace(b"\\", b"%5c")
            archive.write(entry.path, name.decode(errors="backslashreplace").replace("\\x", "%"))
    archive.close()


def write_item(request: Request) -> None:
    """Write the item in the field "path", which starts with its folder's name."""
    name, _, below = request.text("path").lstrip("/").partition("/")
    item = items.requested(Request({"name": name, "path": below}))
    path = item.under(versions.path_of(items.requested_version(request, item)))

    if items.is_directory(path):
        write_archive(path)
    elif stat.S_ISREG(path.lstat().st_mode):
        with open(path, "rb") as file:
            shutil.copyfileobj(file, sys.stdout.buffer)
    else:
        raise Refused("invalid", f'"{item}" is a link or a special file. Choose a file or a folder.')


def download(_: list[str]) -> int:
    """Run the recipe's download script."""
    try:
        write_item(Request(json.load(sys.stdin)))
        return 0
    except Refused as refusal:
        error = {"code": refusal.code, "message": refusal.text}
    except OSError as cause:
        error = {"code": "conflict", "message": f"A file cannot be read ({cause.strerror}). Try a backup instead."}

    print(json.dumps({"error": error}), file=sys.stderr)
    return 1


COMMANDS: dict[str, Command] = {"download": download}
