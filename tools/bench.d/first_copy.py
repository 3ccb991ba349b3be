# SPDX-License-Identifier: ISC
"""A VM's first replica, first backup and restore, when its machine has a hard disk: how long they take beside an idle
guest, and how much of the disk's time they take from a busy one."""

import argparse
import contextlib
import functools
import json
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import NamedTuple

from common import LAB, MIB, finish, on, report, results, start_on, until
from sizes_meter import own_file_system
from slow_pool import SPARE_MIB, DiskUse, Guest, disk_use, pool, ppn, run_vm

ALONE_TURNS = 10


class Run(NamedTuple):
    seconds: float
    disk: DiskUse


class Bench:
    """The VM "web" runs on n1. Its replica and its backups go to fast file systems."""

    def __init__(self, options: argparse.Namespace, work: pathlib.Path, media: pathlib.Path, mib: int,
                 kind: str) -> None:
        self.options, self.work, self.media, self.title = options, work, media, f"{mib} MiB, {kind}"
        self.disk = run_vm(mib, work, encrypted=kind == "encrypted")
        self.data_bytes = self.disk.stat().st_blocks * 512
        self.guest = Guest()
        self.backup_folder: pathlib.Path | None = None  # it has a complete backup

    def measure(self, job: Callable[[], object]) -> Run:
        """The disk is slow only during the job, which finds none of the VM's data in the page cache."""
        subprocess.run(["sync", "-f", self.disk], check=True)
        subprocess.run(["dd", f"if={self.disk}", "iflag=nocache", "count=0", "status=none"], check=True)
        before, began = disk_use(self.work), time.monotonic()

        (self.work / "slow").touch()
        job()
        (self.work / "slow").unlink()
        return Run(time.monotonic() - began, disk_use(self.work) - before)

    def dd(self, *words: str) -> Run:
        return self.measure(lambda: subprocess.run(["dd", *words, "bs=1M", "status=none"], check=True))

    @functools.cached_property
    def reading(self) -> Run:
        return self.dd(f"if={self.disk}", "of=/dev/null", "iflag=direct")

    def report_time(self, what: str, run: Run, bare: Run, most: float | None = None) -> None:
        """The disk's busy time does not depend on this machine's CPUs, so it shows whether the disk was the limit."""
        report(f"{self.title}: {what}", run.seconds / bare.seconds,
               f"{run.seconds:.1f} s, dd {bare.seconds:.1f} s; disk busy {run.disk.busy_s:.1f} s, dd "
               f"{bare.disk.busy_s:.1f} s; read {run.disk.read_bytes / self.data_bytes:.2f} and wrote "
               f"{run.disk.written_bytes / self.data_bytes:.2f} times the data", most=most)

    @functools.cached_property
    def write_s(self) -> float:
        """The disk's time for one write of the guest. Other requests can only add to it, so the best turn counts."""
        costs: list[float] = []

        def write() -> None:
            for _ in range(ALONE_TURNS):
                before, count = disk_use(self.work), self.guest.write()
                costs.append((disk_use(self.work) - before).busy_s / count)

        self.measure(write)
        return min(costs)

    def report_share(self, what: str, node: str, *command: object) -> None:
        """The job's share is the disk's busy time, less what the guest's writes take when it is alone."""
        write_s, writes = self.write_s, 0

        def write_beside_job() -> None:
            nonlocal writes
            job, end = start_on(node, "ppn", *command), time.monotonic() + self.options.seconds
            while time.monotonic() < end and job.poll() is None:
                writes += self.guest.write()

            if job.poll() is not None:
                finish(job)
            else:
                job.terminate()  # the job itself continues
                job.communicate()

        beside = self.measure(write_beside_job)
        job_s = beside.disk.busy_s - writes * write_s

        report(f"{self.title}: {what}, % of a busy disk", 100 * job_s / beside.seconds,
               f"{job_s:.1f} of {beside.seconds:.1f} s; the guest's writes took {writes * write_s:.1f} s, "
               f"{1000 * write_s:.1f} ms each", most=25)
        read_mib = min(beside.disk.read_bytes, self.data_bytes) / MIB
        report(f"{self.title}: {what} meanwhile, MiB/s", read_mib / beside.seconds, "", least=5)

    def drop_replica(self) -> None:
        ppn("protect", "web", "--off")
        until("the replica's removal", lambda: not any((LAB / "nodes/n2/state/replicas").glob("*/state.json")))

    def new_destination(self, name: str) -> pathlib.Path:
        """Creating a repository takes the same few seconds for any size, so an empty VM does it beforehand."""
        folder = self.media / name
        ppn("run", "sector", "--name", name, "--node", "n2", "--memory", "32M", "--disk", "1M", "--no-replica",
            "--allow-emulation")
        on(self.options.runner, "ppn", "backup", name, "--to", folder, "--yes")
        ppn("kill", name)
        return folder

    # ---- the rows ----

    def idle_replica(self) -> None:
        run = self.measure(lambda: ppn("protect", "web", "--on", "n2", "--every", "1d"))
        self.report_time("first replica / reading", run, self.reading, most=1.3)
        self.drop_replica()

    def busy_replica(self) -> None:
        self.report_share("first replica", "n1", "protect", "web", "--on", "n2", "--every", "1d")
        self.drop_replica()

    def idle_backup(self) -> None:
        self.backup_folder = folder = self.new_destination("idle")
        run = self.measure(lambda: on(self.options.runner, "ppn", "backup", "web", "--to", folder, "--yes"))
        self.report_time("first backup / reading", run, self.reading, most=1.6)

    def restore(self) -> None:
        if not self.backup_folder:
            self.idle_backup()
        file = LAB / "nodes/n1/state/dd"
        writing = self.dd("if=/dev/zero", f"of={file}", f"count={self.data_bytes}", "iflag=count_bytes", "oflag=direct",
                          "conv=fsync")
        file.unlink()

        run = self.measure(lambda: on(self.options.runner, "ppn", "restore", "web", "--from", self.backup_folder,
                                      "--name", "restored", "--node", "n1", "--stopped"))
        self.report_time("restore / writing", run, writing)

    def busy_backup(self) -> None:
        folder = self.new_destination("busy")
        self.report_share("first backup", self.options.runner, "backup", "web", "--to", folder, "--yes")


