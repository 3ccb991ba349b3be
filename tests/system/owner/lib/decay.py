# SPDX-License-Identifier: ISC
"""Damages a VM's files beneath the file system, with tests/lib/decay.sh."""
import json
import os
import subprocess
from pathlib import Path
from random import Random

from lab import Lab
from machines import ROOT
from waiting import Failure

BLOCK_BYTES = 4096
SHELL = 'fail() { echo "$*"; exit 1; }; . "$root/tests/lib/decay.sh"; "$@"'


def disk_file(lab: Lab, name: str, replica: bool = False) -> Path:
    vm = lab.vm("n1", name)
    node, folder = (vm["copy_node"], "replicas") if replica else (vm["node"], "vms")
    return Path(lab.folder, "nodes", node, "state", folder, vm["id"], "disk.qcow2")


def stored_byte(disk: Path, random: Random) -> int:
    """Draws a guest offset whose data is in this file, rather than in its base image or in a hole."""
    extents = json.loads(subprocess.check_output(["qemu-img", "map", "-U", "--output=json", disk]))
    with open(disk, "rb") as file:
        blocks = [one["start"] + at for one in extents if one["data"] and one["depth"] == 0
                  for at in range(0, one["length"], BLOCK_BYTES)
                  if os.pread(file.fileno(), BLOCK_BYTES, one["offset"] + at).strip(b"\0")]
    return random.choice(blocks) + random.randrange(BLOCK_BYTES)


def damage(lab: Lab, function: str, disk: Path, position: str) -> None:
    print(f"           {function} at {position} of {disk.relative_to(lab.folder)}", flush=True)
    environment = dict(os.environ, root=str(ROOT), LAB=lab.folder.name)
    if subprocess.run(["bash", "-c", SHELL, "decay", function, disk, position], env=environment).returncode != 0:
        raise Failure(f"{function} failed")
