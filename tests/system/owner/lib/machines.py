# SPDX-License-Identifier: ISC
"""The hardware of a lab's machines. Each has its state folder on an ext4 in memory, where a power cut loses data."""
import fcntl
import os
import shutil
import signal
import struct
import subprocess
import uuid
from contextlib import suppress
from pathlib import Path

from model import NODES
from names import Names
from waiting import Failure, need, until

ROOT = Path(__file__).resolve().parents[4]
EXT4_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587D, 2
RELAY = "n1"
ROUTER, ROUTER_ADDRESS = "n9", "10.99.0.9"  # only runs with the feature "firewall" have it


def run(*words):
    done = subprocess.run(words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, words))}: {done.stdout}")


def tool(line):
    run(ROOT / "tools/lab", *line.split())


def mount(medium, mounted):
    run("mount", "-o", "loop,noatime,noinit_itable", medium, mounted)


class Machines:
    def __init__(self, folder, disk_bytes):
        """Without `disk_bytes`, the machines keep their present disks, and a power cut only ends their processes."""
        self.folder, self.disk_bytes = folder, disk_bytes
        self.namespaces = {os.stat(f"/run/netns/ppn-{folder.name}-{node}").st_ino: node for node in NODES}
        self.media = folder / "media"
        self.down = set()  # nodes without a daemon
        self.off = set()
        self.isolated = None  # a node
        self.broken_link = ()  # two nodes
        self.relayed = ()  # two nodes that reach each other only through the relay
        self.read_only = None  # a node
        self.has_vm_disks = False  # each machine has its VMs and replicas on a second disk
        self.names = Names()

    @property
    def cut(self):
        """Two nodes that cannot reach each other."""
        return self.broken_link or (self.relayed if RELAY not in self.connected() else ())

    def state(self, node):
        return self.folder / "nodes" / node / "state"

    def up(self):
        return [node for node in NODES if node not in self.down]

    def connected(self):
        return [node for node in self.up() if node != self.isolated]

    def are_all_there(self):
        return not (self.down or self.isolated or self.cut)

    def reach(self, one, other):
        return one == other or ({one, other} <= set(self.connected()) and {one, other} != set(self.cut))

    # ---- processes ----

    def processes(self):
        """Yields (node, pid) for each process in the network namespace of a node."""
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError, KeyError):
                yield self.namespaces[os.stat(f"/proc/{pid}/ns/net").st_ino], int(pid)

    def qemus(self):
        """(node, ID) for each QEMU that runs a VM, whatever the daemons report."""
        found = []
        for node, pid in self.processes():
            with suppress(OSError):
                words = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
                if "-uuid" in words and "qemu-system" in words[0]:
                    found.append((node, words[words.index("-uuid") + 1]))
        return sorted(found)

    def freeze_qemu(self, vm_id: str) -> None:
        """After this, ppn kill is a crash of QEMU, which loses the dirty bitmaps.

        The signal is repeated, because the fence resumes a guest whenever its lease is renewed."""
        def freeze(pid):
            os.kill(pid, signal.SIGSTOP)
            need("State:\tT" in Path(f"/proc/{pid}/status").read_text(), "QEMU is not frozen")

        for _, pid in self.processes():
            with suppress(OSError):
                words = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
                if "qemu-system" in words[0] and vm_id in words:
                    until(lambda: freeze(pid))

    def freeze(self, node):
        """Stops all processes of a node, including helpers that have left its namespace, and returns them."""
        frozen = set()
        while True:
            found = {pid for owner, pid in self.processes() if owner == node}
            for pid in frozen:
                for children in Path(f"/proc/{pid}/task").glob("*/children"):
                    with suppress(OSError):
                        found.update(map(int, children.read_text().split()))
            if found <= frozen:
                return frozen

            for pid in found - frozen:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGSTOP)
            frozen |= found

    # ---- disks ----

    def disks(self, node):
        """(the file, its mount point), beginning with the state folder's."""
        disks = [(self.media / node, self.state(node)), (self.media / f"{node}-vms", self.state(node) / "vms")]
        return disks[:1 + self.has_vm_disks] if self.disk_bytes else []

    def format(self, node):
        for medium, mounted in self.disks(node):
            medium.unlink(missing_ok=True)
            run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "4096", "-J", "size=8", "-O", "^resize_inode",
                "-e", "remount-ro", "-E", "lazy_itable_init=1,lazy_journal_init=1", medium, f"{self.disk_bytes >> 10}k")
            mounted.mkdir(exist_ok=True)
            mount(medium, mounted)
            mounted.chmod(0o700)

    def install_disks(self):
        self.media.mkdir()
        run("mount", "-t", "tmpfs", "none", self.media)
        for node in NODES:
            tool(f"stop {node}")
            first = self.state(node).rename(self.state(node).with_name("first-state"))
            self.format(node)
            run("cp", "-a", f"{first}/.", self.state(node))
            run("sync", "-f", *(mounted for _, mounted in self.disks(node)))
            self.start(node)

    def install_empty_disk(self, node):
        run("umount", "--lazy", self.state(node))
        self.format(node)

    def remount(self, node, source=None):
        """Mounts copies, because another mount namespace may keep the old file systems and their caches alive."""
        if self.disk_bytes:
            run("umount", "--lazy", self.state(node))
        for medium, mounted in self.disks(node):
            run("cp", "--sparse=always", source or medium, self.media / "new")
            os.truncate(medium, 0)
            (self.media / "new").replace(medium)
            mount(medium, mounted)

    def make_read_only(self, node):
        """The disk with the VMs has an error. It stays read-only until its machine restarts."""
        device = os.stat(self.disks(node)[-1][1]).st_dev
        name = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve().name
        Path(f"/sys/fs/ext4/{name}/trigger_fs_error").write_text("1")
        self.read_only = node

    def save_disk(self, node):
        """Takes a snapshot of the running machine's disk, as a hosting provider does."""
        run("fsfreeze", "--freeze", self.state(node))
        try:
            run("cp", "--sparse=always", self.media / node, self.media / "saved")
        finally:
            run("fsfreeze", "--unfreeze", self.state(node))

    def restore_disk(self, node):
        self.remount(node, self.media / "saved")

    def free_bytes(self, node):
        return shutil.disk_usage(self.state(node)).free

    def leave_free(self, node, free_bytes):
        """Another program takes the rest of the disk."""
        with open(self.state(node) / "lost+found/filler", "ab") as filler, suppress(OSError):
            os.posix_fallocate(filler.fileno(), filler.tell(), max(self.free_bytes(node) - free_bytes, 1))
        run("sync", "-f", self.state(node))

    def remove_filler(self, node):
        (self.state(node) / "lost+found/filler").unlink(missing_ok=True)
        run("sync", "-f", self.state(node))

    # ---- power and network ----

    def cut_power(self, node):
        """Everything that the machine has not synced is lost."""
        frozen = self.freeze(node)
        self.set_link(node, "down")  # Its kernel must neither close connections nor answer.
        for _, mounted in self.disks(node):
            folder = os.open(mounted, os.O_RDONLY)
            fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
            os.close(folder)

        for pid in frozen:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        until(lambda: need(node not in dict(self.processes()), f"processes of {node} outlive SIGKILL"))

        shutil.rmtree(self.folder / "runtime" / node, ignore_errors=True)
        (self.folder / "nodes" / node / "boot_id").write_text(f"{uuid.uuid4()}\n")
        self.remount(node)
        self.read_only = None if self.read_only == node else self.read_only
        self.down.add(node)
        self.off.add(node)

    def shut_down(self, node):
        tool(f"stop {node}")
        for _, mounted in self.disks(node):
            run("sync", "-f", mounted)
        self.cut_power(node)

    def stop_daemon(self, node):
        tool(f"stop {node}")
        self.down.add(node)

    def kill_daemon(self, node):
        tool(f"kill {node}")
        self.down.add(node)

    def set_link(self, node, state):
        run("ip", "-n", f"ppn-{self.folder.name}-{node}", "link", "set", "eth0", state)
        if state == "up" and os.path.exists(f"/run/netns/ppn-{self.folder.name}-{ROUTER}"):
            run("ip", "-n", f"ppn-{self.folder.name}-{node}", "route", "replace", "default", "via", ROUTER_ADDRESS)

    def firewall(self, node):
        """The kernel's rules for the VMs of a machine, or "" while it has none."""
        return subprocess.run(["ip", "netns", "exec", f"ppn-{self.folder.name}-{node}", "nft", "list", "table", "inet",
                               "ppn_vm"], text=True, capture_output=True).stdout

    def start(self, node, *options):
        if node in self.off:
            self.set_link(node, "up")
        tool(f"start {node} -- --name {self.names.in_pool[node]} {' '.join(options)}")
        self.down.discard(node)
        self.off.discard(node)

    def isolate(self, node):
        tool(f"isolate {node}")
        self.isolated = node

    def cut_link(self, one, other):
        tool(f"cut {one} {other}")
        self.broken_link = (one, other)

    def heal(self):
        tool("heal")
        self.isolated, self.broken_link = None, ()
        if self.relayed:
            tool(f"cut {' '.join(self.relayed)}")

    def repair(self):
        """Ends all outages."""
        if self.isolated or self.broken_link:
            self.heal()
        for node in sorted(self.down):
            self.start(node)
