# SPDX-License-Identifier: ISC
"""What replicas, backups, exports and moves of a VM with incompressible data cost, beside the bare programs."""

import argparse
import contextlib
import importlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from types import ModuleType

from common import LAB, MIB, PORT, on, peak_mib, report, results, start_on, until
from sizes_meter import NODES, Cost, Use, metered, use_until_end
from sizes_pool import MEMORY_MIB, Bench, field, guest, nodes, ppn

WRITES_AT_MIB, WRITES_MIB = 128, 32  # the row "writes" uses an area between the guest's system and its data
SCATTERED_WRITES, CHANGED_MIB, EVERY_S = 1024, 8, 5


@contextlib.contextmanager
def on_spare_time(node: str) -> Iterator[None]:
    """Gives the processes of a node only the CPU time that all others leave, as if they had their own machine."""
    def set_niceness(niceness: int) -> None:
        namespace = f"ppn-{LAB.name}-{node}"
        for pid in subprocess.check_output(["ip", "netns", "pids", namespace], text=True).split():
            with contextlib.suppress(OSError):  # the process has ended, or Linux does not share the CPU by session
                for thread in os.listdir(f"/proc/{pid}/task"):
                    os.setpriority(os.PRIO_PROCESS, int(thread), niceness)
                pathlib.Path(f"/proc/{pid}/autogroup").write_text(str(niceness))

    set_niceness(19)
    try:
        yield
    finally:
        set_niceness(0)


