# SPDX-License-Identifier: ISC
"""What a guest's small writes cost, and forcing it off, counted at the block device of the VM's machine."""

import contextlib
import os
import pathlib
import random
from collections.abc import Iterator

from common import MIB, finish, on, sent_bytes, start_on, until
from sizes_pool import DATA_AT_MIB, Bench, field, ppn, sector_asks

BLOCK_KIB, APPENDED_MIB, RANDOM_WRITES = 4, 2, 256


@contextlib.contextmanager
def device_bytes(bench: Bench) -> Iterator[dict[str, int]]:
    """The bytes are filled in when the block ends. The VM's disk begins uncached, as most of a large one is."""
    device = bench.folders["n1"].stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")

    def count() -> dict[str, int]:
        on("n1", "sync", "--file-system", bench.folders["n1"])
        fields = counters.read_text().split()
        return {"read": int(fields[2]) * 512, "written": int(fields[6]) * 512}

    moved = count()
    with bench.disk().open("rb") as disk:
        os.posix_fadvise(disk.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    yield moved
    moved.update({name: total - moved[name] for name, total in count().items()})


def append(bench: Bench) -> None:
    """The guest's firmware has no write cache, so QEMU flushes each write. The MiBs below the data are unused."""
    with device_bytes(bench) as moved:
        for at_mib in range(DATA_AT_MIB - APPENDED_MIB, DATA_AT_MIB):
            assert sector_asks("n1", [f"<{at_mib}+"], 60)
    bench.report("append of 4 KiB, KiB written", moved["written"] / (APPENDED_MIB * MIB) * BLOCK_KIB, most=48)


@contextlib.contextmanager
def slow_link() -> Iterator[None]:
    on("n1", *"tc qdisc add dev eth0 root tbf rate 256kbit burst 16k latency 50ms".split())
    try:
        yield
    finally:
        on("n1", *"tc qdisc del dev eth0 root".split())


def round_writes(bench: Bench) -> None:
    """A slow link keeps the round open. The writes hit the blocks that it sends as often as any others."""
    scratch = bench.disk().with_name("increment-replica.qcow2")
    positions = random.Random(1).sample(range(DATA_AT_MIB, DATA_AT_MIB + bench.mib), min(bench.mib, RANDOM_WRITES))
    ppn("protect", "web", "--every", "1d")
    bench.change()

    sent = sent_bytes("n1")
    with slow_link():
        request = start_on("n1", "ppn", "protect", "web")
        until("the stream", lambda: scratch.exists() and sent_bytes("n1") > sent + 64 * 1024)
        inode = scratch.stat().st_ino
        with device_bytes(bench) as moved:
            assert sector_asks("n1", [f"<{at_mib}." for at_mib in positions], 60)
        assert scratch.stat().st_ino == inode, "the round has ended too early"
    finish(request)

    read, written = (moved[name] / len(positions) / 1024 for name in ("read", "written"))
    bench.report("random write of 4 KiB in a round, KiB of I/O", read + written,
                 f"{read:.1f} read, {written:.1f} written", most=16)


def force_off(bench: Bench, how: str, *command: str) -> None:
    ppn("protect", "web", "--every", "1d")
    bench.change()
    assert sector_asks("n1", ["<!"])

    with device_bytes(bench) as moved:
        ppn(*command)
        until("the stop", lambda: field("web", "state") == "stopped")
        ppn("start", "web")
        ppn("protect", "web")
    bench.report(f"{how}, read / data", moved["read"] / bench.data_bytes, most=0.1)


def kill(bench: Bench) -> None:
    force_off(bench, "ppn kill", "kill", "web")
    force_off(bench, "a shutdown that times out", "stop", "web", "--grace", "1s")


ROWS = {"append": append, "round-writes": round_writes, "kill": kill}
