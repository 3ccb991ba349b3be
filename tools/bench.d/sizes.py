# SPDX-License-Identifier: ISC
"""What copies, backups, exports and moves of a VM with incompressible data cost, beside the bare programs."""

import argparse
import contextlib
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
from typing import Any

from common import LAB, MIB, PORT, lab, on, peak_mib, report, results, start_on, until
from sizes_meter import NODES, Cost, Use, metered, own_file_system, use_until_end

MEMORY_MIB = 192
# The guest's disk has its system, then the area of the row "writes", and then the data.
WRITES_AT_MIB, WRITES_MIB, DATA_AT_MIB = 128, 32, 192
SCATTERED_WRITES, CHANGED_MIB, EVERY_S = 1024, 8, 5


def ppn(*words: object) -> Use:
    return use_until_end(start_on("n1", "ppn", *words))


def field(name: str, key: str) -> Any:
    return next((vm.get(key) for vm in json.loads(on("n1", "ppn", "ps", "--json"))["vms"] if vm["name"] == name), None)


def guest(name: str, script: str) -> str:
    return on("n1", "ppn", "ssh", name, script)


def answers(name: str) -> bool:
    login = start_on("n1", "ppn", "ssh", name, "-n", "true")
    login.communicate()
    return login.returncode == 0


def nodes(asked: str) -> Any:
    return json.loads(on(asked, "ppn", "nodes", "--json"))["nodes"]


def all_have_room() -> bool:
    return all(node["state"] == "alive" and node.get("disk_free_bytes") for asked in NODES for node in nodes(asked))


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


