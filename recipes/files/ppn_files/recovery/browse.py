# SPDX-License-Identifier: ISC
"""Lists the versions of a folder, and the files in a version."""

import json
import os
import stat
import time
from collections.abc import Iterator
from pathlib import Path

from .. import versions
from ..common import DATA, Action, Json, Request, Status, fact, field
from ..incoming import names
from . import alarms, items

# The node accepts 2,048 items and 1 MiB, and expects an answer within 45 seconds.
LISTED_MAX = 2000
LISTED_BYTES_MAX = 800_000
SEARCH_S = 30
TYPES = {stat.S_IFDIR: "folder", stat.S_IFREG: "file"}

READ_ONLY = {"read_only": True}  # keeps an action out of the pool's history
PATH_FIELD = field("path", "Subfolder or file")
VERSION_FIELD = field("version", "Version ID")


class Listing:
    """As many files as fit into an answer."""

    def __init__(self, most: int = LISTED_MAX) -> None:
        self.most = most
        self.files: list[Json] = []
        self.size = self.omitted = 0

    def add(self, file: str, **more: str) -> None:
        """List a file, or only count it if the listing is full."""
        if len(self.files) >= self.most or self.size > LISTED_BYTES_MAX * self.most // LISTED_MAX:
            self.omitted += 1
            return
        self.files.append(describe(file) | more)
        self.size += len(json.dumps(self.files[-1]))


def describe(path: str | Path) -> Json:
    """Describe a file in the same way as the listing of a backup."""
    about = os.lstat(path)
    return {"name": os.path.basename(path), "type": TYPES.get(stat.S_IFMT(about.st_mode), "other"),
            "size_bytes": about.st_size, "modified_unix_ms": max(about.st_mtime_ns // 10**6, 0) % 2**53}


def walk(top: Path, recursive: bool) -> Iterator[os.DirEntry[str]]:
    """Yield the entries of a directory, and optionally those of its subdirectories."""
    waiting = [str(top)]
    while waiting:
        with os.scandir(waiting.pop()) as entries:
            for entry in entries:
                yield entry
                if recursive and entry.is_dir(follow_symlinks=False):
                    waiting.append(entry.path)


def list_files(request: Request) -> Json:
    """List or search a directory of a version."""
    item = items.requested(request)
    root = versions.path_of(items.requested_version(request, item))
    top, wanted = item.under(root), names.key(request.text("search", ""))
    recursive = request.fields.get("recursive") is True
    if not items.is_directory(top):
        return {**describe(top), "files": [describe(top)], **READ_ONLY}

    listing, deadline, incomplete = Listing(), time.monotonic() + SEARCH_S, False
    for entry in walk(top, recursive):
        if incomplete := time.monotonic() > deadline:
            break
        if wanted in names.key(entry.name):
            where = {"path": entry.path.removeprefix(f"{root / item.directory}/")} if recursive else {}
            listing.add(entry.path, **where)

    listing.files.sort(key=lambda file: file.get("path", file["name"]))
    return {**describe(top), "files": listing.files, "omitted": listing.omitted, "incomplete": incomplete, **READ_ONLY}


def list_versions(request: Request) -> Json:
    """List the versions that contain an item, newest first, and give its path for use with a backup."""
    item = items.requested(request)
    held, suggested = alarms.held(), alarms.version_before(item.directory)

    entries = []
    for version in reversed(versions.listed()):
        facts = [fact("saved", "Saved", "time", version)]
        if version == suggested:
            facts.append(fact("before-alarm", "Before the mass change", "text", "yes"))
        if version in held:
            facts.append(fact("held", "On hold", "text", "yes"))
        if item.is_in(versions.path_of(version)):
            entries.append({"kind": "version", "name": str(version), "facts": facts})

    return {"entries": entries[:LISTED_MAX], "path": str(item.under(DATA)), **READ_ONLY,
            "message": "" if entries else f'No previous version contains "{item}".'}


def status() -> Status:
    """Describe the actions. No entry lists them, because clients offer them in their own dialogs."""
    search = [field("search", "Part of a name"), field("recursive", "Include subfolders", "flag")]
    return {"actions": [
        {"name": "version-list", "label": "List a folder's versions", "kind": "version", "entry": True,
         "fields": [PATH_FIELD]},
        {"name": "version-files", "label": "List the files in a version", "kind": "version", "entry": True,
         "fields": [PATH_FIELD, {**VERSION_FIELD, "required": True}, *search]}]}


ACTIONS: dict[str, Action] = {"version-list": list_versions, "version-files": list_files}
