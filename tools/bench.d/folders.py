# SPDX-License-Identifier: ISC
"""The space that versions use, and the speed of a shared folder. folders.sh runs this in the guest's namespaces."""

import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import folders_import
import folders_log
import folders_rollback
from common import MIB, report, results

FILES, DIRECTORIES, VERSIONS = 10000, 20, 30
PARTS = "share", "import", "rollback", "log"
SOURCE = Path("/run/office")
VOLUME = Path("/srv/folders")
SHARES = {"plain": Path("/srv/plain"), "Shared": VOLUME / "data/Shared"}


def run(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def smb(login: str, share: str, commands: str) -> str:
    said = subprocess.run(["smbclient", "-t", "600", f"//127.0.0.1/{share}", "-U", login, "-c", commands],
                          cwd=SOURCE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if said.returncode != 0 or "NT_STATUS" in said.stdout:
        sys.exit(f"bench: {said.stdout[-1000:]}")
    return said.stdout


def make_files(chance: random.Random, mean_kib: int) -> list[Path]:
    """Many are small and a few large, and none can be compressed."""
    paths = [Path(f"office/client-{number % DIRECTORIES}/letter-{number}.docx") for number in range(FILES)]
    for path in paths:
        (SOURCE / path.parent).mkdir(parents=True, exist_ok=True)
        (SOURCE / path).write_bytes(chance.randbytes(int(chance.expovariate(1 / mean_kib) * 1024)))
    return paths


def compare(what: str, work: Callable[[str, int], None]) -> None:
    """Both shares take turns, so that the load of the machine hits them alike."""
    seconds: dict[str, list[float]] = {share: [] for share in SHARES}
    for turn in range(DIRECTORIES):
        for share in sorted(SHARES, reverse=turn % 2 == 1):
            began = time.monotonic()
            work(share, turn)
            seconds[share].append(time.monotonic() - began)
    ratio = statistics.median(ours / plain for ours, plain in zip(seconds["Shared"], seconds["plain"]))
    report(f"{what} / plain share", ratio, f"{sum(seconds['Shared']):.1f} s and {sum(seconds['plain']):.1f} s",
           most=1.2)


def take_version() -> tuple[int, int]:
    """Return the bytes in use, with metadata, and all that were written to the disk, of which a copy gets each once."""
    if "was saved" not in run("files", "version-take"):
        sys.exit("bench: no version was taken")
    run("sync", "-f", VOLUME, "/srv")
    disk = os.stat("/srv").st_dev
    sectors = Path(f"/sys/dev/block/{os.major(disk)}:{os.minor(disk)}/stat").read_text().split()[6]
    return shutil.disk_usage(VOLUME).used, int(sectors) * 512


def measure_space(login: str, chance: random.Random, paths: list[Path], empty: int) -> None:
    data = sum((SHARES["Shared"] / path).stat().st_size for path in paths)
    used, written = take_version()
    for _ in range(VERSIONS):
        changed = chance.sample(paths, FILES // 100)
        for path in changed:
            (SOURCE / path).write_bytes(chance.randbytes((SOURCE / path).stat().st_size))
        smb(login, "Shared", ";".join(f"put {path} {path}" for path in changed))
        used, written = take_version()
    report(f"space with {VERSIONS} versions / data", (used - empty) / data,
           f"{(used - empty) // MIB} MiB for {data // MIB} MiB", most=1.4)
    smb(login, "Shared", "rename office renamed")
    for what, before, after in zip(("versions", "copy"), (used, written), take_version()):
        report(f"a rename adds to the {what}, in %", 100 * (after - before) / data, f"{(after - before) >> 10} KiB",
               most=1)


def measure_share(login: str, mean_kib: int) -> None:
    chance = random.Random(1)
    paths, empty = make_files(chance, mean_kib), shutil.disk_usage(VOLUME).used

    def write(share: str, turn: int) -> None:
        smb(login, share, f"prompt; recurse; lcd office; cd office; mput client-{turn}")
        run("sync", "-f", SHARES[share])

    def list_all(share: str, _: int) -> None:
        if smb(login, share, "recurse; ls").count(".docx") != FILES:
            sys.exit(f"bench: {share} is missing files")

    for share in SHARES:
        smb(login, share, "mkdir office")
    compare("writing", write)
    measure_space(login, chance, paths, empty)
    compare("listing", list_all)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench folders")
    parser.add_argument("--login", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--kib", type=int, default=128, help="the mean size of a file, up to 190")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="the parts to run")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()

    if "share" in options.only:
        measure_share(options.login, options.kib)
    if "import" in options.only:
        folders_import.measure(options.login)
    if "rollback" in options.only:
        folders_rollback.measure(options.login)
    if "log" in options.only:
        folders_log.measure(options.login)

    if options.json:
        print(json.dumps({"schema": 1, "bench": "folders", "results": results}))
    return 0 if all(result["holds"] for result in results) else 1


if __name__ == "__main__":
    sys.exit(main())
