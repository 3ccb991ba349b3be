# SPDX-License-Identifier: ISC
"""Compares the state partition of PPN OS (ext4 on LUKS2) with the same on dm-integrity in bitmap mode.

An emulated machine does the work, and each figure is a ratio of its hard disk's busy times."""

import argparse
import contextlib
import json
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

import cached_disk
from common import MIB, report, results
from slow_disk import COUNTERS, FLUSH, READ, WRITE

GIB = 1024 * MIB
DISK_BYTES, FILE_BYTES, REGION_BYTES, BLOCK_BYTES = 500 * 10**9, 440 * GIB, 64 * MIB, 4096
SMALL_GOAL, SEQUENTIAL_GOAL = 0.7, 0.9
STEP_MAX_S = 900


class Layer(NamedTuple):
    """The defaults are those of the kernel."""
    interleave_bytes: int = 16 * MIB  # 0 puts all tags in one area at the start of the disk
    buffer_bytes: int = 64 * 1024
    bytes_per_bit: int = 16 * MIB
    clear_s: int = 10


def one_bit(interleave_bytes: int, buffer_bytes: int) -> Layer:
    """No bitmap can cost less than one that is never written. It would protect nothing across a power cut."""
    return Layer(interleave_bytes, buffer_bytes, bytes_per_bit=512 * GIB, clear_s=3600)