class Bench:
    """The VM "web" runs on n1, and n2 gets its copy. Backups and exports go to a third file system, "media"."""

    def __init__(self, options: argparse.Namespace, work: pathlib.Path, mib: int, kind: str) -> None:
        self.options, self.work, self.mib, self.kind = options, work, mib, kind
        self.raw, self.media = work / "data.raw", work / "media"
        self.folders = {node: LAB / "nodes" / node / "state" for node in NODES} | {"media": self.media}
        self.data_bytes = 0
        self.ages_ms: list[int] = []  # of the copy, after each turn of the row "writes"

    @contextlib.contextmanager
    def pool(self) -> Iterator[None]:
        size_bytes = (4 * self.mib + 8192) * MIB
        with contextlib.ExitStack() as stack:
            stack.callback(self.media.rmdir)
            stack.enter_context(own_file_system(self.media, size_bytes, self.work))
            lab("up", "--nodes", 2, "--mesh", self.options.mesh, "--kvm", "none", "--bin", self.options.bin,
                "--timeout", 300)
            stack.callback(lab, "down")
            for node in NODES:
                lab("stop", node)
                old = self.folders[node].rename(self.folders[node].with_suffix(".old"))
                stack.enter_context(own_file_system(self.folders[node], size_bytes, self.work))
                subprocess.run(["cp", "-a", f"{old}/.", self.folders[node]], check=True)
                lab("start", node)
            until("the nodes", all_have_room)
            for node in NODES:
                on(node, "ppn", "image", "add", self.options.image, "--name", "tiny")
            if self.kind == "encrypted":
                subprocess.run([sys.executable, "tests/lib/paper.py", self.work / "paper", "tools/lab", "exec", "n1",
                                "ppn", "encryption", "on", "--no-default"], check=True, stdout=subprocess.DEVNULL)
            self.fill()
            yield

    def run(self, name: str, *options: str) -> None:
        ppn("run", "tiny", "--name", name, "--node", "n1", "--memory", f"{MEMORY_MIB}M", "--user", "root", "--no-copy",
            "--disk", f"{DATA_AT_MIB + self.mib}M", "--allow-emulation", *options)

    def disk(self) -> pathlib.Path:
        return self.folders["n1"] / "vms" / str(field("web", "id")) / "disk.qcow2"

    def fill(self) -> None:
        """An emulated guest would need too long, so the data are written while it is off."""
        self.run("web")
        ppn("kill", "web")
        until("the stop", lambda: field("web", "state") == "stopped")
        subprocess.run(["qemu-img", "convert", "-n", "-f", "raw", self.raw, "--target-image-opts",
                        f"driver=raw,offset={DATA_AT_MIB * MIB},file.driver=qcow2,file.file.filename={self.disk()}"],
                       check=True)
        if self.kind == "encrypted":
            ppn("encrypt", "web", "--yes")
        ppn("start", "web")
        until("the guest", lambda: answers("web"))
        self.data_bytes = self.disk().stat().st_blocks * 512
        os.sync()

    def report(self, what: str, value: float, beside: str = "", **goal: float) -> None:
        report(f"{self.mib} MiB, {self.kind}: {what}", value, beside, **goal)

    def report_room(self, job: str, extra_bytes: dict[str, int]) -> None:
        self.report(f"{job}, extra MiB", max(extra_bytes.values()) / MIB,
                    ", ".join(f"{name} {size / MIB:.1f}" for name, size in extra_bytes.items()),
                    most=round(max(64, 0.05 * self.mib), 1))

    def report_room_beside_media(self, job: str, cost: Cost) -> None:
        peak = cost.peak_bytes
        self.report_room(job, {"n1": peak["n1"], "media": peak["media"] - cost.kept_bytes["media"]})

    def export(self) -> None:
        with metered(self.folders) as cost:
            ppn("export", "web", self.media / "web.tar")
        (self.media / "web.tar").unlink()
        self.report_room_beside_media("export", cost)

    def back_up(self) -> tuple[Cost, Use]:
        with metered(self.folders) as cost:
            command = ppn("backup", "web", "--to", self.media / "ppn", "--yes")
        return cost, cost.use["n1"] + command

    def by_restic(self) -> Use:
        restic = "env", "RESTIC_PASSWORD=bench", "restic", "--quiet", "--no-cache", "--repo", self.media / "bare"
        use = use_until_end(start_on("n1", *restic, "init"))
        use += use_until_end(start_on("n1", *restic, "backup", self.raw))
        shutil.rmtree(self.media / "bare")
        return use

    def backup(self) -> None:
        bare = self.by_restic()
        cost, use = self.back_up()
        self.report_room_beside_media("first backup", cost)
        self.report("first backup, read / data", use.read_bytes / self.data_bytes,
                    f"restic {bare.read_bytes / self.mib / MIB:.2f}", most=2.5)
        self.report("first backup, CPU / restic", use.cpu_s / bare.cpu_s,
                    f"{use.cpu_s:.1f} s, {bare.cpu_s:.1f} s", most=1.3)

    def scatter(self, count: int, size_bytes: int) -> None:
        """The guest overwrites blocks that are spread evenly over its data."""
        first, stride = DATA_AT_MIB * MIB // size_bytes, self.mib * MIB // size_bytes // count
        guest("web", f"""set -e; for n in $(seq 0 {count - 1}); do
            dd if=/dev/urandom of=/dev/vda bs={size_bytes} count=1 seek=$(({first} + n * {stride})) conv=notrunc
            done 2>/dev/null; sync""")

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
        source, holder = cost.use["n1"], cost.use["n2"]
        self.report_room("first copy", {"n1": cost.peak_bytes["n1"], "n2": cost.peak_bytes["n2"] - self.data_bytes})
        self.report("first copy, read on n1 / data", source.read_bytes / self.data_bytes,
                    f"on n2 {holder.read_bytes / self.data_bytes:.2f}; sent {cost.sent_bytes / self.data_bytes:.2f}",
                    most=1.1)
        self.report("first copy, CPU / nbdcopy", (source + holder).cpu_s / bare.cpu_s,
                    f"{source.cpu_s:.1f} + {holder.cpu_s:.1f} s, {bare.cpu_s:.1f} s", most=1.3)

    def scattered(self) -> None:
        ppn("protect", "web", "--every", "1d")
        self.scatter(SCATTERED_WRITES, 4096)
        with metered(self.folders) as cost:
            ppn("protect", "web")
        self.report("writes of 4 KiB, sent / written", cost.sent_bytes / SCATTERED_WRITES / 4096,
                    f"{(cost.use['n1'] + cost.use['n2']).cpu_s:.1f} s of CPU", most=1.5)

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
        """A second VM has no copy. The order of the turns cancels a steady drift of the machine."""
        self.run("bare", "--wait-ready", *(["--encrypt"] if self.kind == "encrypted" else []))
        counts = {"bare": 0, "web": 0}
        for name in counts:
            guest(name, f"head -c {WRITES_MIB * MIB} /dev/urandom >/tmp/noise && "
                        f"dd if=/tmp/noise of=/dev/vda bs=1M seek={WRITES_AT_MIB} conv=notrunc,fsync")
        ppn("protect", "web", "--every", f"{EVERY_S}s")
        with on_spare_time("n2"):
            for name in ("bare", "web", "web", "bare"):
                counts[name] += self.count_writes(name)
        ppn("kill", "bare")
        self.report(f"guest writes, --every {EVERY_S}s / no copy", counts["web"] / counts["bare"],
                    f"{counts['web']}, {counts['bare']}", least=0.9)
        # A copy that fell behind would cost the guest little.
        self.report("age of the copy meanwhile, s", max(self.ages_ms) / 1000, most=3 * EVERY_S)

    def move(self) -> None:
        ppn("protect", "web", "--every", "30s")
        began = time.monotonic()
        with metered(self.folders) as cost:
            ppn("move", "web", "n2")
            until("the move", lambda: field("web", "node") == "n2")
            ppn("protect", "web")
        self.report("move and copy back, sent / memory", cost.sent_bytes / MEMORY_MIB / MIB,
                    f"{cost.sent_bytes / self.data_bytes:.2f} of the data, {time.monotonic() - began:.0f} s", most=1)


