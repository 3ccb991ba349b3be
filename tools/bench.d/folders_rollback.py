# SPDX-License-Identifier: ISC
"""The time that a rollback takes, and how much detection and quotas slow down writing."""

import contextlib
import json
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from common import report

COUNTS = 10_000, 100_000
FILES_PER_DIRECTORY, FILE_BYTES = 500, 4096
WRITE_ROUNDS, ROLLBACK_ROUNDS = 12, 3
FOLDER = Path("/srv/folders/data/Projects")
SOURCE = Path("/run/rewritten")
RUNTIME = Path("/run/shared-folders")
STATE = Path("/var/lib/shared-folders")
WAIT_S = 1800


def run(*command: str | Path) -> None:
    subprocess.run(command, capture_output=True, check=True)


def act(action: str, **fields: str) -> Any:
    answer = json.loads(subprocess.check_output(["files", "action"], input=json.dumps({"name": FOLDER.name, **fields}),
                                                env={**os.environ, "PPN_ACTION": action}, text=True))
    if "error" in answer:
        sys.exit(f"bench: {answer}")
    return answer


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_S
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("bench: the app does not respond")
        time.sleep(0.02)


def fill(directory: Path) -> None:
    directory.mkdir(exist_ok=True)
    for number in range(FILES_PER_DIRECTORY):
        (directory / f"letter-{number}.docx").write_bytes(os.urandom(FILE_BYTES))


@contextlib.contextmanager
def service(command: str, sign_of_life: str) -> Iterator[subprocess.Popen[bytes]]:
    (RUNTIME / sign_of_life).unlink(missing_ok=True)
    with subprocess.Popen(["files", command]) as process:
        try:
            wait_until((RUNTIME / sign_of_life).exists)
            yield process
        finally:
            process.kill()


def overwrite(login: str, number: int) -> float:
    began = time.monotonic()
    run("smbclient", "-t", "600", f"//127.0.0.1/{FOLDER.name}", "-U", login, "-c",
        f"prompt; lcd {SOURCE}; cd client-{number}; mput *")
    run("sync", "-f", FOLDER)
    return time.monotonic() - began


def measure_writing(login: str, count: int) -> None:
    """Overwriting small files is the worst case, because detection has to look up each one."""
    seconds: dict[bool, list[float]] = {True: [], False: []}
    with service("sizes-watch", "sizes.json") as sizes:
        for turn in range(2 * WRITE_ROUNDS):
            watched = turn % 4 in (0, 3)
            sizes.send_signal(signal.SIGCONT if watched else signal.SIGSTOP)
            with service("watch", "watching") if watched else contextlib.nullcontext():
                seconds[watched].append(overwrite(login, turn % (count // FILES_PER_DIRECTORY)))
                if turn == 0:
                    wait_until(lambda: b"mass-change" in subprocess.check_output(["files", "report"]))

    act("alarm-dismiss", name=login.partition("%")[0])
    report(f"{count} files: with detection and a quota / without",
           statistics.median(on / off for on, off in zip(seconds[True], seconds[False])),
           f"{sum(seconds[True]):.1f} s and {sum(seconds[False]):.1f} s", most=1.1)


def copy_seconds(version: str) -> float:
    source = time.strftime(f"/srv/folders/versions/@GMT-%Y.%m.%d-%H.%M.%S/{FOLDER.name}", time.gmtime(int(version)))
    began = time.monotonic()
    run("cp", "-a", "--reflink", source, FOLDER.with_name(".copy"))
    run("sync", "-f", FOLDER)
    seconds = time.monotonic() - began

    run("rm", "-rf", FOLDER.with_name(".copy"))
    run("sync", "-f", FOLDER)
    return seconds


def rollback_seconds(version: str) -> float:
    def job() -> Any:
        return json.loads((STATE / "rollback.json").read_bytes())["jobs"][-1]

    began = time.monotonic()
    act("folder-rollback", version=version)
    wait_until(lambda: job()["state"] != "running")
    seconds = time.monotonic() - began

    if job()["state"] != "done":
        sys.exit(f"bench: {job()}")
    run("flock", RUNTIME / "rollback-work.lock", "true")  # The worker is still deleting the replaced files.
    return seconds


def measure_rollback(version: str, count: int) -> None:
    repeats = ROLLBACK_ROUNDS if count == COUNTS[0] else 1
    rounds = [(rollback_seconds(version), copy_seconds(version)) for _ in range(repeats)]
    ours = statistics.median(seconds for seconds, _ in rounds)
    plain = statistics.median(seconds for _, seconds in rounds)
    report(f"{count} files: rollback / cp -a --reflink", ours / plain, f"{ours:.1f} s and {plain:.1f} s", most=2)


def measure(login: str) -> None:
    act("folder-add")
    act("folder-quota", quota="10G")
    fill(SOURCE)

    for count in COUNTS:
        for number in range(count // FILES_PER_DIRECTORY):
            fill(FOLDER / f"client-{number}")
        run("chown", "-R", "files:", FOLDER)
        act("version-take")
        version = act("version-list")["entries"][0]["name"]

        measure_writing(login, count)
        measure_rollback(version, count)
