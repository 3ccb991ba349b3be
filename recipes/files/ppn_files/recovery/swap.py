# SPDX-License-Identifier: ISC
"""Carries out a rollback: copies the earlier tree with reflinks, and swaps it with the live one in a single rename.

    step                                          after a power cut
    1. copy the earlier tree to STAGED            start again
    2. close the folder, and save a version       start again, because people may have written since
    3. record that version and STAGED's inode     the same, as long as STAGED has that inode
    4. swap, and reopen the folder                STAGED has another inode, so the job is done

Invariants: users see either the old tree or the new one, and the version of step 2 has every write to the old one.
"""

import os
from pathlib import Path

from .. import common, samba, store, versions, volume
from ..common import DATA, Refused
from ..incoming.writer import LIBC, check
from . import fetched, jobs
from .items import Item, is_directory
from .jobs import Job

WORK = DATA / ".rollback"  # A rename cannot leave the subvolume.
STAGED = WORK / "tree"
RENAME_EXCHANGE = 2


def staged_inode() -> int:
    """Return the inode of STAGED, or 0 if it does not exist."""
    return STAGED.lstat().st_ino if os.path.lexists(STAGED) else 0


def is_swapped(job: Job) -> bool:
    """Tell whether step 4 has happened."""
    return job.staged is not None and job.staged != staged_inode()


def clean() -> None:
    """Delete an unfinished copy, or the tree that was replaced."""
    if WORK.exists():
        common.run("rm", "-rf", WORK)


def missing_parents(item: Item) -> list[Path]:
    """Return the directories that must be created above the item, from the top down."""
    missing = [path for path in reversed(item.under(DATA).parents) if not is_directory(path)]
    if missing and os.path.lexists(missing[0]):
        raise Refused("conflict", f'"{missing[0].name}" is no longer a folder. Rename it, or roll back its parent.')
    return missing


def exchange(job: Job, item: Item) -> None:
    """Make the staged tree the live one."""
    live = item.under(DATA)
    if job.existed and job.removes:
        live.rename(STAGED)
    elif job.existed:
        check(LIBC.renameat2(-1, bytes(STAGED), -1, bytes(live), RENAME_EXCHANGE))
    elif not job.removes:
        for path in missing_parents(item):
            store.make_directory(path)
        STAGED.rename(live)


def count_swap(item: Item) -> None:
    """Invalidate the results of earlier imports into the folder, whose files the swap may remove."""
    swaps = common.load("swaps")
    common.save("swaps", swaps | {item.directory: swaps.get(item.directory, 0) + 1})


def run(job: Job) -> None:
    """Run or resume a rollback or an undo."""
    if is_swapped(job):
        volume.sync()
        return
    if job.staged is not None:
        job.staged = None
        jobs.save(job)

    item = Item(**job.item)
    clean()
    WORK.mkdir(mode=0o700)
    if not job.removes:
        source = item.under(versions.path_of(job.versions[0]) if job.versions else fetched.ROOT)
        # With --archive alone, cp ignores a failure to copy extended attributes.
        common.run("cp", "--archive", "--preserve=xattr", "--reflink=always", "--no-target-directory", source, STAGED)

    with samba.closed([folder.name for folder in store.read().shared() if folder.directory == item.directory]):
        with common.lock("versions", wait=3600):
            job.undo, job.staged, job.existed = versions.add(), staged_inode(), item.is_in(DATA)
            jobs.save(job)
        count_swap(item)
        exchange(job, item)
        volume.sync()
