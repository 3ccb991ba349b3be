# SPDX-License-Identifier: ISC
"""How much the change log slows down writing, and how long a search of a million entries takes."""

import contextlib
import importlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from common import MIB, report
from folders_rollback import FILES_PER_DIRECTORY, SOURCE, act, fill, run, service

FOLDER = "Logged"
WRITE_ROUNDS, SEARCH_ROUNDS = 4, 7
DIRECTORIES = 5  # in a round, which must be long enough for the watcher to save its entries
ENTRIES, LOGINS, DAYS = 1_000_000, 10, 90
WORDS = "Offer Invoice Letter Contract Payroll Statement Receipt Report Minutes Budget".split()
NEEDLE = "Tax return Miller"


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def search(**fields: str) -> list[Any]:
    return [entry for entry in act("folder-log", **{"name": "", **fields})["entries"] if entry["kind"] != "gap"]


def measure_writing(login: str) -> None:
    """Small new files are the worst case, because each one gets an entry."""
    def write(number: int) -> None:
        run("smbclient", "-t", "600", f"//127.0.0.1/{FOLDER}", "-U", login, "-c",
            f"prompt; lcd {SOURCE}; mkdir {number}; cd {number}; mput *")
        run("sync", "-f", "/srv/folders")

    seconds: dict[bool, list[float]] = {True: [], False: []}
    fill(SOURCE)
    for turn in range(2 * WRITE_ROUNDS):
        logged, numbers = turn % 4 in (0, 3), range(turn * DIRECTORIES, (turn + 1) * DIRECTORIES)
        with service("watch", "watching") if logged else contextlib.nullcontext() as watcher:
            seconds[logged] += [seconds_of(lambda: write(number)) for number in numbers]
            if watcher:
                watcher.terminate()  # It saves what is pending.
                watcher.wait()
                if not search(name=FOLDER, path=f"{numbers[-1]}/letter-{FILES_PER_DIRECTORY - 1}.docx"):
                    sys.exit("bench: a file is missing from the log")

    on, off = seconds[True], seconds[False]
    report("writing with the log / without", statistics.median(a / b for a, b in zip(on, off)),
           f"{sum(on):.1f} s and {sum(off):.1f} s", most=1.05)


def fill_log() -> list[Path]:
    """Store the entries with the recipe's own code, and return their files."""
    sys.path.append("/usr/local/lib/shared-folders")
    entries, storage = (importlib.import_module(f"ppn_files.changes.{name}") for name in ("entries", "storage"))
    chance, now, writer = random.Random(1), time.time_ns() // 1000, storage.Writer(0)

    def entry(number: int) -> Any:
        name = NEEDLE if number % (ENTRIES // 10) == 3 else f"{chance.choice(WORDS)} {number}"
        return entries.Entry(now - (ENTRIES - number) * DAYS * 86400, entries.CHANGES[number % 4],
                             f"user{chance.randrange(LOGINS)}", 1_700_000_000,
                             f"/{FOLDER}/Clients/Client {number % 997}/2026/{name}.docx")

    for first in range(0, ENTRIES, 50_000):
        writer.save([entry(number) for number in range(first, first + 50_000)], now // 10**6)
    return sorted(storage.ROOT.glob("*/*"))


def measure_search() -> None:
    """A search includes the start of the recipe's program. Like the search, grep ignores case."""
    files = fill_log()
    size = sum(file.stat().st_size for file in files)

    def grep() -> None:
        subprocess.run(["grep", "-i", NEEDLE, *files], stdout=subprocess.PIPE, check=True)

    for what, count, fields in (("a rare name", 10, {"search": NEEDLE}),
                                ("a rare name, by folder and change", 10,
                                 {"search": NEEDLE, "name": FOLDER, "change": "deleted"}),
                                ("a common name", 200, {"search": WORDS[0]})):
        if not count * 0.9 <= len(search(**fields)) <= count:
            sys.exit(f"bench: the search for {what} is wrong")
        pairs = [(seconds_of(lambda: search(**fields)), seconds_of(grep)) for _ in range(SEARCH_ROUNDS)]
        ours, plain = (statistics.median(column) for column in zip(*pairs))
        report(f"search for {what} / grep", ours / plain,
               f"{1000 * ours:.0f} ms and {1000 * plain:.0f} ms for {size // MIB} MiB", most=3)


def measure(login: str) -> None:
    act("folder-add", name=FOLDER)
    measure_writing(login)
    measure_search()
