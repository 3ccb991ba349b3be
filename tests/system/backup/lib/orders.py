# SPDX-License-Identifier: ISC
"""Gives orders to ppn-backup without a daemon, for one VM and a repository in a folder.
PPN_RESTIC names another restic."""

import contextlib
import json
import os
import shutil
import socket
import struct
import subprocess
import threading
import time
import uuid
from collections.abc import Iterable
from typing import Any

MIB = 1 << 20
RESTIC = os.environ.get("PPN_RESTIC") or shutil.which("restic") or ""
Json = dict[str, Any]


def header(disk_bytes: int, data_bytes: int = 0) -> bytes:
    return struct.pack(">IQQQ", 1, disk_bytes, data_bytes, data_bytes)


def extent(offset: int, data: bytes | int) -> bytes:
    """`data` is at most 1 MiB, or the length of a run of zeros."""
    if isinstance(data, int):
        return struct.pack(">BQQ", 2, offset, data)
    return struct.pack(">BQQ", 1, offset, len(data)) + data


def end_at(offset: int) -> bytes:
    return struct.pack(">BQQ", 3, offset, 0)


def frame(content: bytes) -> bytes:
    """A zstd frame of raw blocks, after its length."""
    blocks = [content[at:at + 65536] for at in range(0, len(content), 65536)]
    packed = struct.pack("<IBI", 0xFD2FB528, 0xA0, len(content)) + b"".join(
        (len(block) << 3 | (i == len(blocks) - 1)).to_bytes(3, "little") + block for i, block in enumerate(blocks))
    return struct.pack(">I", len(packed)) + packed


def write_frames(connection: socket.socket, frames: Iterable[bytes]) -> None:
    with contextlib.suppress(BrokenPipeError):  # a stream that is refused is not read to its end
        for content in frames:
            connection.sendall(frame(content))
        connection.shutdown(socket.SHUT_WR)


class Runner:
    """Keeps everything in the empty folder `work`. ppn-backup runs its file bin/restic."""

    def __init__(self, work: str, programs: str) -> None:
        os.chmod(work, 0o755)
        os.mkdir(f"{work}/bin", 0o755)
        os.mkdir(f"{work}/state", 0o700)
        shutil.copy(RESTIC, f"{work}/bin/restic")
        self.work, self.vm = work, str(uuid.uuid4())
        self.command = [f"{programs}/ppn-backup"]
        self.destination = {"version": 1, "location": f"here:{work}/repository", "node": "0" * 64,
                            "system_disk": True, "password": "p"}

    def order(self, verb: str, socket_fd: int = 1, **fields: Any) -> Json:
        text = json.dumps({"verb": verb, "place": self.destination, "node": "here", "work": f"{self.work}/state",
                           **fields})
        done = subprocess.run(["bash", "-c", f'"$@" 4<&{socket_fd} 3>"$0"', f"{self.work}/progress", *self.command],
                              input=text, text=True, stdout=subprocess.PIPE, check=True, pass_fds=[socket_fd],
                              env={"PATH": f"{self.work}/bin:/usr/bin"})
        answer: Json = json.loads(done.stdout)
        return answer

    def obeys(self, verb: str, **fields: Any) -> Json:
        answer = self.order(verb, **fields)
        assert "error" not in answer, answer
        return answer

    def next_snapshot(self, sums: str = "0" * 64, data_bytes: int = 0) -> Json:
        return {"id": "0" * 64,
                "tags": ["name=web", "ppn=1", f"vm={self.vm}", "pool=" + "0" * 64, f"point={uuid.uuid4()}",
                         f"sums={sums}", f"taken={time.time_ns() // 1000000}", f"bytes={data_bytes}", "seq=1"]}

    def send(self, frames: Iterable[bytes], parent: Json | None, disk_bytes: int, **fields: Any) -> Json:
        ours, theirs = socket.socketpair()
        with ours, theirs:
            sender = threading.Thread(target=write_frames, args=(ours, frames), daemon=True)
            sender.start()
            answer = self.order("store", theirs.fileno(), stream=True, parent=parent, next=self.next_snapshot(),
                                manifest={"disk_bytes": disk_bytes}, **fields)
            theirs.shutdown(socket.SHUT_RD)
            sender.join()
        return answer

    def partial_snapshots(self) -> dict[int, Json]:
        """By the MiB that they have filled."""
        return {int(tag[7:]) // MIB: snapshot for snapshot in self.obeys("list")["snapshots"]
                for tag in snapshot["tags"] if tag.startswith("filled=")}

    def by_hand(self, *words: str, folder: str | None = None) -> str:
        """Runs plain restic, as the user that owns the repository's files."""
        owner = os.stat(f"{self.work}/repository/config")
        return subprocess.run([f"{self.work}/bin/restic", "--no-cache", "--repo",
                               f"{self.work}/repository", *words], env={"RESTIC_PASSWORD": "p", "PATH": "/usr/bin"},
                              user=owner.st_uid, cwd=folder, check=True, text=True, stdout=subprocess.PIPE).stdout
