# SPDX-License-Identifier: ISC
"""How soon PPN and Incus notice a member that is switched off, and what still works without a majority."""

import argparse
import json
import statistics
import sys
import time
from collections.abc import Callable, Sequence

from common import lab, report, start_on, until
from flushes import create, ppn
from incus_cluster import Cluster

RECOVERY_S = 20  # after a member is back, so that each trial starts from a quiet cluster
STAGGER_S = 2  # spreads the trials over the 10 s between the heartbeats of Incus
COMMAND_S = 60


def succeeds(*words: str) -> bool:
    process = start_on("n1", "timeout", COMMAND_S, *words)
    process.communicate()
    return process.returncode == 0


def ppn_sees_n3() -> bool:
    nodes = json.loads(ppn("nodes", "--json"))["nodes"]
    return any(node["name"] == "n3" and node["state"] in ("alive", "suspect") for node in nodes)


def incus_sees_n3(incus: Cluster) -> bool:
    return bool(json.loads(incus.incus("query", "/1.0/cluster/members/n3"))["status"] == "Online")


def detection_s(runs: int, off: Callable[[], object], on: Callable[[], object], sees: Callable[[], bool]) -> float:
    times = []
    for run in range(runs):
        time.sleep(RECOVERY_S + run * STAGGER_S)
        began = time.monotonic()
        off()
        until("the loss of n3", lambda: not sees())
        times.append(time.monotonic() - began)

        on()
        until("the return of n3", sees)
    return statistics.median(times)


def tasks_that_work(program: Sequence[str], tasks: Sequence[str]) -> int:
    return sum(succeeds(*program, *task.split()) for task in tasks)


def compare_minority(incus: Cluster) -> None:
    """The same four tasks run with all members first, so that a failure can only come from the missing majority."""
    def count(name: str) -> tuple[int, int]:
        own = ("ls", f"run tiny --name new-{name} --node n1 --memory 64M --disk 64M --allow-emulation",
               f"snapshot kept {name}", f"rm old-{name} --yes")
        theirs = "list", f"create tiny new-{name} --target n1", f"snapshot create kept {name}", f"delete old-{name}"
        return tasks_that_work(["ppn"], own), tasks_that_work([*incus.inside("n1"), "incus"], theirs)

    for name in "kept", "old-all", "old-one":
        create(name)
        ppn("kill", name)
        incus.incus("create", "tiny", name, "--target", "n1")
    if (working := count("all")) != (4, 4):
        sys.exit(f"bench: with all members, only {working} of the four tasks work in PPN and in Incus")

    for node in "n2", "n3":
        lab("off", node)
        incus.kill(node)
    time.sleep(RECOVERY_S)
    own, theirs = count("one")
    report("tasks that work with two of three members off", own, f"of list, create, snapshot, delete; Incus {theirs}",
           least=4)


def compare_failures(incus: Cluster, options: argparse.Namespace) -> None:
    own = detection_s(options.runs, lambda: lab("off", "n3"), lambda: lab("start", "n3"), ppn_sees_n3)
    theirs = detection_s(options.runs, lambda: incus.kill("n3"), lambda: incus.start("n3"),
                         lambda: incus_sees_n3(incus))
    report("time until a dead member is known", own / theirs, f"PPN {own:.1f} s, Incus {theirs:.1f} s", most=1)
    compare_minority(incus)