# The last row may leave its backup running.
ROWS = {"idle-replica": Bench.idle_replica, "busy-replica": Bench.busy_replica, "idle-backup": Bench.idle_backup,
        "restore": Bench.restore, "busy-backup": Bench.busy_backup}


def run_rows(options: argparse.Namespace, mib: int, kind: str) -> None:
    with contextlib.ExitStack() as stack:
        # The nodes see only the file systems that were mounted before they started.
        media = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))) / "media"
        stack.enter_context(own_file_system(media, (2 * mib + SPARE_MIB) * MIB, media.parent))
        bench = Bench(options, stack.enter_context(pool(options, mib, slow=True)), media, mib, kind)
        for name, row in ROWS.items():
            if name in options.rows:
                row(bench)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench first-copy", description=__doc__)
    parser.add_argument("--mib", type=int, nargs="+", default=[400, 4000], help="the VM's data (default: 400 4000)")
    parser.add_argument("--kinds", nargs="+", choices=("plain", "encrypted"), default=["plain", "encrypted"])
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--seconds", type=int, default=100, help="the longest turn beside a busy guest (default: 100)")
    parser.add_argument("--runner", choices=("n1", "n2"), default="n1",
                        help="the node that has the backup destination (default: n1, the VM's)")
    parser.add_argument("--mesh", choices=("auto", "plain"), default="plain", help="auto adds the time of WireGuard")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if min(*options.mib, options.seconds) < 1:
        parser.error("--mib and --seconds are at least 1")
    if not shutil.which("nbdfuse"):
        sys.exit("bench: nbdfuse is missing; run: sudo tools/install-packages bench")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the file systems are unmounted
    for mib in options.mib:
        for kind in options.kinds:
            run_rows(options, mib, kind)

    print(json.dumps({"schema": 1, "bench": "first-copy", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
