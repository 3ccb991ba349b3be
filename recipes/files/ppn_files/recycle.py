# SPDX-License-Identifier: ISC
"""Empties the recycle bins, which Samba fills."""

import contextlib
import os
import subprocess
import time
from pathlib import Path

from . import common, store
from .common import DATA, Action, Command, Json, Request, Status, fact

KEEP_DAYS = 30
DELETING = DATA / ".deleting"  # A rename cannot leave the subvolume.
ROOM_NOTE = "The room becomes free when the last version with these files has expired."


def bins() -> list[Path]:
    """Return the recycle bins of the shared folders."""
    paths = (DATA / folder.directory / common.RECYCLE_BIN for folder in store.read().shared())
    return [path for path in paths if path.is_dir() and not path.is_symlink()]


def discard(paths: list[Path]) -> None:
    """Take directories away at once, and delete them in the background. If that is cut, expire() finishes it."""
    batch = DELETING / os.urandom(8).hex()
    batch.mkdir(mode=0o700, parents=True)
    for number, path in enumerate(paths):
        with contextlib.suppress(FileNotFoundError):
            path.rename(batch / str(number))
    subprocess.Popen(["sh", "-c", 'rm -rf "$1" && rmdir "$2"', "sh", batch, DELETING], start_new_session=True,
                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def expire(_: list[str]) -> None:
    """Delete what has been in a bin for KEEP_DAYS.

    A file's own times do not tell that, if somebody has dragged its folder there. So the days count from the run that
    first saw the file.
    """
    common.need_volume()
    common.run("rm", "-rf", DELETING, check=False)
    now = int(time.time())
    first_seen = common.load("recycle")
    kept = {}
    for path in bins():
        listing = subprocess.run(["find", path, "!", "-type", "d", "-printf", r"%i:%C@ %p\0"], stdout=subprocess.PIPE)
        for line in os.fsdecode(listing.stdout).split("\0")[:-1]:
            key, file = line.split(" ", 1)
            kept[key] = min(first_seen.get(key, now), now)
            if now - kept[key] >= KEEP_DAYS * 86400:
                with contextlib.suppress(OSError):  # Somebody may have taken it out meanwhile.
                    os.unlink(file)
                    del kept[key]
        # Samba deletes a file for good if the directory that it has just made for it is gone.
        common.run("find", path, "-mindepth", "1", "-type", "d", "-empty", "-cmin", "+60", "-delete", check=False)
    if kept != first_seen:
        common.save("recycle", kept)


def empty(_: Request) -> Json:
    """Empty all recycle bins."""
    common.need_volume()
    discard(bins())
    return {"message": f"The recycle bins are empty. {ROOM_NOTE}"}


def status() -> Status:
    """Describe the recycle bins."""
    return {"facts": [fact("recycle-days", "Days in the recycle bin", "number", KEEP_DAYS)],
            "actions": [{"name": "recycle-empty", "label": "Empty the recycle bins", "kind": "version", "danger": True,
                         "help": "This empties the bin of every folder, also of people's own.", "fields": []}]}


ACTIONS: dict[str, Action] = {"recycle-empty": empty}
COMMANDS: dict[str, Command] = {"recycle-expire": expire}
