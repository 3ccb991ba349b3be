# SPDX-License-Identifier: ISC
"""Moving in: the actions, the status and the problems. worker.py has a job's states, and transfer.py its rules."""

import contextlib
import hashlib
import json
import time

from .. import common, folders, volume
from ..common import Action, Command, Json, Refused, Request, Status, fact, field
from . import journal, names, usb, worker, writer
from .source import Unavailable

JOBS_MAX = 64
FAILURES_IN_STATUS = 10
FAILURES_IN_ANSWER = 200
STALLED_SECONDS = 600  # longer than the restart of a NAS


def queue(job: Json) -> Json:
    """Have a job look for all that is new. Its source is tried first, so that a mistake is told at once."""
    try:
        worker.need_folder(job)
        with worker.open_source(job):
            job.update(state="waiting", cause="", is_new=True, done=0, total=0, seen=0, copied=0, renamed=0,
                       alive_at=int(time.time()))
    except Unavailable as away:
        raise Refused("not_found", str(away), "disk" if "disk" in job["source"] else "address") from None
    return {"message": "The import has started. People can keep working while it runs.", "job": job["name"]}


def start(request: Request, job: Json) -> Json:
    """Add a job. The same source and target are the same job, which remembers what it took."""
    directory = folders.directory_of(request.text("folder", common.SHARED.name))
    subfolder = [names.for_windows(name) for name in names.split_path(request.text("subfolder", ""), "subfolder")]
    if subfolder and names.key(subfolder[0]) == names.key(common.RECYCLE_BIN):
        raise Refused("invalid", "Files in the recycle bin expire. Choose another subfolder.", "subfolder")
    job.update(folder=directory.relative_to(common.DATA).parts, subfolder=subfolder)
    identity = json.dumps([job["source"], subfolder], ensure_ascii=False, sort_keys=True)
    job["name"] = "import-" + hashlib.sha256(names.key(identity).encode() + bytes(directory)).hexdigest()[:12]
    with worker.paused() as jobs:
        if job["name"] not in jobs:
            if len(jobs) >= JOBS_MAX:
                raise Refused("conflict", f"The limit is {JOBS_MAX} imports. Choose Forget for a finished one.")
            journal.remove(job["name"])
        jobs[job["name"]] = job
        return queue(job)


def from_share(request: Request) -> Json:
    """Copy from a NAS."""
    user, host, path = names.parse_address(request.text("address"))
    login = {"user": request.text("user", user).strip(), "password": request.text("password", "")}
    return start(request, {"origin": "NAS", "title": "\\".join(["", "", host, *path]), "login": login,
                           "source": {"host": host, "path": path}})


def from_usb(request: Request) -> Json:
    """Copy from a USB disk."""
    disk, path = request.text("disk"), usb.split_path(request.text("path", ""))
    found = usb.volumes().get(disk)
    if not found:
        raise Refused("not_found", usb.UNPLUGGED, "disk")
    return start(request, {"origin": "USB disk", "title": "\\".join([found["name"], *path]),
                           "source": {"disk": disk, "path": path}})


def named(jobs: dict[str, Json], request: Request) -> Json:
    """Return the job that a request names."""
    if request.text("name") not in jobs:
        raise Refused("not_found", f"There is no such import. Existing imports: {', '.join(jobs) or 'none'}.", "name")
    return jobs[request.text("name")]


def repeat(request: Request) -> Json:
    """Fetch what has changed, and what could not be taken."""
    with worker.paused() as jobs:
        return queue(named(jobs, request))


def stop(request: Request) -> Json:
    """Stop a job, until it is repeated."""
    with worker.paused() as jobs:
        job = named(jobs, request)
        if job["state"] != "done":
            job["state"] = "stopped"
    return {"message": "The import was stopped. The files copied so far are kept."}


def forget(request: Request) -> Json:
    """Remove a job, with its password and its journal."""
    with worker.paused() as jobs:
        name = named(jobs, request)["name"]
        del jobs[name]
        worker.save_jobs(jobs)  # it must not outlive its journal
        writer.Staging(name).remove()
        journal.remove(name)
    return {"message": "The import was removed from the list. The copied files are kept."}


def failures_of(job: Json, offset: int, limit: int) -> Json:
    """Count a job's failures, and describe some."""
    if not job["is_new"]:
        with contextlib.closing(journal.Journal(job["name"])) as rows:
            return {"failure_count": rows.count("failure IS NOT NULL"), "failures": rows.failures(offset, limit)}
    return {"failure_count": 0, "failures": []}


def failures(request: Request) -> Json:
    """List the next of the files that were not taken."""
    offset = str(request.fields.get("offset") or 0)
    if not offset.isdecimal() or len(offset) > 12:
        raise Refused("invalid", "The offset must be a number, 0 or greater.", "offset")
    page = failures_of(named(worker.load_jobs(), request), int(offset), FAILURES_IN_ANSWER)
    return {"message": skipped(page["failure_count"]), **page}


def files(count: int) -> str:
    """Put a number of files into words."""
    return "1 file" if count == 1 else f"{count:,} files"


