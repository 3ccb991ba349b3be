# SPDX-License-Identifier: ISC
"""Two nodes, of which n1 may have the hard disk of slow_disk.py, and a VM whose guest can keep that disk busy."""

import argparse
import contextlib
import json
import os
import pathlib
import select
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from common import LAB, MIB, finish, lab, on, start_on, until
from sizes_meter import NODES, own_file_system

DATA_AT_MIB = 16  # the guest writes below the data
SPARE_MIB = 16384


def ppn(*words: object) -> str:
    return on("n1", "ppn", *words)


def vm_field(key: str) -> Any:
    return json.loads(ppn("ps", "--json"))["vms"][0][key]


def all_have_space() -> bool:
    return all(node["state"] == "alive" and node.get("disk_free_bytes")
               for asked in NODES for node in json.loads(on(asked, "ppn", "nodes", "--json"))["nodes"])


@contextlib.contextmanager
def hard_disk(folder: pathlib.Path, size_bytes: int, work: pathlib.Path) -> Iterator[None]:
    """Mounts a file system on slow_disk.py. Only the mount keeps the loop device and its server alive."""
    medium, device = work / "medium", work / "fuse" / "disk"
    with medium.open("wb") as sparse:
        sparse.truncate(size_bytes)
    subprocess.run(["mkfs.ext4", "-q", "-T", "default", "-E", "lazy_journal_init=1", medium], check=True)

    device.parent.mkdir()
    folder.mkdir()
    # With several threads, nbdfuse would reorder sequential requests, and each swap would cost two seeks.
    subprocess.Popen(["nbdfuse", "-s", "-C", "1", device, "--command", sys.executable, "tools/bench.d/slow_disk.py",
                      medium, work / "slow", work / "counters"], start_new_session=True)
    try:
        until("nbdfuse", device.exists)
        subprocess.run(["mount", "-o", "loop,noinit_itable", device, folder], check=True)
    finally:
        subprocess.run(["umount", "--lazy", device.parent], check=True)

    try:
        loop = subprocess.check_output(["findmnt", "-no", "SOURCE", folder], text=True).strip()
        subprocess.run(["losetup", "--direct-io=on", loop], check=True)
        yield
    finally:
        (work / "slow").unlink(missing_ok=True)
        subprocess.run(["umount", "--lazy", folder], check=True)


class DiskUse(NamedTuple):
    busy_s: float
    read_bytes: float
    written_bytes: float

    def __sub__(self, other: "DiskUse") -> "DiskUse":
        return DiskUse(*(mine - theirs for mine, theirs in zip(self, other)))


def disk_use(work: pathlib.Path) -> DiskUse:
    """What the hard disk has done while it was slow."""
    return DiskUse(*struct.unpack("3d", (work / "counters").read_bytes()))


@contextlib.contextmanager
def pool(options: argparse.Namespace, mib: int, slow: bool) -> Iterator[pathlib.Path]:
    """Starts two nodes, each on its own file system, and yields a temporary folder."""
    with contextlib.ExitStack() as stack:
        work = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        lab("up", "--nodes", 2, "--mesh", options.mesh, "--kvm", "none", "--bin", options.bin, "--timeout", 300)
        stack.callback(lab, "down")

        for node in NODES:
            state = LAB / "nodes" / node / "state"
            file_system = hard_disk if slow and node == "n1" else own_file_system
            lab("stop", node)
            old = state.rename(state.with_suffix(".old"))
            stack.enter_context(file_system(state, (4 * mib + SPARE_MIB) * MIB, work))
            subprocess.run(["cp", "-a", f"{old}/.", state], check=True)
            lab("start", node)

        until("the nodes", all_have_space)
        yield work


def add_image() -> None:
    on("n1", "as", "--32", "-o", LAB / "guest.o", os.path.abspath("tools/bench.d/sync_guest.s"))
    on("n1", *"ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o".split(), LAB / "guest.raw", LAB / "guest.o")
    os.truncate(LAB / "guest.raw", MIB)
    ppn("image", "add", LAB / "guest.raw", "--name", "sector")


def run_vm(mib: int, work: pathlib.Path, encrypted: bool = False) -> pathlib.Path:
    """Runs the VM "web" on n1, with random data and no replica, and returns its disk."""
    add_image()
    ppn("run", "sector", "--name", "web", "--node", "n1", "--memory", "32M", "--disk", f"{DATA_AT_MIB + mib}M",
        "--no-replica", "--allow-emulation")
    ppn("kill", "web")
    until("the stop", lambda: vm_field("state") == "stopped")

    raw, disk = work / "data.raw", LAB / "nodes/n1/state/vms" / str(vm_field("id")) / "disk.qcow2"
    with raw.open("wb") as data:
        data.writelines(os.urandom(MIB) for _ in range(mib))
    subprocess.run(["qemu-img", "convert", "-n", "-t", "none", "-f", "raw", raw, "--target-image-opts",
                    f"driver=raw,offset={DATA_AT_MIB * MIB},file.driver=qcow2,file.file.filename={disk}"], check=True)
    raw.unlink()

    if encrypted:
        subprocess.run([sys.executable, "tests/lib/phrase_terminal.py", work / "phrase", "tools/lab", "exec", "n1",
                        "ppn", "encryption", "on", "--no-default"], check=True, stdout=subprocess.DEVNULL)
        ppn("encrypt", "web", "--yes")
    ppn("start", "web")
    until("the start", lambda: vm_field("state") == "running")
    return disk


class Guest:
    """Drives sync_guest.s, which waits for the disk all the time."""

    def __init__(self) -> None:
        self.console = subprocess.Popen(["tools/lab", "exec", "n1", "--", "ppn", "console", "web"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        until("the guest", lambda: self.write(5))

    def write(self, timeout_s: int = 60) -> int:
        assert self.console.stdin and self.console.stdout
        os.write(self.console.stdin.fileno(), b"w")
        ready = select.select([self.console.stdout], [], [], timeout_s)[0]
        return self.console.stdout.readline().count(b"=") if ready else 0

    def speed(self, seconds: float, *rival: object) -> float:
        """Returns the writes per second, while the command `rival` runs over and over on n1."""
        process = start_on("n1", *rival) if rival else None
        began, writes = time.monotonic(), 0

        while (elapsed := time.monotonic() - began) < seconds:
            writes += self.write()
            if process and process.poll() is not None:
                finish(process)
                process = start_on("n1", *rival)

        if process:
            process.terminate()
            process.communicate()
        return writes / elapsed
