# SPDX-License-Identifier: ISC
"""Damages a VM's files beneath the file system, with tests/lib/decay.sh."""
import json
import os
import subprocess
from pathlib import Path
from random import Random

from lab import Failure, Lab

ROOT = Path(__file__).resolve().parents[3]
SHELL = 'fail() { echo "$*"; exit 1; }; . "$root/tests/lib/decay.sh"; "$@"'


def disk_file(lab: Lab, name: str, replica: bool = False) -> Path:
    vm = lab.vm("n1", name)
    node, folder = (vm["copy_node"], "replicas") if replica else (vm["node"], "vms")
    return Path(lab.folder, "nodes", node, "state", folder, vm["id"], "disk.qcow2")


def stored_byte(disk: Path, random: Random) -> int:
    """Draws a guest offset whose data is in this file, rather than in its base image."""
    extents = json.loads(subprocess.check_output(["qemu-img", "map", "-U", "--output=json", disk]))
    extent = random.choice([one for one in extents if one["data"] and one["depth"] == 0])
    return random.randrange(extent["start"], extent["start"] + extent["length"])


def damage(lab: Lab, function: str, disk: Path, place: str) -> None:
    print(f"           {function} at {place} of {disk.relative_to(lab.folder)}", flush=True)
    environment = dict(os.environ, root=str(ROOT), LAB=lab.folder.name)
    if subprocess.run(["bash", "-c", SHELL, "decay", function, disk, place], env=environment).returncode != 0:
        raise Failure(f"{function} failed")
