# SPDX-License-Identifier: ISC
"""The service that runs the jobs, one at a time. It starts at each boot, and ends when no job is left.

    waiting -> running -> done
                       -> waiting   the source is unavailable or the volume is full; it retries automatically
                       -> failed    only the owner can help, as with a changed password

Only one process changes the jobs: an action stops the service first, which is as harmless as a power cut.
"""

import contextlib
import errno
import math
import sqlite3
import time
from collections.abc import Callable, Iterator

from .. import common, folders
from ..common import Json, Refused
from . import share, usb
from .journal import Journal
from .source import Source, Unavailable
from .transfer import Transfer, available_bytes

SERVICE = "files-import.service"
ACTIVE = ("running", "waiting")  # a job that was interrupted keeps its turn
RETRY_SECONDS_MAX = 30


def load_jobs() -> dict[str, Json]:
    """Return the jobs by name. They hold the passwords of their sources."""
    return dict(common.load("imports").get("jobs", {}))


def save_jobs(jobs: dict[str, Json]) -> None:
    """Store the jobs."""
    common.save("imports", {"version": 1, "jobs": jobs})


@contextlib.contextmanager
def paused() -> Iterator[dict[str, Json]]:
    """Let an action change the jobs. The service already waits for the lock, in case the action is killed."""
    with common.lock("import-action"), contextlib.ExitStack() as held:
        try:
            common.run("systemctl", "stop", SERVICE)
            held.enter_context(common.lock("import"))
        finally:
            common.run("systemctl", "restart", "--no-block", SERVICE)
        jobs = load_jobs()
        yield jobs
        save_jobs(jobs)


def open_source(job: Json) -> contextlib.AbstractContextManager[Source]:
    """Connect to a job's NAS, or mount its disk."""
    return usb.opened(job["source"]) if "disk" in job["source"] else share.opened(job["source"], job["login"])


def need_folder(job: Json) -> None:
    """Refuse to fill a folder that nobody can open."""
    if not common.is_mounted():
        raise Unavailable("The volume with the folders is not mounted. Restart the app.")
    if common.DATA.joinpath(*job["folder"]) not in folders.directories().values():
        raise Refused("conflict", "The destination folder was removed. Restore it and copy again.")


def attempt(job: Json, save: Callable[[], None]) -> None:
    """Run a job until it is done or cannot continue, and note why."""
    stuck_at = job["done"] if job["cause"] == "room" else None

    def report() -> None:
        need_folder(job)
        # A job waits for space until it gets further. Otherwise each retry would withdraw the problem for a moment.
        if job["done"] != stuck_at or job.get("is_comparing"):
            job.update(state="running", cause="", alive_at=int(time.time()))
        save()

    try:
        need_folder(job)
        with contextlib.closing(Journal(job["name"])) as journal, open_source(job) as source:
            Transfer(job, journal, source, report).run()
            files, size = journal.source_totals()
            job["account"] = {"at": job["alive_at"], "files": files, "bytes": size, "shares": source.shares()}
            job.update(state="done", renamed=journal.count("note = 'renamed'"))
    except Unavailable as away:
        job.update(state="waiting", cause="source", reason=f"{away} The import will then resume automatically.")
    except Refused as refusal:
        job.update(state="failed", reason=refusal.text)
    except (OSError, sqlite3.Error) as error:
        if isinstance(error, OSError) and error.errno == errno.ENOSPC:
            missing_gib = max(job["total"] - job["done"] - available_bytes(), 0) // 2**30 + 1
            job.update(state="waiting", cause="room", reason=f"The files need up to {missing_gib} GiB more space. "
                       "Grow the disk, and the import will resume automatically.")
        else:
            job.update(state="failed", reason=f"The files cannot be stored ({error}). Restart the app, and copy again.")
    save()


def work(_: list[str]) -> None:
    """Run the jobs until none is left."""
    with common.lock("import", wait=math.inf):
        jobs = load_jobs()
        pause = 0
        while active := [job for job in jobs.values() if job["state"] in ACTIVE]:
            time.sleep(pause)
            before = sum(job["done"] for job in active)
            for job in sorted(active, key=lambda job: ACTIVE.index(job["state"])):
                attempt(job, lambda: save_jobs(jobs))
            pause = 1 if sum(job["done"] for job in active) > before else min(pause + 1, RETRY_SECONDS_MAX)
