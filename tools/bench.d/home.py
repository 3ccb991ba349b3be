# SPDX-License-Identifier: ISC
"""What an open Home page costs its machine, compared with an earlier release.

One pool of idle VMs with replicas runs that release first, and is then upgraded in place."""

import argparse
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import time

from common import LAB, daemon, lab, on, report, results, until
from flushes import NODES, ppn
from resting import add_halting_image, run_halting

EARLIER = "0.5.0"
SETTLE_S = 15
# PPN would soon report that a guest which never writes does not boot. This asks the BIOS to write sector 2.
WRITE_A_SECTOR = bytes.fromhex("b80103 b90200 30f6 bb007c cd13")


def output(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, stdout=subprocess.PIPE, text=True).stdout


def all_alive() -> bool:
    time.sleep(1)
    return all(json.loads(on(node, "ppn", "status", "--json"))["nodes_alive"] == len(NODES) for node in NODES)


def all_replicated(count: int) -> bool:
    time.sleep(1)
    vms = json.loads(ppn("ps", "--json"))["vms"]
    return len([vm for vm in vms if vm["state"] == "running" and vm["copy_state"] == "current"]) == count


def create_vms(count: int) -> None:
    add_halting_image(WRITE_A_SECTOR)
    with concurrent.futures.ThreadPoolExecutor(len(NODES)) as threads:
        list(threads.map(lambda number: run_halting(f"idle{number}", NODES[number % len(NODES)]), range(count)))


def restart_with(binaries: pathlib.Path) -> None:
    """Restarts the daemons, with enough vCPUs for all VMs on a host with two cores."""
    for node in NODES:
        lab("stop", node)
    for program in (LAB / "bin").iterdir():
        program.unlink()
        program.symlink_to(binaries / program.name)
    for node in NODES:
        lab("start", node, "--vcpus-per-cpu", 32)


def measure(binaries: pathlib.Path, count: int, seconds: int) -> dict[str, float]:
    """The CPU time with the page closed and open, and the bytes that it receives, each for one minute."""
    until("the replicas", lambda: all_replicated(count))
    time.sleep(SETTLE_S)
    said = output("node", "tests/browser/measure/bench-home.ts", binaries.parent / "share/ppn/web",
                  binaries / "ppn", LAB / "nodes/n1/ppn.sock", daemon("n1").name, seconds)
    return {key: value * 60 / seconds for key, value in json.loads(said).items()}


def compare(earlier: dict[str, float], now: dict[str, float], count: int) -> None:
    extra, extra_earlier = (cost["open_ms"] - cost["closed_ms"] for cost in (now, earlier))
    report(f"Home with {count} VMs: extra CPU time, relative to {EARLIER}", extra / extra_earlier,
           f"ms a minute, closed and open: {now['closed_ms']:.0f} and {now['open_ms']:.0f};"
           f" {EARLIER}: {earlier['closed_ms']:.0f} and {earlier['open_ms']:.0f}", most=0.25)
    report(f"Home with {count} VMs: traffic, relative to {EARLIER}", now["bytes"] / earlier["bytes"],
           f"kB a minute: {now['bytes'] / 1000:.0f}; {EARLIER}: {earlier['bytes'] / 1000:.0f}", most=0.1)


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench home", description=__doc__)
    parser.add_argument("--bin", required=True, type=pathlib.Path, help=argparse.SUPPRESS)
    parser.add_argument("--vms", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=60,
                        help="the length of each of four measurements; a multiple of the replicas' interval of 30 s")
    options = parser.parse_args()
    binaries = options.bin.resolve()
    earlier_binaries = pathlib.Path(output("tools/build-release", EARLIER, "--product").strip()) / "bin"
    output("tools/install-web")

    lab("up", "--nodes", len(NODES), "--kvm", "none", "--bin", earlier_binaries, "--timeout", 300)
    restart_with(earlier_binaries)
    until("the nodes", all_alive)
    create_vms(options.vms)
    earlier = measure(earlier_binaries, options.vms, options.seconds)
    restart_with(binaries)
    compare(earlier, measure(binaries, options.vms, options.seconds), options.vms)

    print(json.dumps({"schema": 1, "bench": "home", "results": results}))
    sys.exit(0 if all(result["holds"] for result in results) else 1)


if __name__ == "__main__":
    main()
