# SPDX-License-Identifier: ISC
"""Runs the unfinished rollback or purge. systemd starts this for each job, and at every boot."""

import contextlib
import errno
import math
import os
import subprocess

from .. import common, versions
from ..common import Command, Refused
from . import fetched, jobs, purge, reserve, swap
from .jobs import Job

FAILURES = (Refused, OSError, subprocess.CalledProcessError)


def explain(error: Exception) -> str:
    """Say why a job failed."""
    if isinstance(error, Refused):
        return error.text
    cause = str(error.stderr if isinstance(error, subprocess.CalledProcessError) else error).strip()
    if os.strerror(errno.ENOSPC) in cause:
        return "There is not enough disk space. Grow the disk, and try again."
    return f"The cause was: {cause[-300:]}. Try again, and restart the app if it fails again."


def attempt(job: Job) -> None:
    """Run a job. A volume can run out of metadata space without looking full, so a failure also frees the reserve."""
    run = purge.run if job.kind == "purge" else swap.run
    if versions.is_short():
        reserve.release()
    try:
        run(job)
    except (OSError, subprocess.CalledProcessError):
        if not reserve.release():
            raise
        run(job)


def finish(job: Job) -> None:
    """Run a job, and record its outcome."""
    try:
        attempt(job)
        job.state = "done"
    except FAILURES as error:
        if swap.is_swapped(job):
            raise  # The swap may not be on the disk. The next run finds out.
        job.state, job.error, job.undo = "failed", explain(error), None
    jobs.save(job)

    if job.state == "done" and job.kind == "rollback" and not job.versions:
        fetched.discard()


def work(_: list[str]) -> None:
    """Finish the job, if there is one, and clean up."""
    common.need_volume()
    with common.lock(jobs.LOCK, wait=math.inf):
        if job := jobs.running():
            finish(job)

        if job or swap.WORK.exists():
            swap.clean()
            # A file is watched only while a version has its inode. Restored files have new inodes, and a purged
            # item may live on in another folder.
            with contextlib.suppress(*FAILURES):
                versions.take()


COMMANDS: dict[str, Command] = {"rollback-work": work}
