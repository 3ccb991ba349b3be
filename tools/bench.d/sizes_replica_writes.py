# SPDX-License-Identifier: ISC
"""What the replica's machine writes to its block device for a first replica."""

import os
import pathlib
import subprocess

from sizes_meter import metered
from sizes_pool import Bench, ppn

SECTOR_BYTES = 512


def written_bytes(folder: pathlib.Path) -> int:
    """Counts everything since the mount, including the file system's journal."""
    subprocess.run(["sync", "--file-system", folder], check=True)
    device = folder.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
    return int(counters[6]) * SECTOR_BYTES


def replica_writes(bench: Bench) -> None:
    """The first slice has up to half of the data here, but only about 1 % of 500 GB. So the row also reports an upper
    bound for the later slices: it assumes that the first one had half, and charges them with all other writes."""
    before = written_bytes(bench.folders["n2"])
    with metered(bench.folders) as cost:
        ppn("protect", "web", "--every", "1d")
    ratio = (written_bytes(bench.folders["n2"]) - before) / bench.data_bytes

    slices = subprocess.check_output(["tools/lab", "logs", "n2"], text=True).count("kind=copy step=journal ")
    bench.report("first replica, written on n2 / data", ratio,
                 f"{slices} slices; n2 read {cost.use['n2'].read_bytes / bench.data_bytes:.2f}", least=0.9, most=1.15)
    bench.report("the same for the later slices", 2 * ratio - 1, most=1.15)


ROWS = {"replica-writes": replica_writes}
