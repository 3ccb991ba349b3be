# SPDX-License-Identifier: ISC
"""PPN compared with Incus. Both have three members, in the same namespaces and at the same time.

Incus creates no VMs without KVM, so its instances are stopped containers in a "dir" pool. PPN's are VMs."""

import argparse
import functools
import json
import os
import pathlib
import re
import signal
import statistics
import sys
import time
from collections.abc import Callable

from common import daemon, report, results
from flushes import COMMIT_S, NODES, Cost, cost_of, pool, ppn, task_costs
from incus_cluster import Cluster, cluster
from incus_failures import compare_failures
from resting import SETTLE_S, add_halting_image, run_halting

IDLE_S = 40  # a multiple of the 10 s between the heartbeats of Incus


def cpu_ms(process: pathlib.Path) -> float:
    """Includes the children that have ended."""
    ticks = sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[13:15]))
    cpu_clock = (~int(process.name) << 3) | 2  # as clock_getcpuclockid makes it
    return (time.clock_gettime(cpu_clock) + ticks / os.sysconf("SC_CLK_TCK")) * 1000


def pss_mib(process: pathlib.Path) -> float:
    return int(re.findall(r"\nPss:\s*(\d+)", (process / "smaps_rollup").read_text())[0]) / 1024


def wireguard_go(process: pathlib.Path) -> list[pathlib.Path]:
    """There is none if the kernel has WireGuard."""
    if (process / "comm").read_text() == "wireguard-go\n":
        return [process]
    children = (process / "task" / process.name / "children").read_text().split()
    return [found for pid in children for found in wireguard_go(process.with_name(pid))]


def process_groups(incus: Cluster) -> list[list[pathlib.Path]]:
    """The processes of ppn-node, wireguard-go and incusd."""
    daemons = list(map(daemon, NODES))
    return [daemons, [found for process in daemons for found in wireguard_go(process)], incus.daemons()]


def compare_idle(incus: Cluster, what: str, seconds: int, goal: float) -> None:
    time.sleep(SETTLE_S)
    groups = process_groups(incus)
    before = [sum(map(cpu_ms, group)) for group in groups]
    time.sleep(seconds)
    own, mesh, theirs = ((sum(map(cpu_ms, group)) - used) * 60 / seconds / len(NODES)
                         for group, used in zip(groups, before))

    report(f"idle CPU with {what}", (own + mesh) / theirs,
           f"ms a minute for each member: PPN {own + mesh:.0f}, Incus {theirs:.0f}", most=goal)
    report(f"idle CPU with {what}, only ppn-node", own / theirs, f"ppn-node {own:.0f}, wireguard-go {mesh:.0f}")


def compare_memory(incus: Cluster) -> None:
    own, mesh, theirs = (sum(map(pss_mib, group)) / len(NODES) for group in process_groups(incus))
    report("idle memory (PSS)", (own + mesh) / theirs,
           f"MiB for each member: ppn-node {own:.1f}, wireguard-go {mesh:.1f}, Incus {theirs:.1f}", most=1)


def compare_empty(incus: Cluster, options: argparse.Namespace) -> None:
    compare_idle(incus, "no VMs", options.seconds, 0.7)
    compare_memory(incus)


def compare_stopped(incus: Cluster, options: argparse.Namespace) -> None:
    """PPN's VMs have replicas."""
    add_halting_image()
    for number in range(options.vms):
        name, node = f"stopped{number}", NODES[number % len(NODES)]
        run_halting(name, node)
        ppn("kill", name)
        incus.incus("create", "tiny", name, "--target", node)
    compare_idle(incus, f"{options.vms} stopped VMs", options.seconds, 0.8)


def incus_costs(incus: Cluster, runs: int) -> dict[str, list[Cost]]:
    def cost(*words: str) -> Cost:
        return cost_of(lambda: incus.incus(*words), incus.folders)

    costs: dict[str, list[Cost]] = {"create": [], "snapshot": [], "clone": []}
    for name in (f"task{run}" for run in range(runs)):
        costs["create"].append(cost("create", "tiny", name, "--target", "n1"))
        costs["snapshot"].append(cost("snapshot", "create", name, "one"))
        costs["clone"].append(cost("copy", name, f"{name}-clone", "--instance-only", "--target", "n1"))
    return costs


def idle_flushes(incus: Cluster) -> float:
    """For the time in which cost_of() counts. They come in bursts, and the cluster's setup ends with a large one."""
    time.sleep(SETTLE_S)
    cost = cost_of(lambda: time.sleep(IDLE_S - COMMIT_S), incus.folders)
    return sum(cost.flushes) * COMMIT_S / IDLE_S


def compare_tasks(incus: Cluster, options: argparse.Namespace, replicas: bool) -> None:
    """Incus also flushes while it is idle, and those flushes are not counted."""
    def medians(costs: list[Cost], usual: float) -> tuple[float, float]:
        return (statistics.median(sum(cost.flushes) for cost in costs) - usual,
                statistics.median(cost.seconds for cost in costs))

    idle = idle_flushes(incus)
    theirs = {task: medians(costs, idle) for task, costs in incus_costs(incus, options.runs).items()}
    for task, costs in task_costs(options.runs).items():
        what = f"{task}, {'with' if replicas else 'without'} a replica"
        (flushes, seconds), (their_flushes, their_seconds) = medians(costs, 0), theirs[task]
        report(f"{what}: flushes", flushes / their_flushes, f"PPN {flushes:g}, Incus {their_flushes:.0f}",
               most=None if replicas else 1)
        report(f"{what}: time", seconds / their_seconds, f"PPN {seconds:.2f} s, Incus {their_seconds:.2f} s",
               most=None if replicas or task == "create" else 1)


def main() -> None:
    parts: dict[str, Callable[[Cluster, argparse.Namespace], None]] = {
        "empty": compare_empty, "stopped": compare_stopped, "tasks": functools.partial(compare_tasks, replicas=False),
        "replicated": functools.partial(compare_tasks, replicas=True), "failures": compare_failures}
    parser = argparse.ArgumentParser(prog="tools/bench incus", description=__doc__)
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--work", required=True, type=pathlib.Path, help=argparse.SUPPRESS)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--runs", type=int, default=5, help="of each task and failure")
    parser.add_argument("--seconds", type=int, default=120, help="of each idle row")
    parser.add_argument("--vms", type=int, default=100, help="for the row of stopped VMs")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the file systems are unmounted

    print("Each figure is PPN's divided by that of Incus, whose instances are stopped containers.", flush=True)
    for part in options.only:
        work = options.work / part
        work.mkdir()
        with pool(options.bin, "auto", work, replicas=part != "tasks"), cluster(work) as incus:
            parts[part](incus, options)
    print(json.dumps({"schema": 1, "bench": "incus", "results": results}))
    sys.exit(0 if all(result["holds"] for result in results) else 1)


if __name__ == "__main__":
    main()
