# SPDX-License-Identifier: ISC
"""How the cost of a backup grows with the number of pieces that the VM already has in the destination."""

import argparse
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import resource
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence

from common import MIB, report, results

sys.path.insert(0, "tests/system/backup/lib")
from loopback import KINDS, served  # type: ignore[import]  # noqa: E402
from orders import Json, Runner, end_at, extent, header  # type: ignore[import]  # noqa: E402

CHANGED_MIB = 8


def store(runner: Runner, parent: Json | None, numbers: Sequence[int], disk_mib: int) -> Json:
    """Backs up random data for these pieces."""
    frames = itertools.chain([header(disk_mib * MIB, len(numbers) * MIB)],
                             (extent(number * MIB, os.urandom(MIB)) for number in numbers), [end_at(disk_mib * MIB)])
    answer = runner.send(frames, parent, disk_mib * MIB)
    if "snapshot" not in answer:
        sys.exit(f"bench: the backup failed: {answer}")
    snapshot: Json = answer["snapshot"]
    return snapshot


def store_tiny(runner: Runner, count: int) -> Json:
    """Has plain restic store a tree with PPN's layout, in which each piece has a few bytes of its own."""
    tree, digest = pathlib.Path(runner.work) / "tiny", hashlib.blake2b(digest_size=32)
    for number in range(count):
        data = str(number).encode()
        path = f"disk/{number // 1024}/{number}.{hashlib.blake2b(data, digest_size=16).hexdigest()}"
        if number % 1024 == 0:
            (tree / path).parent.mkdir(parents=True)
        (tree / path).write_bytes(data)
        digest.update(path.encode() + b"\0")
    tags = runner.next_snapshot(digest.hexdigest(), count * MIB)["tags"] + ["complete"]
    runner.by_hand("backup", "--quiet", "--host=ppn", "--tag", ",".join(tags), ".", folder=str(tree))
    shutil.rmtree(tree)
    snapshot: Json = runner.obeys("list")["snapshots"][0]
    return snapshot


def cpu_s() -> float:
    use = resource.getrusage(resource.RUSAGE_CHILDREN)
    return use.ru_utime + use.ru_stime


def lookups(runner: Runner, parent: Json, count: int) -> float:
    """The system calls with a path that a later backup makes, for each stored MiB."""
    command, summary = runner.command, pathlib.Path(runner.work) / "calls"
    runner.command = ["strace", "-f", "-c", "-U", "calls", "-e", "trace=%file", "-o", str(summary), *command]
    store(runner, parent, [i * count // CHANGED_MIB for i in range(CHANGED_MIB)], count)
    runner.command = command
    return int(summary.read_text().split()[-2]) / count


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench pieces", description=__doc__)
    parser.add_argument("--only", nargs="+", choices=("cpu", "lookups"), default=("cpu", "lookups"))
    parser.add_argument("--pieces", type=int, nargs=2, default=[10240, 204800], metavar="N",
                        help="the tiny pieces beside which 1 GiB is backed up (default: 10240 204800)")
    parser.add_argument("--mib", type=int, default=3072, help="the data for the row lookups (default: 3072)")
    parser.add_argument("--to", choices=KINDS, help="a server on the loopback interface (default: a folder)")
    parser.add_argument("--bin", help=argparse.SUPPRESS)
    options = parser.parse_args()

    @contextlib.contextmanager
    def new_runner() -> Iterator[Runner]:
        with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
            runner = Runner(work, options.bin)
            runner.obeys("prepare", create=True, drawn=True)
            with served(runner, options.to) if options.to else contextlib.nullcontext():
                yield runner

    if "lookups" in options.only:
        with new_runner() as runner:
            figure = lookups(runner, store(runner, None, range(options.mib), options.mib), options.mib)
        report(f"later backup of {options.mib} MiB, file lookups / MiB", figure, "", most=2.5)

    seconds, figures = [], []
    for count in options.pieces:
        with new_runner() as runner:
            parent = store_tiny(runner, count)
            if options.to:  # fills restic's cache, as the VM's earlier backups would have
                store(runner, parent, [0], count)
            if "lookups" in options.only:
                figures.append(lookups(runner, parent, count))
            if "cpu" in options.only:
                began = cpu_s()
                store(runner, parent, range(count, count + 1024), count + 1024)
                seconds.append(cpu_s() - began)

    sizes = "beside {1} pieces / {0}".format(*options.pieces)
    if figures:
        report(f"file lookups / MiB, {sizes}", figures[1] / figures[0], f"{figures[1]:.3f}, {figures[0]:.3f}", most=0.9)
    if seconds:
        report(f"CPU for one more GiB, {sizes}", seconds[1] / seconds[0], f"{seconds[1]:.1f} s, {seconds[0]:.1f} s",
               most=1.3)
    print(json.dumps({"schema": 1, "bench": "pieces", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


sys.exit(main())
