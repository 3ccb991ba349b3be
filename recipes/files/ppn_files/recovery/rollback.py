# SPDX-License-Identifier: ISC
"""The actions that preview, start and undo a rollback or start a purge, and the status of their jobs."""

import dataclasses

from .. import common, versions, volume
from ..common import DATA, Action, Json, Refused, Request, Status, fact, field
from . import fetched, items, jobs, preview, purge, swap
from .browse import PATH_FIELD, READ_ONLY, VERSION_FIELD
from .items import Item
from .jobs import Job

LABELS = {"rollback": "Rollback of {}", "undo": "Undo of the rollback of {}", "purge": "Purge of {}"}
OUTCOMES = {"rollback": "The rollback is complete.",
            "undo": "The files are as they were before the rollback.",
            "purge": "The files were removed from the previous versions. Existing backups still contain them."}


def requested_source(request: Request) -> tuple[Item, list[int]]:
    """Return the item to roll back, and its source in the form of Job.versions."""
    item, backup = items.requested(request), request.text("backup", "")
    if bool(backup) == bool(request.text("version", "")):
        raise Refused("invalid", "Choose either a version or a backup.", "version")

    swap.missing_parents(item)
    if backup:
        fetched.need(backup, item)
        return item, []
    return item, [items.requested_version(request, item)]


def show_preview(request: Request) -> Json:
    """Say what a rollback would change."""
    item, source = requested_source(request)
    return preview.compare(item, versions.path_of(source[0]) if source else fetched.ROOT) | READ_ONLY


def roll_back(request: Request) -> Json:
    """Start a rollback. The lock keeps its source in place until the job is stored."""
    with common.lock(jobs.LOCK if request.text("backup", "") else "versions"):
        item, source = requested_source(request)
        name = jobs.start(Job("rollback", dataclasses.asdict(item), source))
    return {"message": f'Rolling back "{item}".', "job": name}


def undo_version(job: Job) -> int | None:
    """Return the version that can undo a job, unless it has been removed or purged since."""
    if job.kind != "rollback" or job.state != "done" or job.undo is None:
        return None
    root = versions.path_of(job.undo)
    return job.undo if root.exists() and Item(**job.item).is_in(root) == job.existed else None


def requested_rollback(request: Request) -> tuple[Job, int]:
    """Find a rollback by its job's name, or the last one of an item. Return it with the version that undoes it."""
    common.need_volume()
    jobs.need_idle()
    found = [job for job in jobs.read() if job.name == request.text("name")]
    if not found or "path" in request.fields:  # A folder can have the same name as a job.
        path = items.requested(request).under(DATA)
        found = [job for job in jobs.read()
                 if (job.kind, job.state) == ("rollback", "done") and Item(**job.item).under(DATA) == path]

    if not found or (version := undo_version(found[-1])) is None:
        raise Refused("not_found", "There is no such rollback, or the files that it replaced are gone. "
                      "You can still roll back to another version.", "name")
    return found[-1], version


def undo(request: Request) -> Json:
    """Start to undo a rollback."""
    with common.lock("versions"):
        job, version = requested_rollback(request)
        name = jobs.start(Job("undo", job.item, [version], parent=job.name, removes=not job.existed))
    return {"message": f'Undoing the rollback of "{Item(**job.item)}".', "job": name}


def free_space(request: Request) -> Json:
    """Start to purge what a rollback replaced, from the versions between its source and the rollback itself."""
    job, last = requested_rollback(request)
    if not job.versions:
        raise Refused("conflict", "This rollback used a backup, so the versions may have the only copy of later work. "
                      "Grow the disk, or wait for the versions to expire.")

    affected = [version for version in versions.listed() if job.versions[0] < version < last] + [last]
    purge.need_released(affected)
    name = jobs.start(Job("purge", job.item, affected, parent=job.name))
    return {"message": "Deleting the replaced files.", "job": name}


