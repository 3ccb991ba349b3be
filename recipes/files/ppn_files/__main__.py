# SPDX-License-Identifier: ISC
"""The commands that the recipe's scripts and timers run."""

import errno
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from . import address, common, convert, folders, people, recycle, scanners, scrub, sizes, store, versions, volume
from .changes import search
from .common import Command, Json, Refused, Request
from .incoming import jobs, restore
from .recovery import access, alarms, browse, download, exemptions, fetched, rollback, suspensions, watch, worker

# Each may have status(), a cheap problems(), ACTIONS and COMMANDS. The pool sees only the first three problems.
MODULES = [alarms, volume, convert, folders, people, address, sizes, versions, recycle, jobs, restore, watch, browse,
           download, rollback, fetched, worker, scanners, scrub, suspensions, access, search, exemptions]
ACTIONS_OF_PEOPLE = {"password-reset", "password-choose"}
FAILURES = (Refused, OSError, subprocess.SubprocessError)


def offered(name: str) -> list[Any]:
    """Return what the modules have under this name."""
    return [getattr(module, name) for module in MODULES if hasattr(module, name)]


def explain(error: Exception) -> Refused:
    """Describe one of FAILURES."""
    if isinstance(error, Refused):
        return error
    if isinstance(error, OSError) and error.errno == errno.ENOSPC:
        return Refused("conflict", "The disk is full. Grow it, and try again.")
    cause = str(error)
    if isinstance(error, subprocess.CalledProcessError):
        cause = f"{error.cmd[0]} failed: {os.fsdecode(error.stderr or error.stdout or '').strip()[-500:]}"
    return Refused("conflict", f"The action failed ({cause}). Try again, and restart the app if it fails again.")


def setup(_: list[str]) -> None:
    """Set everything up. It can be repeated."""
    try:
        common.account_ids()
    except KeyError:
        common.run("useradd", "--system", "--user-group", "--no-create-home", "--shell", "/usr/sbin/nologin",
                   common.ACCOUNT)
    convert.setup()
    folders.setup()


def problems() -> Iterator[Json]:
    """Yield the problems one module at a time, so that an alarm is reported even if a later module fails or hangs."""
    for find in offered("problems"):
        yield from find()


def status(_: list[str]) -> None:
    """Print the status of all modules."""
    merged: Json = {"facts": [], "entries": [], "actions": [], "jobs": [], "problems": list(problems())}
    for part in offered("status"):
        for key, items in part().items():
            merged[key] += items
    print(json.dumps(merged))


def report(arguments: list[str]) -> None:
    """Print the disk space and the problems, as the runner passes them on. An argument is the runner's PPN_SYNC."""
    if arguments:
        try:
            store.set_sync(arguments == ["yes"])
            volume.commit_often(arguments == ["yes"])
        except FAILURES:
            print("problem sync-not-applied warning The folders do not use the new replication setting yet.")
    if usage := volume.usage():
        print("usage", *usage)
    for problem in problems():
        print("problem", problem["code"], problem["severity"], problem.get("brief", problem["message"]), flush=True)


def run_action(name: str, person: str, text: bytes) -> Json:
    """Run an action with the fields in this JSON text."""
    actions: dict[str, common.Action] = {key: each for table in offered("ACTIONS") for key, each in table.items()}
    if name not in actions:
        raise Refused("not_found", f'There is no action "{name}". Available actions: {", ".join(sorted(actions))}.')
    if person and name not in ACTIONS_OF_PEOPLE:
        raise Refused("denied", "Only the owner can do that.")
    try:
        fields = json.loads(text.strip() or b"{}")
    except (ValueError, RecursionError):
        fields = None
    if not isinstance(fields, dict):
        raise Refused("invalid", "The fields must be a JSON object.")
    return actions[name](Request(fields, person))


def action(_: list[str]) -> None:
    """Run the action that the runner names, and print its answer or its error."""
    try:
        answer = run_action(os.environ.get("PPN_ACTION", ""), os.environ.get("PPN_PERSON", ""), sys.stdin.buffer.read())
    except FAILURES as error:
        refusal = explain(error)
        answer = {"error": {"code": refusal.code, "message": refusal.text, "field": refusal.field}}
    print(json.dumps(answer))


def main(arguments: list[str]) -> int:
    """Run a command, and return its exit code."""
    commands: dict[str, Command] = {"setup": setup, "status": status, "report": report, "action": action,
                                    "grow": lambda _: volume.grow()}
    for table in offered("COMMANDS"):
        commands.update(table)
    if not arguments or arguments[0] not in commands:
        print(f"usage: files {'|'.join(sorted(commands))}", file=sys.stderr)
        return 2
    try:
        return commands[arguments[0]](arguments[1:]) or 0
    except FAILURES as error:
        print(explain(error).text, file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
