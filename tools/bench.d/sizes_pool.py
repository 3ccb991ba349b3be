# SPDX-License-Identifier: ISC
"""The pool and the VM that the rows of tools/bench sizes measure."""

import argparse
import contextlib
import json
import os
import pathlib
import select
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from common import LAB, MIB, lab, on, report, start_on, until
from sizes_meter import NODES, Cost, Use, metered, own_file_system, use_until_end

MEMORY_MIB = 192
DATA_AT_MIB = 192  # the guest's system is stored below the data


def ppn(*words: object, node: str = "n1") -> Use:
    return use_until_end(start_on(node, "ppn", *words))


def field(name: str, key: str, node: str = "n1") -> Any:
    return next((vm.get(key) for vm in json.loads(on(node, "ppn", "ps", "--json"))["vms"] if vm["name"] == name), None)


def guest(name: str, script: str) -> str:
    return on("n1", "ppn", "ssh", name, script)


def answers(name: str) -> bool:
    login = start_on("n1", "ppn", "ssh", name, "-n", "true")
    login.communicate()
    return login.returncode == 0


def nodes(asked: str) -> Any:
    return json.loads(on(asked, "ppn", "nodes", "--json"))["nodes"]


def all_have_space() -> bool:
    return all(node["state"] == "alive" and node.get("disk_free_bytes") for asked in NODES for node in nodes(asked))


def assemble_guest() -> pathlib.Path:
    on("n1", "as", "--32", "-o", LAB / "guest.o", os.path.abspath("tools/bench.d/sizes_guest.s"))
    on("n1", *"ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o".split(), LAB / "guest.raw", LAB / "guest.o")
    os.truncate(LAB / "guest.raw", MIB)
    return LAB / "guest.raw"


def sector_asks(node: str, requests: list[str], timeout_s: float = 5) -> bool:
    """Whether sizes_guest.s carries out all requests. A guest that is still booting does not answer."""
    with subprocess.Popen(["tools/lab", "exec", node, "--", "ppn", "console", "web"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as console:
        assert console.stdin and console.stdout
        with contextlib.suppress(BrokenPipeError):
            os.write(console.stdin.fileno(), "".join(requests).encode())

        answers = b""
        while answers.count(b"=") < len(requests) and select.select([console.stdout], [], [], timeout_s)[0]:
            answers += (more := os.read(console.stdout.fileno(), 4096))
            if not more:
                break
        console.terminate()
    return answers.count(b"=") >= len(requests)


def sector_writes(node: str, at_mib: int, small: bool = False) -> bool:
    """Asks the guest to overwrite one MiB, or 4 KiB of it."""
    return sector_asks(node, [f"<{at_mib}{'.' if small else '>'}"])


@contextlib.contextmanager
def own_state(node: str, size_bytes: int, work: pathlib.Path) -> Iterator[None]:
    """Restarts the node with its state directory on a separate file system."""
    folder = LAB / "nodes" / node / "state"
    lab("stop", node)
    old = folder.rename(folder.with_suffix(".old"))
    with own_file_system(folder, size_bytes, work):
        subprocess.run(["cp", "-a", f"{old}/.", folder], check=True)
        lab("start", node)
        yield


class Bench:
    """The VM "web" runs on n1, and n2 stores its replica. Backups and exports go to a third file system, "media"."""

    def __init__(self, options: argparse.Namespace, work: pathlib.Path, mib: int, kind: str, linux: bool) -> None:
        self.options, self.work, self.mib, self.kind = options, work, mib, kind
        self.raw, self.media = work / "data.raw", work / "media"
        self.folders = {node: LAB / "nodes" / node / "state" for node in NODES} | {"media": self.media}
        self.data_bytes = 0
        self.linux = linux  # otherwise the guest is sizes_guest.s
        self.changes = 0

    @contextlib.contextmanager
    def pool(self, spare_mib: int) -> Iterator[None]:
        size_bytes = (4 * self.mib + spare_mib) * MIB
        with contextlib.ExitStack() as stack:
            stack.callback(self.media.rmdir)
            stack.enter_context(own_file_system(self.media, size_bytes, self.work))
            lab("up", "--nodes", 2, "--mesh", self.options.mesh, "--kvm", "none", "--bin", self.options.bin,
                "--timeout", 300)
            stack.callback(lab, "down")
            for node in NODES:
                stack.enter_context(own_state(node, size_bytes, self.work))
            until("the nodes", all_have_space)
            if kib := getattr(self.options, "read_ahead", None):
                device = self.folders["n1"].stat().st_dev
                setting = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/queue/read_ahead_kb")
                stack.callback(setting.write_text, setting.read_text())
                setting.write_text(str(kib))

            image = self.options.image if self.linux else assemble_guest()
            for node in NODES:
                on(node, "ppn", "image", "add", image, "--name", "tiny")
            if self.kind == "encrypted":
                subprocess.run([sys.executable, "tests/lib/phrase_terminal.py", self.work / "paper", "tools/lab",
                                "exec", "n1", "ppn", "encryption", "on", "--no-default"],
                               check=True, stdout=subprocess.DEVNULL)
            self.fill()
            yield

    def run(self, name: str, *options: str) -> None:
        ppn("run", "tiny", "--name", name, "--node", "n1", "--memory", f"{MEMORY_MIB}M", "--user", "root",
            "--no-replica", "--disk", f"{DATA_AT_MIB + self.mib}M", "--allow-emulation", *options)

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
        until("the guest", lambda: answers("web") if self.linux else sector_writes("n1", DATA_AT_MIB))
        self.data_bytes = self.disk().stat().st_blocks * 512
        os.sync()

    def report(self, what: str, value: float, beside: str = "", **goal: float) -> None:
        report(f"{self.mib} MiB, {self.kind}: {what}", value, beside, **goal)

    def back_up(self, node: str = "n1") -> tuple[Cost, Use]:
        with metered(self.folders) as cost:
            command = ppn("backup", "web", "--to", self.media / "ppn", "--yes", node=node)
        return cost, cost.use[node] + command

    def scatter(self, count: int, size_bytes: int) -> None:
        """The guest overwrites blocks that are spread evenly over its data."""
        first, stride = DATA_AT_MIB * MIB // size_bytes, self.mib * MIB // size_bytes // count
        guest("web", f"""set -e; for n in $(seq 0 {count - 1}); do
            dd if=/dev/urandom of=/dev/vda bs={size_bytes} count=1 seek=$(({first} + n * {stride})) conv=notrunc
            done 2>/dev/null; sync""")

    def change(self, node: str = "n1", parts: int = 1) -> None:
        """The guest overwrites 1 MiB in every --change-every, at other offsets in each call.

        A row can divide that amount among several calls, by passing their number as `parts`."""
        self.changes += 1
        for at_mib in range(DATA_AT_MIB + self.changes, DATA_AT_MIB + self.mib, parts * self.options.change_every):
            if self.linux:
                on(node, "ppn", "ssh", "web",
                   f"dd if=/dev/urandom of=/dev/vda bs=1M count=1 seek={at_mib} conv=notrunc,fsync")
            else:
                until("the guest", lambda: sector_writes(node, at_mib))
