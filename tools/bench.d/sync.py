# SPDX-License-Identifier: ISC
"""What synchronous replication costs a guest. Its VM runs on n1, n2 has the replica, and n3 is the witness."""

import argparse
import json
import os
import re
import select
import subprocess
import sys
import time
from collections.abc import Callable
from statistics import median
from typing import Any

from common import LAB, MIB, PORT, finish, lab, on, report, results, sent_bytes, start_on, until

SMALL, LARGE = 4096, 4 * MIB
ACPI_TIMER_HZ = 3579545
Turn = Callable[[], list[float]]  # writes, and returns the seconds of each flush
WRITER, SLOW_FLUSHES = LAB / "sync_writer", LAB / "slow_flushes"
SINK = f"""import socket, sys
peer = socket.create_server((sys.argv[1], {PORT}), family=socket.getaddrinfo(sys.argv[1], 0)[0][0]).accept()[0]
while peer.recv({MIB}): pass"""
SOURCE = f"""import socket, sys, time
peer, began = socket.create_connection((sys.argv[1], {PORT})), time.monotonic()
peer.sendall(bytes(int(sys.argv[2]))); peer.shutdown(socket.SHUT_WR); peer.recv(1)
print(time.monotonic() - began)"""


class Writer:
    """A running sync_writer.c."""

    def __init__(self, *command: object) -> None:
        self.process = subprocess.Popen(["tools/lab", "exec", "n1", "--", *map(str, command)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.write(LARGE, 4, 4)  # later writes allocate nothing

    def begin(self, size_bytes: int, count: int, flush_every: int = 1) -> None:
        print(size_bytes, count, flush_every, file=self.process.stdin, flush=True)

    def seconds(self) -> list[float]:
        assert self.process.stdout
        return [int(us) / 1e6 for us in self.process.stdout.readline().split()] or sys.exit("bench: a writer has ended")

    def write(self, size_bytes: int, count: int, flush_every: int = 1) -> list[float]:
        self.begin(size_bytes, count, flush_every)
        return self.seconds()


def ppn(*words: object) -> str:
    return on("n1", "ppn", *words)


def nodes(asked: str) -> Any:
    return json.loads(on(asked, "ppn", "nodes", "--json"))["nodes"]


def target_address() -> str:
    return next(str(node["address"]) for node in nodes("n1") if node["name"] == "n2")


def await_pool() -> None:
    until("the pool", lambda: all(node["state"] == "alive" and node.get("disk_free_bytes")
                                  for asked in ("n1", "n2", "n3") for node in nodes(asked)))


def await_step() -> None:
    until("the replica to be in sync", lambda: any(vm.get("sync_state") == "in-step" and vm.get("sync_witnessed")
                                                   for vm in json.loads(ppn("ps", "--json"))["vms"]))


def changes_of_state() -> int:
    return lab("logs", "n1").count("event=sync-state")


def small_guest(name: str, node: str, *protection: str) -> Turn:
    """A running sync_guest.s."""
    ppn("run", "sector", "--name", name, "--node", node, "--memory", "32M", "--disk", "64M", "--no-replica",
        "--allow-emulation")
    ppn("protect", name, "--on", "n2", "--every", "1d", *protection)
    console = subprocess.Popen(["tools/lab", "exec", node, "--", "ppn", "console", name], text=True, errors="replace",
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def turn(timeout_s: int = 60) -> list[float]:
        assert console.stdout
        print("w", end="", file=console.stdin, flush=True)
        line = console.stdout.readline() if select.select([console.stdout], [], [], timeout_s)[0] else ""
        return [int(ticks, 16) / ACPI_TIMER_HZ for ticks in re.findall("=([0-9a-f]{6})", line)]

    until("the guest", lambda: turn(5))
    return turn


def linux_guest(name: str, node: str, *protection: str) -> Writer:
    ppn("run", "tiny", "--name", name, "--node", node, "--memory", "192M", "--disk", "512M", "--user", "root",
        "--no-replica", "--allow-emulation", "--wait-ready")
    subprocess.run(["tools/lab", "exec", "n1", "--", "ppn", "ssh", name, "cat >/tmp/writer; chmod +x /tmp/writer"],
                   input=WRITER.read_bytes(), check=True)
    writer = Writer("ppn", "ssh", name, "/tmp/writer /dev/vda")
    ppn("protect", name, "--on", "n2", "--every", "1d", *protection)
    return writer


def in_turns(writers: list[Turn], turns: int) -> list[float]:
    """Returns the median time of each. Short turns give all of them the same share of the machine's other load."""
    times: dict[Turn, list[float]] = {writer: [] for writer in writers}
    for turn in range(turns):
        for writer in writers[::-1] if turn % 2 else writers:
            times[writer] += writer() or sys.exit("bench: a guest does not write")
    return [median(each) for each in times.values()]


def flushes(disk: str, *wrapper: str, most: float | None = None) -> None:
    """All nodes share one disk, so each is the slower one."""
    host = Writer(*wrapper, WRITER, LAB / "bare")
    writers = [small_guest("small", "n1", "--sync", "--restart-elsewhere"), small_guest("plain", "n1"),
               lambda: host.write(SMALL, 25)]
    await_step()
    before = changes_of_state()
    synced, plain, bare = in_turns(writers, 30)
    pings = on("n1", "ping", "-c", 100, "-i", 0.005, target_address())
    trip = median(map(float, re.findall(r"time=([\d.]+)", pings))) / 1000
    if changes_of_state() != before:
        sys.exit("bench: the replica fell out of sync while flushes were measured")
    report(f"4 KiB and flush / (disk + round trip), {disk}", synced / (bare + trip),
           f"{synced * 1e3:.2f} ms, {bare * 1e3:.2f} + {trip * 1e3:.2f} ms", most=most)
    report("  the same without --sync", plain / (bare + trip), f"{plain * 1e3:.2f} ms")


def tcp_seconds(size_bytes: int) -> float:
    sink = start_on("n2", sys.executable, "-c", SINK, target_address())
    until("the listener", lambda: on("n2", "ss", "-Hltn", f"sport = {PORT}"))
    seconds = float(on("n1", sys.executable, "-c", SOURCE, target_address(), size_bytes))
    finish(sink)
    return seconds


def large_writes(writer: Writer, mbit: int, count: int) -> None:
    await_step()
    ppn("protect", "synced")
    on("n1", *f"tc qdisc add dev eth0 root tbf rate {mbit}mbit burst 256k latency 20ms".split())
    before, turns, size_bytes = changes_of_state(), [], count * LARGE
    for _ in range(3):
        link_s = tcp_seconds(size_bytes)
        began, write_s = time.monotonic(), writer.write(LARGE, count, count)[0]
        ppn("protect", "synced")
        turns.append((link_s, write_s, time.monotonic() - began))
    link_s, write_s, with_round_s = (median(column) for column in zip(*turns))
    report(f"large writes / TCP, {mbit} Mbit/s", link_s / write_s,
           f"{size_bytes / MIB / write_s:.1f}, {size_bytes / MIB / link_s:.1f} MiB/s", least=0.5)
    report("  with the round that sends them again", link_s / with_round_s, "")
    writer.write(LARGE, count, count)
    writer.begin(LARGE, count)
    ppn("protect", "synced")
    report("  during a round, each 4 MiB flushed", link_s / sum(writer.seconds()), "")
    report("  changes of the replica's state meanwhile", changes_of_state() - before, "", most=0)
    on("n1", "tc", "qdisc", "del", "dev", "eth0", "root")


def traffic(writer: Writer) -> None:
    """Each byte travels in the log and in the next round. The count includes the headers of TCP and IP."""
    for name, size_bytes, count in ("4 KiB", SMALL, 2048), ("4 MiB", LARGE, 8):
        await_step()
        ppn("protect", "synced")
        before = {interface: sent_bytes("n1", interface) for interface in ("ppn0", "eth0")}
        writer.write(size_bytes, count)
        ppn("protect", "synced")
        mesh, cable = ((sent_bytes("n1", interface) - old) / size_bytes / count for interface, old in before.items())
        report(f"bytes sent / written, {name} and flush", mesh, f"{cable:.2f} with WireGuard and Ethernet", most=2.2)


def stall(writer: Writer) -> float:
    await_step()
    before, times = changes_of_state(), []
    with subprocess.Popen(["tools/lab", "isolate", "n2"], stdout=subprocess.DEVNULL) as cut:
        while cut.poll() is None:
            times += writer.write(SMALL, 500)
    times += writer.write(SMALL, 1000)
    if changes_of_state() == before:
        sys.exit("bench: the cut has not ended the write log")
    lab("heal")
    await_pool()
    return max(times)


def pool(options: argparse.Namespace, *wrapper: str) -> None:
    lab("up", "--nodes", 3, "--kvm", "none", "--bin", options.bin, "--timeout", 300,
        *(("--sync-timeout", options.sync_timeout) if options.sync_timeout else ()))
    for program, link in (WRITER, "-static"), (SLOW_FLUSHES, "-lseccomp"):
        subprocess.check_call(["cc", "-Os", "-D_GNU_SOURCE", "-o", program, f"tools/bench.d/{program.name}.c", link])
    for node in ("n1", "n2"):
        lab("stop", node)
        subprocess.check_call([*wrapper, "tools/lab", "start", node, "--open", str(PORT)], stdout=subprocess.DEVNULL)
    await_pool()
    on("n1", "as", "--32", "-o", LAB / "guest.o", os.path.abspath("tools/bench.d/sync_guest.s"))
    on("n1", *"ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o".split(), LAB / "guest.raw", LAB / "guest.o")
    os.truncate(LAB / "guest.raw", MIB)
    ppn("image", "add", LAB / "guest.raw", "--name", "sector")


def slow_disk(options: argparse.Namespace) -> None:
    # The variable lets `lab down` find the process that delays the calls.
    wrapper = "env", f"PPN_LAB_DIR={LAB}", str(SLOW_FLUSHES), str(options.flush_ms)
    pool(options, *wrapper)
    flushes("slow disk", *wrapper, most=1.5)


def fast_disk(options: argparse.Namespace) -> None:
    pool(options)
    flushes("fast disk")
    ppn("kill", "small")
    ppn("image", "add", options.image, "--name", "tiny")
    synced = linux_guest("synced", "n1", "--sync", "--restart-elsewhere")
    traffic(synced)
    large_writes(synced, 1000, 24)
    large_writes(synced, 100, 8)
    stalls = [stall(synced) for _ in range(2)]
    report("longest stall when the target is cut off, s", max(stalls), f"the shortest {min(stalls):.2f}", most=2)


PARTS = {"slow-disk": slow_disk, "fast-disk": fast_disk}


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench sync", description=__doc__)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--flush-ms", type=int, default=3, help="that the slow disk adds (default: 3, for a SATA SSD)")
    parser.add_argument("--sync-timeout", help="of the nodes; a busy machine is refused with the default")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    parser.add_argument("--image", help=argparse.SUPPRESS)
    options = parser.parse_args()
    for part in options.parts:
        PARTS[part](options)
        lab("down")
    print(json.dumps({"schema": 1, "bench": "sync", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