class Basics(Bench):
    """The rows of this file."""

    ages_ms: list[int]  # of the replica, after each turn of the row "writes"

    def report_space(self, job: str, extra_bytes: dict[str, int]) -> None:
        self.report(f"{job}, extra MiB", max(extra_bytes.values()) / MIB,
                    ", ".join(f"{name} {size / MIB:.1f}" for name, size in extra_bytes.items()),
                    most=round(max(64, 0.05 * self.mib), 1))

    def report_space_beside_media(self, job: str, cost: Cost) -> None:
        peak = cost.peak_bytes
        self.report_space(job, {"n1": peak["n1"], "media": peak["media"] - cost.kept_bytes["media"]})

    def export(self) -> None:
        with metered(self.folders) as cost:
            ppn("export", "web", self.media / "web.tar")
        (self.media / "web.tar").unlink()
        self.report_space_beside_media("export", cost)

    def by_restic(self) -> Use:
        restic = "env", "RESTIC_PASSWORD=bench", "restic", "--quiet", "--no-cache", "--repo", self.media / "bare"
        use = use_until_end(start_on("n1", *restic, "init"))
        use += use_until_end(start_on("n1", *restic, "backup", self.raw))
        shutil.rmtree(self.media / "bare")
        return use

    def backup(self) -> None:
        bare = self.by_restic()
        cost, use = self.back_up()
        self.report_space_beside_media("first backup", cost)
        self.report("first backup, read / data", use.read_bytes / self.data_bytes,
                    f"restic {bare.read_bytes / self.mib / MIB:.2f}", most=2.5)
        self.report("first backup, CPU / restic", use.cpu_s / bare.cpu_s,
                    f"{use.cpu_s:.1f} s, {bare.cpu_s:.1f} s", most=1.3)

    def later_backup(self) -> None:
        if not (self.media / "ppn").exists():
            self.back_up()
        self.scatter(CHANGED_MIB, MIB)
        cost, use = self.back_up()
        self.report("later backup, stored / changed", cost.kept_bytes["media"] / CHANGED_MIB / MIB,
                    f"{CHANGED_MIB} MiB: {use.cpu_s:.1f} s of CPU, {use.read_bytes / MIB:.0f} MiB read")

    def by_nbdcopy(self) -> Use:
        """From the VM's own file to a qcow2 file on n2, through the same mesh."""
        target = self.folders["n2"] / "bare.qcow2"
        size_bytes = 2 * field("web", "disk_bytes")  # a LUKS volume is larger than the guest's disk
        source = {"driver": "qcow2", "backing": None, "file.filename": str(self.disk()), "file.locking": "off"}
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", target, str(size_bytes)], check=True)
        address = next(node["address"] for node in nodes("n1") if node["name"] == "n2")
        server = start_on("n2", "qemu-nbd", "-f", "qcow2", "--bind", address, "--port", PORT, target)
        until("qemu-nbd", lambda: on("n2", "ss", "-Hltn", f"sport = {PORT}"))
        use = use_until_end(start_on("n1", "nbdcopy", "--flush", "--destination-is-zero", "--",
                                     "[", "qemu-nbd", "--read-only", "json:" + json.dumps(source), "]",
                                     f"nbd://{f'[{address}]' if ':' in address else address}:{PORT}"))
        use += use_until_end(server)
        use += use_until_end(start_on("n1", "b2sum", self.disk())) + use_until_end(start_on("n2", "b2sum", target))
        target.unlink()
        os.sync()
        return use

    def copy(self) -> None:
        bare = self.by_nbdcopy()
        with metered(self.folders) as cost:
            ppn("protect", "web", "--every", "1d")
        source, replica = cost.use["n1"], cost.use["n2"]
        self.report_space("first copy", {"n1": cost.peak_bytes["n1"], "n2": cost.peak_bytes["n2"] - self.data_bytes})
        self.report("first copy, read on n1 / data", source.read_bytes / self.data_bytes,
                    f"on n2 {replica.read_bytes / self.data_bytes:.2f}; sent {cost.sent_bytes / self.data_bytes:.2f}",
                    most=1.1)
        self.report("first copy, CPU / nbdcopy", (source + replica).cpu_s / bare.cpu_s,
                    f"{source.cpu_s:.1f} + {replica.cpu_s:.1f} s, {bare.cpu_s:.1f} s", most=1.3)

    def scattered(self) -> None:
        ppn("protect", "web", "--every", "1d")
        self.scatter(SCATTERED_WRITES, 4096)
        with metered(self.folders) as cost:
            ppn("protect", "web")
        self.report("writes of 4 KiB, sent / written", cost.sent_bytes / SCATTERED_WRITES / 4096,
                    f"{(cost.use['n1'] + cost.use['n2']).cpu_s:.1f} s of CPU", most=1.5)
        self.report("writes of 4 KiB, read on n1 / written", cost.use["n1"].read_bytes / SCATTERED_WRITES / 4096,
                    "a checksum covers 64 KiB")

    def count_writes(self, name: str) -> int:
        """Writes of 256 KiB with fsync. The count begins when the updates have reached their usual size."""
        count = guest(name, f"""set -e; write() {{ rm -f /tmp/end; (sleep $1; touch /tmp/end) & n=0
            until [ -e /tmp/end ]; do
                at=$((n % {4 * WRITES_MIB})) n=$((n + 1))
                dd if=/tmp/noise of=/dev/vda bs=256k count=1 skip=$at seek=$(({4 * WRITES_AT_MIB} + at)) \
                    conv=notrunc,fsync 2>/dev/null
            done; }}; write {EVERY_S}; write {self.options.seconds}; echo $n""")
        self.ages_ms += [copy["age_ms"] for copy in json.loads(on("n2", "ppn", "copies", "--json"))["copies"]]
        ppn("protect", "web")
        return int(count)

    def writes(self) -> None:
        """A second VM has no replica. The order of the turns cancels a steady drift of the machine."""
        self.run("bare", "--wait-ready", *(["--encrypt"] if self.kind == "encrypted" else []))
        self.ages_ms = []
        counts = {"bare": 0, "web": 0}
        for name in counts:
            guest(name, f"head -c {WRITES_MIB * MIB} /dev/urandom >/tmp/noise && "
                        f"dd if=/tmp/noise of=/dev/vda bs=1M seek={WRITES_AT_MIB} conv=notrunc,fsync")
        ppn("protect", "web", "--every", f"{EVERY_S}s")
        with on_spare_time("n2"):
            for name in ("bare", "web", "web", "bare"):
                counts[name] += self.count_writes(name)
        ppn("kill", "bare")
        self.report(f"guest writes, --every {EVERY_S}s / no replica", counts["web"] / counts["bare"],
                    f"{counts['web']}, {counts['bare']}", least=0.9)
        # A replica that fell behind would cost the guest little.
        self.report("age of the replica meanwhile, s", max(self.ages_ms) / 1000, most=3 * EVERY_S)

    def move(self) -> None:
        ppn("protect", "web", "--every", "30s")
        began = time.monotonic()
        with metered(self.folders) as cost:
            ppn("move", "web", "n2")
            until("the move", lambda: field("web", "node") == "n2")
            ppn("protect", "web")
        self.report("move and copy back, sent / memory", cost.sent_bytes / MEMORY_MIB / MIB,
                    f"{cost.sent_bytes / self.data_bytes:.2f} of the data, {time.monotonic() - began:.0f} s", most=1)