def skipped(count: int) -> str:
    """Say how many files were not copied."""
    return f"{files(count)} {'was' if count == 1 else 'were'} skipped."


def message(job: Json, failure_count: int) -> str:
    """Say how far a job is, or what holds it up."""
    if job["state"] == "done":
        rest = skipped(failure_count) if failure_count else "Nothing is left to copy."
        return f"Copied {files(job['copied'])}. {rest}"
    if job["state"] == "running":
        return f"Copying: {files(job['copied'])} so far." if job["total"] else f"Counting: {files(job['seen'])} so far."
    if job["state"] == "stopped":
        return "The import was stopped. Choose Copy again to resume."
    return str(job["reason"]) if job["state"] == "failed" or job["cause"] else "The import is queued."


def describe(job: Json, folder: str) -> Json:
    """Describe a job, without its login."""
    failed = failures_of(job, 0, FAILURES_IN_STATUS)
    facts = [fact("files", "Files copied", "number", job["copied"])]
    if job["state"] == "done":
        facts.append(fact("finished", "Finished", "time", job["alive_at"]))
    if job["renamed"]:
        facts.append(fact("renamed", "Names changed for Windows", "number", job["renamed"]))
    actions = ["import-stop"] if job["state"] in worker.ACTIVE else ["import-repeat", "import-forget"]
    return {"name": job["name"], "label": f"{job['title']} to " + "\\".join([folder, *job["subfolder"]]),
            "state": job["state"], "unit": "bytes", "done": job["done"],
            "total": job["done"] if job["state"] == "done" else max(job["total"], job["done"]),
            "message": message(job, failed["failure_count"]), "facts": facts, **failed,
            "actions": actions + (["import-failures"] if failed["failure_count"] else [])}


def forms(shares: list[str]) -> list[Json]:
    """Describe the actions."""
    folder = field("folder", "Destination folder", "choice",
                   choices=[{"value": name, "label": name} for name in shares],
                   required=True, help="Anyone with access to this folder can open all the imported files, "
                   "regardless of their original permissions.")
    if common.SHARED.name in shares:
        folder["default"] = common.SHARED.name
    target = [folder, field("subfolder", "Subfolder", help="The subfolder is created if it does not exist.")]
    on_job = {"kind": "import", "entry": True, "fields": []}
    return [
        {"name": "import-share", "label": "Copy from a NAS", "kind": "import",
         "help": "Nothing on the NAS is changed. You can copy again later to pick up recent changes.",
         "fields": [field("address", "Address", required=True, help=r"For example, \\nas\documents"),
                    field("user", "User name", help="Your user name on the NAS. Leave empty if no login is needed."),
                    field("password", "Password", "secret"), *target]},
        {"name": "import-usb", "label": "Copy from a USB disk", "kind": "import", "help": "The disk is not changed.",
         "fields": [field("disk", "Disk", "choice", required=True, choices=usb.choices()),
                    field("path", "Folder on the disk", help="Leave empty to copy the whole disk."), *target]},
        {**on_job, "name": "import-repeat", "label": "Copy again",
         "help": "Copies new and changed files. Files that people have edited or deleted here are left as they are."},
        {**on_job, "name": "import-stop", "label": "Stop"},
        {**on_job, "name": "import-forget", "label": "Forget", "danger": True,
         "help": "Deletes the saved login and keeps the files. If you import the same source again, "
                 "files that were deleted here will reappear."},
        {**on_job, "name": "import-failures", "label": "Skipped files", "fields": [field("offset", "Offset")]},
    ]


def status() -> Status:
    """List the jobs and the actions."""
    shares = {directory: name for name, directory in folders.directories().items()}
    return {"actions": forms(list(shares.values())),
            "jobs": [describe(job, shares.get(common.DATA.joinpath(*job["folder"]), "a removed folder"))
                     for job in worker.load_jobs().values()]}


def problems() -> list[Json]:
    """Tell that somebody must help a job. The reason may have names, so only the job shows it."""
    jobs = worker.load_jobs().values()
    active = [job for job in jobs if job["state"] in worker.ACTIVE]
    silent = [job for job in active if time.time() - job["alive_at"] > STALLED_SECONDS]
    found = []
    if any(job["state"] == "failed" for job in jobs):
        found.append(("import-failed", "An import failed, so files are missing. See the app's page for the cause."))
    if any(job["cause"] == "room" for job in active):
        found.append(("import-no-room", "An import is waiting for disk space. It will resume when you grow the disk."))
    elif silent and (silent == active or any(job["cause"] for job in silent)):
        found.append(("import-stalled", "An import has stalled. Check that the NAS is on or the disk is plugged in."))
    return [volume.problem(code, "warning", text) for code, text in found]


ACTIONS: dict[str, Action] = {"import-share": from_share, "import-usb": from_usb, "import-repeat": repeat,
                              "import-stop": stop, "import-forget": forget, "import-failures": failures}
COMMANDS: dict[str, Command] = {"import-work": worker.work}
