# SPDX-License-Identifier: ISC
"""Receives a folder from a backup, so that it can be previewed and rolled back to like a version.

The copy is stored outside the data subvolume, where no share or version shows it. It can be used only after the whole
archive has arrived. Files share their blocks with the live ones wherever they are equal, so only differences use space.
"""

import contextlib
import fcntl
import json
import os
import sys
import tarfile
import time
from pathlib import Path
from typing import IO

from .. import common, volume
from ..common import DATA, Command, Json, Refused
from ..incoming import restore, writer
from . import jobs
from .items import Item

ROOT = jobs.FETCHED
KEEP_S = 86400
FICLONE = 0x40049409


def need(label: str, item: Item) -> None:
    """Refuse unless all of the item has been fetched under this label."""
    state = common.load("fetched")
    if state.get("label") != label or not item.under(ROOT).is_relative_to(ROOT / state["top"]) or not item.is_in(ROOT):
        raise Refused("not_found", f'"{item}" has not been fetched from that backup. Fetch it again.', "backup")


def discard() -> None:
    """Delete the copy. The caller holds jobs.LOCK."""
    if ROOT.exists():
        common.save("fetched", {})
        common.run("rm", "-rf", ROOT)


def expire(_: list[str]) -> None:
    """Delete a copy that is incomplete, or that nobody has used for a day."""
    with contextlib.suppress(Refused), common.lock(jobs.LOCK, wait=0):
        jobs.need_idle()
        if abs(time.time() - common.load("fetched").get("time", 0)) > KEEP_S:
            discard()


def has_bytes(descriptor: int, offset: int, chunk: bytes) -> bool:
    """Tell whether a file already has these bytes. A damaged block does not."""
    try:
        return os.pread(descriptor, len(chunk), offset) == chunk
    except OSError:
        return False


def store_file(path: Path, member: tarfile.TarInfo, content: IO[bytes]) -> None:
    """Start with a clone of the live file, and write only the chunks that differ."""
    live = DATA / path
    with open(ROOT / path, "w+b") as file:
        same = False
        with contextlib.suppress(OSError):
            if live.is_file() and live.stat().st_size == member.size:
                with open(live, "rb") as original:
                    fcntl.ioctl(file, FICLONE, original.fileno())
                same = True
        file.truncate(member.size)

        while chunk := content.read(writer.CHUNK_BYTES):
            if has_bytes(file.fileno(), file.tell(), chunk):
                file.seek(len(chunk), os.SEEK_CUR)
            else:
                file.write(chunk)
                same = False

        # The archive has no DOS attributes or alternate data streams, so an unchanged file keeps its present ones.
        with contextlib.suppress(FileNotFoundError):
            for name in os.listxattr(live) if same else []:
                os.setxattr(file.fileno(), name, os.getxattr(live, name))
        writer.finish(file, int(member.mtime) * 10**9 if abs(member.mtime) < restore.MTIME_MAX else 0)


def unpack(stream: IO[bytes]) -> tuple[Path, int]:
    """Unpack an archive of one item, without its links. Return the item's path and the number of files."""
    top, files = None, 0
    for member, content in restore.members(stream):
        folder, parts = restore.split(member.name) or ([], [])
        path = Path(*folder, *parts)
        top = top or path
        if not folder or not path.is_relative_to(top) or not (parts or member.isdir()):
            raise Refused("invalid", "A rollback needs one shared folder, or an item in it. Choose another path.")
        if member.size > sys.maxsize:
            raise tarfile.ReadError("a size is too large")

        (ROOT / path.parent).mkdir(parents=True, exist_ok=True)
        if member.isdir():
            (ROOT / path).mkdir(exist_ok=True)
            common.adopt(ROOT / path)
        elif content:
            store_file(path, member, content)
            files += 1

    if top is None:
        raise tarfile.ReadError("it is empty")
    return top, files


def receive(label: str, stream: IO[bytes]) -> Json:
    """Replace the copy with the content of an archive."""
    common.need_volume()
    jobs.need_idle()
    with common.lock(jobs.LOCK, wait=600), contextlib.ExitStack() as on_failure:
        jobs.need_idle()
        discard()
        on_failure.callback(discard)
        ROOT.mkdir(mode=0o700)
        top, files = unpack(stream)

        volume.sync()
        common.save("fetched", {"label": label, "top": str(top), "time": int(time.time())})
        on_failure.pop_all()

    while stream.read(writer.CHUNK_BYTES):  # The sender must not fail at the archive's padding.
        pass
    return {"restored": 0, "staged": files}


def main(arguments: list[str]) -> int:
    """Read the archive from standard input. The argument is its label."""
    try:
        print(json.dumps(receive("".join(arguments), sys.stdin.buffer)))
    except (Refused, OSError, tarfile.TarError) as error:
        refusal = restore.explain(error)
        print(json.dumps({"error": {"code": refusal.code, "message": refusal.text}}))
        return 1
    return 0


COMMANDS: dict[str, Command] = {"fetch": main, "fetch-expire": expire}
