# SPDX-License-Identifier: ISC
"""How the time and the memory of an import grow with the number of files. The guest's own Samba is the NAS."""

import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from common import report

FEW, MANY = 10_000, 100_000
FILES_PER_DIRECTORY, FILE_BYTES = 500, 1000
NAS = Path("/run/nas")
DESTINATION = Path("/srv/folders/data/Shared/imported")


def files(command: str, action: str = "", **fields: str) -> Any:
    answer = json.loads(subprocess.run(["files", command], input=json.dumps(fields), stdout=subprocess.PIPE, text=True,
                                       env={**os.environ, "PPN_ACTION": action}, check=True).stdout)
    if "error" in answer:
        sys.exit(f"bench: {answer}")
    return answer


def run_import(login: str, count: int) -> tuple[float, float, float]:
    """Return the seconds, and the worker's CPU seconds and peak MiB, for an import with its final comparison."""
    for number in range(count):
        directory = NAS / f"office/client-{number // FILES_PER_DIRECTORY}"
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"letter-{number}.docx").write_bytes(os.urandom(FILE_BYTES))
    user, _, password = login.partition("%")
    files("action", "import-share", address="//127.0.0.1/nas", user=user, password=password, folder="Shared",
          subfolder=DESTINATION.name)

    # The worker reports its own peak, because the kernel's figure for a child starts at its parent's.
    script = ("from ppn_files.incoming import worker; import re, time; worker.work([]); "
              r"print(time.process_time(), re.findall(r'VmHWM:\s*(\d+)', open('/proc/self/status').read())[0])")
    began = time.monotonic()
    cpu, kib = subprocess.check_output(["python3", "-c", script], cwd="/usr/local/lib/shared-folders").split()
    seconds = time.monotonic() - began

    [job] = [job for job in files("status")["jobs"] if job["name"].startswith("import-")]
    arrived = sum(len(names) for _, _, names in os.walk(DESTINATION))
    if (job["state"], job["failure_count"], arrived) != ("done", 0, count):
        sys.exit(f"bench: {arrived} files have arrived: {job}")

    files("action", "import-forget", name=job["name"])
    for tree in NAS / "office", DESTINATION:
        shutil.rmtree(tree)
    return seconds, float(cpu), int(kib) / 1024


def measure(login: str) -> None:
    with open("/etc/samba/local.conf", "a") as settings:
        settings.write(f"[nas]\npath = {NAS}\nvfs objects =\n")
    subprocess.run(["smbcontrol", "smbd", "reload-config"], check=True)

    systemctl = Path("/usr/local/sbin/systemctl")  # there is no systemd, and the worker is started here
    systemctl.symlink_to("/bin/true")
    seconds, cpu, mib = zip(run_import(login, FEW), run_import(login, MANY))
    systemctl.unlink()

    sizes = f"{MANY:,} / {FEW:,} files"
    for what, (few, many) in ("time", seconds), ("CPU time", cpu):
        report(f"import {what} per file, {sizes}", many / MANY / (few / FEW), f"{many:.1f} s and {few:.1f} s",
               most=1.25)
    report(f"import memory, {sizes}", mib[1] / mib[0], f"{mib[1]:.0f} MiB and {mib[0]:.0f} MiB", most=1.1)
