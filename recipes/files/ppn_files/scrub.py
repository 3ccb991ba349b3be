# SPDX-License-Identifier: ISC
"""Verifies the volume's checksums every month, and names the files that are damaged. It runs as files-scrub.

The kernel scrubs one block group per call, because the volume cannot be frozen for a backup during a call.
"btrfs scrub" makes a single call, which would block all writes from the attempted freeze until its end, hours later.

    Event                               Result
    One copy of the metadata is bad     The kernel repairs it from the other.
    A block cannot be repaired          All files are read to find it. The kernel's log omits names when there are many.
    No current file has the bad block   It belongs to a version or a recycle bin, which is a warning.
    A power cut                         The next run continues at the same block group, or repeats the search.
    The scrub itself fails              The problem scrub-failed stays until a later run succeeds.
"""

import contextlib
import errno
import fcntl
import functools
import itertools
import mmap
import os
import struct
import subprocess
import time
from collections.abc import Iterator

from . import common, store, subvolume, volume
from .common import DATA, VOLUME, Action, Command, Json, Request, Status, fact

INTERVAL_S = 30 * 86400
STORED_MAX = 10000  # If more files are damaged, the next scrub lists the rest.
SHOWN_MAX = 200
RECHECK_S = 3  # in each report; the remaining files stay listed until the next one
READ_BYTES = 1 << 20
DAMAGE = (errno.EIO, errno.EUCLEAN)

# From linux/btrfs.h and linux/btrfs_tree.h.
BTRFS_IOC_TREE_SEARCH, BTRFS_IOC_SCRUB = 0xD0009411, 0xC400941B
DEVICE_ID, DEV_TREE, DEV_EXTENT_KEY, U64_MAX = 1, 4, 204, 2**64 - 1
SEARCH_KEY = struct.Struct("=7Q3I4028x")  # the tree; ranges of objectid, offset, transid and type; nr_items
SEARCH_RESULT = struct.Struct("=64xI52xQ")  # nr_items, and the offset of the first item
SCRUB_RANGE = struct.Struct("=3Q1000x")  # devid, start, end
SCRUB_RESULT = struct.Struct("=120x2Q")  # uncorrectable_errors, corrected_errors


def _ioctl(request: int, arguments: bytes, result: struct.Struct) -> tuple[int, ...]:
    buffer = bytearray(arguments)
    with subvolume.opened(VOLUME) as descriptor:
        fcntl.ioctl(descriptor, request, buffer)
    return result.unpack_from(buffer)


def _next_group(position: int) -> int | None:
    """Return the offset on the device of the first block group that begins at or after this one."""
    key = SEARCH_KEY.pack(DEV_TREE, DEVICE_ID, DEVICE_ID, position, U64_MAX, 0, U64_MAX, *[DEV_EXTENT_KEY] * 2, 1)
    found, offset = _ioctl(BTRFS_IOC_TREE_SEARCH, key, SEARCH_RESULT)
    return offset if found else None


@functools.cache
def _aligned_buffer() -> mmap.mmap:
    """Return a buffer for O_DIRECT. Its pages must be present, or btrfs silently reads from the cache instead."""
    buffer = mmap.mmap(-1, READ_BYTES)
    buffer.write(bytes(READ_BYTES))
    return buffer


def find_damage(path: str, flags: int = os.O_DIRECT, directory: int | None = None, at: int | None = None) -> int | None:
    """Read a regular file, or only its part at one offset, and return the offset of the first part that is damaged.

    The cache may still have a good copy of a bad block. O_DIRECT neither reads that copy nor drops it.
    """
    offset = at or 0
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | flags, dir_fd=directory)
        try:
            while (count := os.preadv(descriptor, [_aligned_buffer()], offset)) and at is None:
                offset += count
        finally:
            os.close(descriptor)
    except OSError as error:
        return offset if error.errno in DAMAGE else None
    return None


def _search() -> Iterator[tuple[str, int]]:
    """Yield each damaged file or directory outside the recycle bins, with the offset of its damage."""
    pending = [str(DATA / folder.directory) for folder in store.read().folders]
    bins = {f"{path}/{common.RECYCLE_BIN}" for path in pending}
    while pending:
        directory = pending.pop()
        try:
            with os.scandir(directory) as entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False) and entry.path not in bins:
                        pending.append(entry.path)
                    elif entry.is_file(follow_symlinks=False) and (offset := find_damage(entry.path)) is not None:
                        yield os.path.relpath(entry.path, DATA), offset
        except OSError as error:
            if error.errno in DAMAGE:
                yield os.path.relpath(directory, DATA), 0


def _change_time(path: str) -> int | None:
    """Return a file's ctime, 0 if even that cannot be read, or None if the file is gone."""
    try:
        return os.lstat(DATA / path).st_ctime_ns
    except OSError as error:
        return 0 if error.errno in DAMAGE else None


def damaged() -> list[str]:
    """Return the files that are still damaged, relative to DATA.

    A file that has changed is read again at the damaged offset, because a rollback or a partial save keeps bad blocks.
    """
    if not common.load("damaged") or not common.is_mounted():
        return []

    with common.lock("scrub-state"):
        before, files, deadline = common.load("damaged"), {}, time.monotonic() + RECHECK_S
        for path, known in before.items():
            changed = _change_time(path)
            if changed is not None and (changed == known["changed"] or time.monotonic() > deadline):
                files[path] = known
            elif find_damage(str(DATA / path), at=known["offset"]) is not None:
                files[path] = known | {"changed": changed}

        if files != before:
            with contextlib.suppress(OSError):
                common.save("damaged", files)
    return list(files)