SETTINGS = {
    "defaults": Layer(),
    "near": Layer(MIB // 2, BLOCK_BYTES),
    "one-bit": one_bit(16 * MIB, 64 * 1024),
    "one-bit-near": one_bit(MIB // 2, BLOCK_BYTES),
    "one-bit-far": one_bit(256 * MIB, 256 * 1024),
    "one-bit-apart": one_bit(0, 256 * 1024),
}


class Cost(NamedTuple):
    """For each small write, or for each MiB of a stream."""
    simple_ms: float
    cached_ms: float
    requests: str


class Machine:
    def __init__(self, work: pathlib.Path, shell: socket.socket) -> None:
        self.work = work
        self.shell = shell.makefile("rw", errors="replace")
        self.answer()

    def answer(self) -> tuple[bool, str]:
        said = ""
        for line in self.shell:
            if line.startswith("status "):
                return line == "status 0\n", said
            said += line
        sys.exit(f"bench: the machine has stopped: {said}{(self.work / 'console').read_text()}")

    def attempt(self, command: str) -> tuple[bool, str]:
        print(command, file=self.shell, flush=True)
        return self.answer()

    def run(self, *commands: str) -> None:
        for command in commands:
            succeeded, said = self.attempt(command)
            if not succeeded:
                sys.exit(f"bench: {command[:200]}: {said}{(self.work / 'console').read_text()[-2000:]}")

    def trace(self, command: str) -> list[tuple[int, int, int]]:
        """Runs the command on the slow disk, so that the kernel's timers and queues behave as they would on one."""
        self.run("sync")
        (self.work / "log").write_text("")
        (self.work / "slow").touch()
        self.run(command)
        (self.work / "slow").unlink()

        lines = map(str.split, (self.work / "log").read_text().splitlines())
        return [(int(kind), int(offset), int(size)) for kind, offset, size in lines]

    def busy_s(self) -> float:
        return float(COUNTERS.unpack((self.work / "counters").read_bytes())[0])

    def cost(self, command: str, units: int) -> Cost:
        before_s = self.busy_s()
        trace = self.trace(command)
        kinds = [request[0] for request in trace]
        reads, writes, flushes = (kinds.count(kind) / units for kind in (READ, WRITE, FLUSH))
        return Cost((self.busy_s() - before_s) * 1000 / units,
                    cached_disk.busy_s(trace, DISK_BYTES) * 1000 / units,
                    f"{reads:.2f} reads, {writes:.2f} writes, {flushes:.2f} flushes")


@contextlib.contextmanager
def boot(options: argparse.Namespace) -> Iterator[Machine]:
    with contextlib.ExitStack() as stack:
        work = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        with (work / "medium").open("wb") as sparse:
            sparse.truncate(DISK_BYTES)
        (server, disk), (shell, port) = socket.socketpair(), socket.socketpair()
        stack.enter_context(shell).settimeout(STEP_MAX_S)

        disk_files = [work / name for name in ("medium", "slow", "counters", "log")]
        with server, disk, port:
            programs = [subprocess.Popen(
                [sys.executable, "tools/bench.d/slow_disk.py", *disk_files],
                stdin=server.fileno(), stdout=server.fileno()
            ), subprocess.Popen(
                ["qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-reboot", "-machine", "q35,accel=tcg",
                 "-cpu", "Nehalem", "-m", "2G", "-kernel", options.kernel, "-initrd", options.initrd,
                 "-append", f"console=ttyS0 quiet panic=-1 mitigations=off norandmaps init_on_alloc=0 {options.append}",
                 "-serial", f"file:{work}/console", "-chardev", f"socket,id=shell,fd={port.fileno()}",
                 "-serial", "chardev:shell",
                 "-blockdev", f"nbd,node-name=disk,server.type=fd,server.str={disk.fileno()}",
                 "-device", "virtio-blk-pci,drive=disk,physical_block_size=4096,request-merging=off,discard=off"],
                pass_fds=(disk.fileno(), port.fileno()))]
        for program in programs:
            stack.callback(program.wait)
            stack.callback(program.kill)

        yield Machine(work, shell)


class Partition:
    """The cipher is null, because an emulated AES would be slower than the disk. dm-crypt sends the same requests."""

    def __init__(self, machine: Machine, layer: Layer | None) -> None:
        self.machine, self.layer = machine, layer
        self.device = "/dev/mapper/verified" if layer else "/dev/vda"
        self.beneath = "/dev/vda"

    def format_layer(self, layer: Layer) -> None:
        layout = f"--interleave-sectors {layer.interleave_bytes // 512}"
        if not layer.interleave_bytes:
            tags = GIB // 512
            self.machine.run(f"dmsetup create tags --table '0 {tags} linear /dev/vda 0'",
                             f"dmsetup create data --table '0 {DISK_BYTES // 4096 * 8 - tags} linear /dev/vda {tags}'")
            self.beneath, layout = "/dev/mapper/tags --data-device /dev/mapper/data", ""

        self.machine.run(f"integritysetup format -q --no-wipe -s {BLOCK_BYTES} -I crc32c -j {MIB} {layout} "
                         f"{self.beneath}")
        self.open_layer(layer)

        # A block is unreadable until it has been written. The tools read both ends of the partition.
        self.machine.run(f"dd if=/dev/zero of={self.device} bs=1M count=32 oflag=direct",
                         f"dd if=/dev/zero of={self.device} bs=4k count=512 oflag=direct "
                         f"seek=$(($(blockdev --getsz {self.device}) / 8 - 512))")

    def open_layer(self, layer: Layer) -> None:
        self.machine.run(f"integritysetup open -I crc32c -B --bitmap-sectors-per-bit {layer.bytes_per_bit // 512} "
                         f"--bitmap-flush-time {layer.clear_s * 1000} --buffer-sectors {layer.buffer_bytes // 512} "
                         f"{self.beneath} verified")

    def open_luks(self) -> None:
        self.machine.run(f"cryptsetup open -d /disk.sh {self.device} state")

    def mount(self) -> None:
        """The last two options leave out background work that ends soon after an installation or a boot."""
        self.machine.run("mount -t ext4 -o noatime,noinit_itable,no_prefetch_block_bitmaps /dev/mapper/state /mnt")

    def create(self) -> None:
        self.machine.run("echo mq-deadline >/sys/block/vda/queue/scheduler")
        if self.layer:
            self.format_layer(self.layer)
        self.machine.run("cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 -c cipher_null-ecb "
                         f"--luks2-metadata-size 64k --luks2-keyslots-size 4m {self.device} /disk.sh")
        self.open_luks()

        # mkfs would read the places of the superblock's backups, which have no tags yet.
        self.machine.run(r"sed -i '/has_journal/s/$/,sparse_super2\nnum_backup_sb = 0/' /etc/mke2fs.conf",
                         "make_ext4 /dev/mapper/state")
        self.mount()

    def reopen(self) -> None:
        """Empties the page cache, the cache of tags and the bitmap."""
        self.machine.run("umount /mnt", "cryptsetup close state")
        if self.layer:
            self.machine.run("integritysetup close verified")
            self.open_layer(self.layer)
        self.open_luks()
        self.mount()


def measure(machine: Machine, partition: Partition, options: argparse.Namespace) -> dict[str, Cost]:
    """Each pass writes other bytes, because the layer does not store a tag that is unchanged."""
    def flushed(file: str, offsets: list[int], pattern: int) -> str:
        machine.run(f"printf 'write -q -P {pattern} %s 4k\\nflush\\n' {' '.join(map(str, offsets))} >/writes")
        return f"qemu-io -t writeback {file} </writes >/dev/null"

    draw, count = random.Random(1), options.writes
    raw = "-f raw /mnt/large"
    qcow2 = "--image-opts driver=qcow2,l2-cache-entry-size=16k,file.filename=/mnt/growing"
    scattered = draw.sample(range(0, FILE_BYTES, BLOCK_BYTES), count)
    region = draw.sample(range(0, REGION_BYTES, BLOCK_BYTES), count)
    costs = {}

    # An overwrite changes no qcow2 table, so a raw file serves. Only the blocks that will be overwritten need data.
    machine.run("qemu-img create -q -f qcow2 -o extended_l2=on,cluster_size=128k /mnt/growing 10G",
                f"qemu-img create -q -f raw -o preallocation=falloc /mnt/large {FILE_BYTES}")
    machine.run(flushed(f"{raw} -t unsafe", scattered + region, 1))
    partition.reopen()

    machine.run("qemu-img map -f raw /mnt/large >/dev/null")  # loads the file's extents
    machine.run(flushed(f"{raw} -t unsafe", region, 2))  # a busy region has its tags in memory
    costs["overwrites in 64 MiB"] = machine.cost(flushed(raw, region, 3), count)
    costs["scattered overwrites"] = machine.cost(flushed(raw, scattered, 4), count)
    costs["the same with cached tags"] = machine.cost(flushed(raw, scattered, 5), count)

    machine.run(flushed(qcow2, [0], 6))
    costs["appends"] = machine.cost(flushed(qcow2, [BLOCK_BYTES * (1 + i) for i in range(count)], 7), count)

    costs["sequential write"] = machine.cost(f"dd if=/dev/zero of=/mnt/stream bs=1M count={options.mib} conv=fsync",
                                             options.mib)
    partition.reopen()
    costs["sequential read"] = machine.cost("dd if=/mnt/stream of=/dev/null bs=1M", options.mib)
    return costs


def detects_flipped_bit(machine: Machine) -> bool:
    read = "dd if=/mnt/stream of=/dev/null bs=4k count=1 iflag=direct"
    machine.run(read)
    offset = machine.trace(read)[-1][1]
    with (machine.work / "medium").open("r+b") as medium:
        medium.seek(offset)
        medium.write(b"\1")
    return not machine.attempt(read)[0]


def run(layer: Layer | None, options: argparse.Namespace) -> dict[str, Cost]:
    with boot(options) as machine:
        partition = Partition(machine, layer)
        partition.create()
        costs = measure(machine, partition, options)
        if detects_flipped_bit(machine) != bool(layer):
            sys.exit("bench: a flipped bit must cause a read error with dm-integrity, and only with it")
        return costs


def compare(name: str, plain: dict[str, Cost], costs: dict[str, Cost]) -> bool:
    """Returns whether the setting meets all goals on one of the two disks."""
    holds = []
    for disk, field in ("simple", "simple_ms"), ("cached", "cached_ms"):
        for work, cost in costs.items():
            without, with_layer = getattr(plain[work], field), getattr(cost, field)
            report(f"{name}, {disk} disk: {work}", without / with_layer, f"{with_layer:.1f} ms; {cost.requests}",
                   least=SEQUENTIAL_GOAL if work.startswith("sequential") else SMALL_GOAL)
        holds.append(all(result["holds"] for result in results[-len(costs):]))
    return any(holds)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench integrity", description=__doc__)
    parser.add_argument("--only", nargs="+", choices=SETTINGS, default=list(SETTINGS), metavar="SETTING",
                        help=", ".join(SETTINGS))
    parser.add_argument("--writes", type=int, default=200, help="of each kind of small write (default: 200)")
    parser.add_argument("--mib", type=int, default=256, help="to write and read sequentially (default: 256)")
    for name in "--kernel", "--initrd", "--append":
        parser.add_argument(name, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not 1 <= options.writes <= REGION_BYTES // BLOCK_BYTES or options.mib < 1:
        parser.error(f"--writes is from 1 to {REGION_BYTES // BLOCK_BYTES}, and --mib is at least 1")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the machine is stopped

    plain = run(None, options)
    for work, cost in plain.items():
        print(f"without the layer: {work}: {cost.simple_ms:.1f} ms on the simple disk, {cost.cached_ms:.1f} ms on the "
              f"cached one; {cost.requests}", flush=True)
    passed = [name for name in options.only if compare(name, plain, run(SETTINGS[name], options))]

    print(json.dumps({"schema": 1, "bench": "integrity", "passed": passed, "results": results}))
    return 0 if passed else 1


sys.exit(main())
