# SPDX-License-Identifier: ISC
"""An Incus cluster from Debian 13, with one member in each of the lab's namespaces.

Every daemon and every client runs inside a namespace, which has no route out: even `incus admin init` opens
connections."""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tarfile
from collections.abc import Iterator

from common import LAB, MIB, on, start_on, until
from flushes import DISK_BYTES, NODES
from sizes_meter import own_file_system

ARCHIVE = "build/images/incus.tar"
PACKAGES = "incus-base,incus-client,iproute2"
PORT = 8443
# The daemon must not change the kernel's settings, and all its processes end with it.
CONFINE = """mount --rbind "$0" "$0" && mount --bind "$0/dev" "$0/dev" &&
mount -t proc proc "$0/proc" && mount --bind -o ro "$0/proc/sys" "$0/proc/sys" &&
mount -t sysfs -o ro sysfs "$0/sys" && mount -t tmpfs tmpfs "$0/run" && exec "$@"
"""


def address(node: str) -> str:
    return f"10.99.0.{node[1:]}:{PORT}"


class Cluster:
    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.folders = [root / "srv" / node for node in NODES]
        self.launchers: dict[str, subprocess.Popen[bytes]] = {}

    def inside(self, node: str) -> list[str]:
        return ["chroot", str(self.root), "env", "-i", "PATH=/usr/libexec/incus:/usr/sbin:/usr/bin", "HOME=/root",
                f"INCUS_DIR=/srv/{node}"]

    def incus(self, *words: object, node: str = "n1") -> str:
        return on(node, *self.inside(node), "incus", *words)

    def daemons(self) -> list[pathlib.Path]:
        return [pathlib.Path("/proc", pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[0])
                for pid in (launcher.pid for launcher in self.launchers.values())]

    def start(self, node: str) -> None:
        with (self.root / f"{node}.log").open("wb") as log:
            self.launchers[node] = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/ppn-{LAB.name}-{node}", "unshare", "--mount", "--uts", "--ipc", "--pid",
                 "--kill-child", "sh", "-c", CONFINE, self.root, *self.inside(node), "incusd"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def await_daemon(self, node: str) -> None:
        def is_ready() -> bool:
            if self.launchers[node].poll() is not None:
                sys.exit(f"bench: incusd ended: {(self.root / f'{node}.log').read_text()}")
            client = start_on(node, *self.inside(node), "incus", "admin", "waitready", "--timeout", 5)
            client.communicate()
            return client.returncode == 0

        until("incusd", is_ready)

    def kill(self, node: str) -> None:
        launcher = self.launchers.pop(node)
        launcher.kill()
        launcher.wait()

    def stop(self) -> None:
        for node in list(self.launchers):
            self.kill(node)

    def initialise(self, node: str, preseed: dict[str, object]) -> None:
        (self.root / "preseed").write_text(json.dumps(preseed))
        on(node, *self.inside(node), "sh", "-c", "incus admin init --preseed </preseed")

    def form(self) -> None:
        self.initialise("n1", {
            "config": {"core.https_address": address("n1")},
            "cluster": {"enabled": True, "server_name": "n1"},
            "storage_pools": [{"name": "local", "driver": "dir"}],
            "profiles": [{"name": "default", "devices": {"root": {"type": "disk", "path": "/", "pool": "local"}}}]})
        for node in NODES[1:]:
            token = self.incus("cluster", "add", node, "--quiet").split()[-1]
            self.initialise(node, {
                "cluster": {"enabled": True, "server_address": address(node), "cluster_token": token}})

    def add_image(self) -> None:
        """Like PPN's image, it has 1 MiB."""
        image = self.root / "image"
        (image / "rootfs").mkdir(parents=True)
        (image / "rootfs/data").write_bytes(os.urandom(MIB))
        (image / "metadata.yaml").write_text(f"architecture: {os.uname().machine}\ncreation_date: 1700000000\n")
        with tarfile.open(self.root / "image.tar.gz", "w:gz") as archive:
            for name in "metadata.yaml", "rootfs":
                archive.add(image / name, name)
        self.incus("image", "import", "/image.tar.gz", "--alias", "tiny")


@contextlib.contextmanager
def cluster(work: pathlib.Path) -> Iterator[Cluster]:
    """The lab must be up. Each member has its own file system, like each of PPN's nodes."""
    subprocess.run(["tools/images/cached-image", ARCHIVE, "image-root", "trixie", PACKAGES], check=True)
    made = Cluster(work / "incus")
    made.root.mkdir()
    subprocess.run(["tar", "-xf", ARCHIVE, "-C", made.root], check=True)

    with contextlib.ExitStack() as stack:
        for folder in made.folders:
            stack.enter_context(own_file_system(folder, DISK_BYTES, work))
        stack.callback(made.stop)
        for node in NODES:
            made.start(node)
        for node in NODES:
            made.await_daemon(node)

        made.form()
        made.add_image()
        yield made