def _update(**changes: object) -> None:
    with common.lock("scrub-state"):
        state = common.load("scrub")
        if any(state.get(key) != value for key, value in changes.items()):
            common.save("scrub", state | changes)


def _new_progress() -> Json:
    return {"position": 0, "bad": 0, "repaired": 0}


def _scrub(progress: Json, bad_before: int) -> None:
    _update(progress=progress, failed=False)
    volume.sync()
    while (offset := _next_group(progress["position"])) is not None:
        began = time.monotonic()
        bad, repaired = _ioctl(BTRFS_IOC_SCRUB, SCRUB_RANGE.pack(DEVICE_ID, offset, offset + 1), SCRUB_RESULT)
        progress = {"position": offset + 1, "bad": progress["bad"] + bad, "repaired": progress["repaired"] + repaired}
        _update(progress=progress)
        time.sleep(time.monotonic() - began)  # leaves half of the disk's time to the office

    paths = itertools.islice(_search(), STORED_MAX if progress["bad"] else 0)
    files = {path: {"offset": offset, "changed": _change_time(path)} for path, offset in sorted(paths)}
    with common.lock("scrub-state"):
        common.save("damaged", files)

    # A replaced file leaves its bad blocks in the versions for a while, so only additional ones raise a warning.
    if not progress["bad"] or progress["bad"] > bad_before:
        _update(warns=progress["bad"] > 0 and not files)
    _update(progress=None, requested=False, finished=int(time.time()),
            bad=progress["bad"], repaired=progress["repaired"])


def work(_: list[str]) -> None:
    """Duplicate the metadata of an older volume, and scrub if that is due, requested or unfinished."""
    common.need_volume()
    with common.lock("scrub", wait=INTERVAL_S):
        try:
            _update(single_metadata=not volume.duplicate_metadata())
            state = common.load("scrub")
            if state.get("progress") or abs(time.time() - state.get("finished", 0)) >= INTERVAL_S:
                _scrub(state.get("progress") or _new_progress(), state.get("bad", 0))
            _update(failed=False)
        except (OSError, subprocess.SubprocessError):
            with contextlib.suppress(OSError):
                _update(failed=True)
            raise


def start(_: Request) -> Json:
    """Scrub now, in the background."""
    common.need_volume()
    _update(progress=common.load("scrub").get("progress") or _new_progress(), failed=False, requested=True)
    if common.has_systemd():
        common.run("systemctl", "--no-block", "restart", "files-scrub")
    else:
        subprocess.Popen(["files", "scrub"], start_new_session=True,
                         stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return {"message": "The files are being checked. People can keep working."}


def dismiss(_: Request) -> Json:
    """End the warning about damage outside the current files."""
    _update(warns=False)
    return {"message": "You will be warned again if more damage is found."}


def problems() -> list[Json]:
    """Report damage. These messages are sent as alerts, so only the status names the files."""
    state, found = common.load("scrub"), []
    if count := len(damaged()):
        subject, them = ("1 file is", "it") if count == 1 else (f"{count} files are", "them")
        found.append(volume.problem("files-damaged", "error", f"{subject} damaged and cannot be read. Restore {them} "
                                    "from a backup, and check the health of the machine's disk."))
    if state.get("warns"):
        found.append(volume.problem("versions-damaged", "warning", "Damage was found in previous versions or deleted "
                                    "files. All current files are readable. Check the health of the machine's disk.",
                                    action="scrub-dismiss"))
    if state.get("failed"):
        found.append(volume.problem("scrub-failed", "warning", "The check for damaged files could not finish. "
                                    "Try again, and restart the app if it fails again.", action="scrub-start"))
    if state.get("single_metadata"):
        found.append(volume.problem("metadata-single", "warning", "The index of the files has no second copy yet, "
                                    "which needs free space. Grow the disk. PPN tries again every night."))
    return found


def _jobs(state: Json) -> list[Json]:
    """List only a scrub that was requested, because "ppn app --wait" waits for every job."""
    if not state.get("progress") or not state.get("requested"):
        return []
    total = volume.space(VOLUME)[1]
    return [{"name": "scrub", "kind": "scrub", "label": "Checking the files",
             "state": "failed" if state.get("failed") else "running",
             "done": min(state["progress"]["position"], total), "total": total, "unit": "bytes"}]


def status() -> Status:
    """Describe the last scrub, and list the damaged files by their paths in a backup."""
    state, paths = common.load("scrub"), damaged()
    facts = [fact("scrub-time", "Last checked", "time", state["finished"]),
             fact("scrub-damaged", "Damaged files", "number", len(paths))] if "finished" in state else []
    if state.get("progress") and not state.get("requested") and not state.get("failed"):
        facts.append(fact("scrub-running", "Monthly check", "text", "In progress"))
    if state.get("repaired"):
        facts.append(fact("scrub-repaired", "Blocks repaired", "number", state["repaired"]))

    actions = [{"name": "scrub-start", "label": "Check the files now", "kind": "scrub", "fields": [],
                "help": "All files and previous versions are compared with their checksums, which can take hours. "
                        "This also happens automatically every 30 days."}]
    if state.get("warns"):
        actions.append({"name": "scrub-dismiss", "label": "Dismiss the warning", "kind": "scrub", "fields": [],
                        "help": "If you need an earlier version that does not open, restore it from a backup."})
    return {"facts": facts, "actions": actions, "jobs": _jobs(state),
            "entries": [{"kind": "damaged", "name": path} for path in paths[:SHOWN_MAX]]}


ACTIONS: dict[str, Action] = {"scrub-start": start, "scrub-dismiss": dismiss}
COMMANDS: dict[str, Command] = {"scrub": work}
