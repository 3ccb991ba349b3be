# SPDX-License-Identifier: ISC
"""Serves a runner's repository from a server on the loopback interface."""

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from orders import Json, Runner

KINDS = ("sftp", "smb", "s3")
SECRET = "secret-of-anna"
TESTS = Path(__file__).resolve().parents[3]


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port: int = probe.getsockname()[1]
    return port


@contextlib.contextmanager
def listening(port: int, script: str, folder: Path) -> Iterator[None]:
    """Runs the shell script of a server in `folder`, with its own mounts. All its processes end with the block."""
    # The shell stays the first process, because a server that changes its user would no longer end with its parent.
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--kill-child", "sh", "-ec",
               f"{script}; exit"]
    with open(folder / "log", "w") as log:
        server = subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        deadline = time.monotonic() + 120
        while not subprocess.check_output(["ss", "-Hltn", f"sport = {port}"]):
            assert server.poll() is None and time.monotonic() < deadline, (folder / "log").read_text()
            time.sleep(0.1)
        yield
    finally:
        server.kill()
        server.wait()


def sftp(own: Path, repository: Path, port: int) -> tuple[str, Json]:
    """This server also has a full file system, at /run/full."""
    for name in "host", "user":
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", own / name], check=True)
    (own / "config").write_text("\n".join([
        f"ListenAddress 127.0.0.1:{port}", f"HostKey {own}/host", f"AuthorizedKeysFile {own}/user.pub", "PidFile none",
        "StrictModes no", "KexAlgorithms curve25519-sha256", "Subsystem sftp internal-sftp", ""]))
    return ("mount -t tmpfs none /run; mkdir -m 755 /run/sshd /run/full; "
            "mount -t tmpfs -o size=4k none /run/full; echo >/run/full/filler; /usr/sbin/sshd -D -e -f config",
            {"location": f"sftp://anna@127.0.0.1:{port}/{repository}", "ssh_key": (own / "user").read_text(),
             "host_key": (own / "host.pub").read_text().strip()})


def smb(own: Path, repository: Path, port: int) -> tuple[str, Json]:
    folders = ["private dir", "ncalrpc dir", *(f"{name} directory" for name in ("lock", "state", "cache", "pid"))]
    (own / "config").write_text("\n".join([
        "[global]", f"smb ports = {port}", "interfaces = 127.0.0.1", "bind interfaces only = yes",
        "disable netbios = yes", "load printers = no", f"log file = {own}/log",
        *(f"{name} = {own}" for name in folders),
        "[backup]", f"path = {repository.parent}", "read only = no", ""]))
    return (f"printf '%s\\n' {SECRET} {SECRET} | smbpasswd -c config -s -a anna; "
            f"/usr/sbin/smbd -F -s {own}/config",
            {"location": f"smb://127.0.0.1:{port}/backup/{repository.name}", "smb_user": "anna",
             "smb_password": SECRET})


def s3(_own: Path, repository: Path, port: int) -> tuple[str, Json]:
    return (f"{TESTS}/lib/s3_server.py 127.0.0.1 {port} {repository.parent} {SECRET}",
            {"location": f"s3:http://127.0.0.1:{port}/{repository.name}", "s3_key_id": "anna", "s3_secret": SECRET})


@contextlib.contextmanager
def served(runner: Runner, kind: str) -> Iterator[None]:
    """During the block, the runner reaches its prepared folder through this kind of server."""
    folder, repository = runner.destination, Path(runner.work) / "repository"
    own, port, owner = Path(runner.work) / kind, free_port(), os.stat(repository)
    own.mkdir()
    accounts = [line for line in Path("/etc/passwd").read_text().splitlines(keepends=True)
                if not line.startswith("anna:")]
    (own / "passwd").write_text("".join([f"anna:*:{owner.st_uid}:{owner.st_gid}::/:/bin/sh\n", *accounts]))

    script, fields = {"sftp": sftp, "smb": smb, "s3": s3}[kind](own, repository, port)
    with listening(port, f"mount --bind passwd /etc/passwd; {script}", own):
        runner.destination = {**folder, **fields, "repository": runner.obeys("prepare")["repository"]}
        yield
    runner.destination = folder