# In the order in which they run: the VM has no replica before "copy", and is on n2 after "move".
ROWS = {"export": Basics.export, "backup": Basics.backup, "later-backup": Basics.later_backup, "copy": Basics.copy,
        "scattered": Basics.scattered, "writes": Basics.writes, "move": Basics.move}
KINDS = "plain", "encrypted"
LINUX, BENCH = True, Basics


def jobs() -> list[ModuleType]:
    """Returns this module, and each sizes_JOB.py that has ROWS, a dict of names and functions that take a Bench.

    The rows of one module share a pool. The module may set LINUX for a guest with SSH, SPARE_MIB for larger file
    systems, and BENCH for a subclass."""
    others = [importlib.import_module(path.stem) for path in sorted(pathlib.Path(__file__).parent.glob("sizes_*.py"))]
    return [sys.modules[__name__]] + [module for module in others if hasattr(module, "ROWS")]


def measure(options: argparse.Namespace, work: pathlib.Path, mib: int, kind: str) -> float:
    """Returns the peak memory of the largest daemon, in MiB."""
    peak = 0.0
    for job in jobs():
        rows = [row for name, row in job.ROWS.items() if name in options.rows]
        if not rows:
            continue

        bench = getattr(job, "BENCH", Bench)(options, work, mib, kind, getattr(job, "LINUX", False))
        with bench.pool(getattr(job, "SPARE_MIB", 8192)):
            for row in rows:
                row(bench)
            for node in NODES:
                with contextlib.suppress(FileNotFoundError, IndexError):  # a row has switched it off
                    peak = max(peak, peak_mib(node))
    return peak


def main() -> int:
    rows = [name for job in jobs() for name in job.ROWS]
    parser = argparse.ArgumentParser(prog="tools/bench sizes", description=__doc__)
    parser.add_argument("--mib", type=int, nargs="+", default=[1024, 10240], help="the VM's data (default: 1024 10240)")
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--seconds", type=int, default=30, help="of each of the four turns of the row writes")
    parser.add_argument("--change-every", type=int, default=64, metavar="MIB",
                        help="before a routine job, the guest overwrites 1 MiB in every MIB (default: 64)")
    parser.add_argument("--mesh", choices=("auto", "plain"), default="auto", help="plain saves the time of WireGuard")
    parser.add_argument("--read-ahead", type=int, metavar="KIB", help="of the VM's machine (default: the kernel's)")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    parser.add_argument("--image", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if min(options.mib) < CHANGED_MIB:
        parser.error(f"--mib is at least {CHANGED_MIB}")
    if options.change_every < 1:
        parser.error("--change-every is at least 1")
    if not shutil.which("nbdcopy"):
        sys.exit("bench: nbdcopy is missing; run: sudo tools/install-packages bench")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the file systems are unmounted
    first_peak_mib: dict[str, float] = {}
    for mib in sorted(options.mib):
        with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
            with open(f"{work}/data.raw", "wb") as raw:
                raw.writelines(os.urandom(MIB) for _ in range(mib))
            for kind in options.kinds:
                peak, what = measure(options, pathlib.Path(work), mib, kind), f"{mib} MiB, {kind}: daemon's memory"
                if kind in first_peak_mib:
                    report(f"{what} / at {min(options.mib)} MiB", peak / first_peak_mib[kind], f"{peak:.1f} MiB",
                           most=1.2)
                else:
                    report(f"{what}, MiB", first_peak_mib.setdefault(kind, peak), "")
    print(json.dumps({"schema": 1, "bench": "sizes", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