def start_purge(request: Request) -> Json:
    """Start to purge an item from all versions."""
    item = items.requested(request)
    if not item.parts:
        raise Refused("invalid", "Enter the file or subfolder to purge.", "path")
    if item.is_in(DATA):
        raise Refused("conflict", f'"{item}" is still in the folder, so the next version would contain it again. '
                      "Move it to where it belongs first.", "path")

    affected = [version for version in versions.listed() if purge.copies(item, version)]
    if not affected and not purge.recycled(item, DATA):
        raise Refused("not_found", f'No previous version contains "{item}". Check the path.', "path")
    purge.need_released(affected)
    return {"message": f'Purging "{item}".', "job": jobs.start(Job("purge", dataclasses.asdict(item), affected))}


def forget(request: Request) -> Json:
    """Remove a finished job from the list."""
    with jobs.change() as listed:
        job = next((job for job in listed if job.name == request.text("name") and job.state != "running"), None)
        if job is None:
            raise Refused("not_found", "No finished rollback or purge has that name. Check the list of jobs.", "name")
        listed.remove(job)
    return {"message": "It was removed from the list."}


def describe(job: Job) -> Json:
    """Describe a job for the status."""
    facts = [fact("started", "Started", "time", job.started)]
    if job.kind == "rollback" and job.versions:
        facts.append(fact("version", "Version", "time", job.versions[0]))

    actions = [] if job.state == "running" else ["rollback-forget"]
    if undo_version(job) is not None:
        actions += ["rollback-undo", *(["rollback-free"] if job.versions and job.existed else [])]

    failed = "The purge is incomplete." if job.kind == "purge" else "Nothing was changed."
    messages = {"running": "This continues even if the app restarts.", "done": OUTCOMES[job.kind],
                "failed": f"{failed} {job.error}"}
    label = "Cleanup after the rollback of {}" if job.kind == "purge" and job.parent else LABELS[job.kind]
    return {"name": job.name, "kind": "version", "label": label.format(Item(**job.item)), "state": job.state,
            "message": messages[job.state], "facts": facts, "actions": actions}


def status() -> Status:
    """List the jobs, newest first, and describe the actions."""
    source = [PATH_FIELD, VERSION_FIELD, field("backup", "Label of a fetched backup")]
    forms: list[Json] = [
        {"name": "rollback-preview", "label": "Preview a rollback", "fields": source},
        {"name": "folder-rollback", "label": "Roll back", "fields": source, "danger": True,
         "help": "People who have the folder open are disconnected for a moment. You can undo the rollback."},
        {"name": "rollback-undo", "label": "Undo",
         "help": "The files return to how they were just before the rollback. Work done since then is kept in a "
                 "previous version. People who have the folder open are disconnected for a moment."},
        {"name": "rollback-free", "label": "Delete the replaced files", "danger": True,
         "help": "This frees disk space by deleting everything that the rollback replaced from the previous versions, "
                 "including any real work. You can no longer undo the rollback afterwards."},
        {"name": "rollback-forget", "label": "Remove from the list", "danger": True,
         "help": "No files are changed, but a rollback can only be undone while it is listed."},
        {"name": "version-purge", "label": "Purge", "fields": [{**PATH_FIELD, "required": True}], "danger": True,
         "help": "The item is permanently deleted from all previous versions of this folder and from its recycle bin. "
                 "Existing backups still contain it."}]
    return {"jobs": [describe(job) for job in reversed(jobs.read())],
            "actions": [{"kind": "version", "entry": True, "fields": [], **form} for form in forms]}


def problems() -> list[Json]:
    """Warn if the last job failed, because the owner may not have waited for it."""
    return [volume.problem("rollback-failed", "warning", f"The last {job.kind} failed. See Previous versions.")
            for job in jobs.read()[-1:] if job.state == "failed"]


ACTIONS: dict[str, Action] = {"rollback-preview": show_preview, "folder-rollback": roll_back, "rollback-undo": undo,
                              "rollback-free": free_space, "rollback-forget": forget, "version-purge": start_purge}
