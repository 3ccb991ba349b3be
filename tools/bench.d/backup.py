# SPDX-License-Identifier: ISC
"""What a backup of 8 changed MiB costs on the runner, for a VM with some data and for one with ten times as much."""
import argparse
import json
import os
import subprocess
import tempfile
import time
import uuid
from typing import Any

MIB = 1 << 20
CHANGED = 8


class Runner:
    """Gives ppn-backup the orders that ppn-node would."""

    def __init__(self, program: str, work: str, mib: int) -> None:
        self.program, self.work, self.mib = program, work, mib
        self.vm = uuid.uuid4()
        self.parent = None
        os.mkdir(f"{work}/state", 0o700)
        self.order("prepare", create=True)

    def order(self, verb: str, **fields: Any) -> tuple[Any, float, int]:
        """The answer, the CPU time in seconds, and the most memory of one process in MiB."""
        place = {"version": 1, "location": f"here:{self.work}/repository", "node": "0" * 64, "system_disk": True,
                 "password": "bench"}
        with open(f"{self.work}/order", "w") as file:
            json.dump({"verb": verb, "place": place, "node": "here", "work": f"{self.work}/state", **fields}, file)
        script = 'exec "$0" <"$1/order" >"$1/answer" 3>"$1/progress"'
        usage = os.wait4(os.posix_spawn("/bin/sh", ["sh", "-c", script, self.program, self.work], os.environ), 0)[2]
        with open(f"{self.work}/answer") as file:
            answer = json.load(file)
        if "error" in answer:
            raise SystemExit(answer["text"])
        return answer, usage.ru_utime + usage.ru_stime, usage.ru_maxrss >> 10

    def size(self) -> int:
        return sum(os.path.getsize(f"{folder}/{name}")
                   for folder, _, names in os.walk(f"{self.work}/repository") for name in names)

    def store(self, pieces: range) -> tuple[float, int, float]:
        """CPU time, memory, and the growth of the repository in MiB."""
        raw, increment, before = f"{self.work}/raw", f"{self.work}/state/increment", self.size()
        with open(raw, "wb") as file:
            file.truncate(self.mib * MIB)
            for piece in pieces:
                file.seek(piece * MIB)
                file.write(os.urandom(MIB))
        subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", "qcow2", raw, increment], check=True)
        os.remove(raw)
        tags = ["name=bench", "ppn=1", f"vm={self.vm}", "pool=" + "0" * 64, f"point={uuid.uuid4()}", "sums=" + "0" * 64,
                f"taken={time.time_ns() // 1000000}", "bytes=0", "seq=1"]
        answer, cpu, memory = self.order("store", increment=increment, parent=self.parent,
                                         next={"id": "0" * 64, "tags": tags}, manifest={"disk_bytes": self.mib * MIB})
        self.parent = answer["snapshot"]
        return cpu, memory, (self.size() - before) / MIB


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--mib", type=int, default=128, help="the data of the smaller VM")
    options = parser.parse_args()
    nights = []
    for mib in (options.mib, 10 * options.mib):
        with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
            runner = Runner(os.path.abspath(f"{options.bin}/ppn-backup"), work, mib)
            first = runner.store(range(mib))
            night = runner.store(range(0, mib, mib // CHANGED)[:CHANGED])
        nights.append(night)
        for name, (cpu, memory, growth) in (("first", first), ("later", night)):
            print(f"{mib:6} MiB, {name} backup: {cpu:5.1f} s of CPU, {memory} MiB of memory, {growth:.2f} MiB stored")
    print(f"a later backup at ten times the data: {nights[1][0] / nights[0][0]:.2f} times the CPU time, "
          f"{nights[1][2] / nights[0][2]:.2f} times the bytes")


main()