# In the order in which they run: the VM has no copy before "copy", and is on n2 after "move".
ROWS = {"export": Bench.export, "backup": Bench.backup, "later-backup": Bench.later_backup, "copy": Bench.copy,
        "scattered": Bench.scattered, "writes": Bench.writes, "move": Bench.move}
KINDS = "plain", "encrypted"


def measure(bench: Bench) -> float:
    """Returns the peak memory of the larger daemon, in MiB."""
    with bench.pool():
        for name, row in ROWS.items():
            if name in bench.options.rows:
                row(bench)
        return max(map(peak_mib, NODES))


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench sizes", description=__doc__)
    parser.add_argument("--mib", type=int, nargs="+", default=[1024, 10240], help="the VM's data (default: 1024 10240)")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=ROWS)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--seconds", type=int, default=30, help="of each of the four turns of the row writes")
    parser.add_argument("--mesh", choices=("auto", "plain"), default="auto", help="plain saves the time of WireGuard")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    parser.add_argument("--image", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if min(options.mib) < CHANGED_MIB:
        parser.error(f"--mib is at least {CHANGED_MIB}")
    if not shutil.which("nbdcopy"):
        sys.exit("bench: nbdcopy is missing; run: sudo tools/install-packages bench")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the file systems are unmounted
    first_peak_mib: dict[str, float] = {}
    for mib in sorted(options.mib):
        with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
            benches = [Bench(options, pathlib.Path(work), mib, kind) for kind in options.kinds]
            with benches[0].raw.open("wb") as raw:
                raw.writelines(os.urandom(MIB) for _ in range(mib))
            for bench in benches:
                peak = measure(bench)
                if bench.kind in first_peak_mib:
                    bench.report(f"daemon's memory / at {min(options.mib)} MiB", peak / first_peak_mib[bench.kind],
                                 f"{peak:.1f} MiB", most=1.2)
                else:
                    bench.report("daemon's memory, MiB", first_peak_mib.setdefault(bench.kind, peak))
    print(json.dumps({"schema": 1, "bench": "sizes", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
