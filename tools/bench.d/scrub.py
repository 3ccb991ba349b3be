# SPDX-License-Identifier: ISC
"""What a scrub of a running VM and its replica costs: reads, traffic, memory, and the guest's speed."""

import argparse
import json
import pathlib
import shutil
import signal
import subprocess
import sys
import time
from statistics import fmean

from common import MIB, daemon, peak_mib, report, results, start_on, until
from sizes_meter import NODES, metered, use_of_node
from slow_pool import Guest, pool, ppn, run_vm

GUEST_MIB, ALONE_S = 256, 8


def run_replicated_vm(mib: int, work: pathlib.Path) -> pathlib.Path:
    disk = run_vm(mib, work)
    ppn("protect", "web", "--on", "n2", "--every", "1d")
    return disk


def count(options: argparse.Namespace, mib: int) -> float:
    """Reports the counted rows, and returns the larger daemon's peak memory during the scrub, in MiB."""
    with pool(options, mib, slow=False) as work:
        run_replicated_vm(mib, work)
        for node in NODES:
            (daemon(node) / "clear_refs").write_text("5")  # resets the peak

        with metered({}) as cost:
            ppn("scrub", "web")

        # A side that read less than the data would not have verified it.
        for node, side in zip(NODES, ("VM's", "replica's")):
            report(f"{mib} MiB: read on the {side} machine / data", cost.use[node].read_bytes / mib / MIB,
                   f"{cost.use[node].cpu_s:.1f} s of CPU", least=1, most=1.1)
        report(f"{mib} MiB: sent, % of the data", 100 * cost.sent_bytes / mib / MIB,
               f"{cost.sent_bytes // 1024} KiB", most=1)
        return max(map(peak_mib, NODES))


def cancel_scrub() -> None:
    """A cancelled scrub still finishes its slice."""
    def is_quiet() -> bool:
        before = use_of_node("n1").read_bytes
        time.sleep(1)
        return use_of_node("n1").read_bytes - before < MIB / 4

    start_on("n1", "ppn", "tasks", "cancel", "web").communicate()  # it fails if the scrub has just ended
    until("the end of the scrub", is_quiet)


def compete(options: argparse.Namespace) -> None:
    """Turns with and without a scrub alternate, which cancels a steady drift of the machine."""
    with pool(options, GUEST_MIB, slow=True) as work:
        disk, guest = run_replicated_vm(GUEST_MIB, work), Guest()
        subprocess.run(["sync", "-f", disk], check=True)
        (work / "slow").touch()

        alone, beside, read_before = [guest.speed(ALONE_S)], [], use_of_node("n1").read_bytes
        for _ in range(2):
            beside.append(guest.speed(options.seconds, "ppn", "scrub", "web"))
            cancel_scrub()
            alone.append(guest.speed(ALONE_S))
        read_mib = (use_of_node("n1").read_bytes - read_before) / MIB
        beside_dd = guest.speed(ALONE_S, "dd", f"if={disk}", "of=/dev/null", "bs=1M", "iflag=direct")

    report("guest's writes, beside a scrub / alone", fmean(beside) / fmean(alone),
           f"per second: {[round(speed) for speed in beside]}, {[round(speed) for speed in alone]}", least=0.9)
    # The ratio would prove nothing if the scrub stood still, or if no reader could slow the guest.
    report("the scrub meanwhile, MiB/s", read_mib / len(beside) / options.seconds, "", least=1)
    report("guest's writes, beside dd / alone", beside_dd / fmean(alone), "", most=0.7)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench scrub", description=__doc__)
    parser.add_argument("--mib", type=int, nargs="+", default=[100, 1000], help="the VM's data (default: 100 1000)")
    parser.add_argument("--only", choices=("counts", "guest"))
    parser.add_argument("--seconds", type=int, default=40, help="of each of the guest's two turns beside a scrub")
    parser.add_argument("--mesh", choices=("auto", "plain"), default="auto", help="plain saves the time of WireGuard")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if min(*options.mib, options.seconds) < 1:
        parser.error("--mib and --seconds are at least 1")
    if not shutil.which("nbdfuse"):
        sys.exit("bench: nbdfuse is missing; run: sudo tools/install-packages bench")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the file systems are unmounted

    if options.only != "guest":
        peaks = [count(options, mib) for mib in sorted(options.mib)]
        report("daemon's memory, largest / smallest size", peaks[-1] / peaks[0],
               ", ".join(f"{peak:.1f} MiB" for peak in peaks), most=1.2)
    if options.only != "counts":
        compete(options)

    print(json.dumps({"schema": 1, "bench": "scrub", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
