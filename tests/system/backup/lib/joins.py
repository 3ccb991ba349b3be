# SPDX-License-Identifier: ISC
"""A VM's disk, and its backups through ppn-backup, for the tests of joins. Importing it creates the runner.
The orders lower the size from which a VM counts as large."""

import hashlib
import json
import os
import random
import shutil
import sys
import tempfile
from pathlib import Path

from orders import MIB, RESTIC, Json, Runner, end_at, extent, header

if not RESTIC or os.geteuid() != 0:
    print("skipped: needs restic and root")
    sys.exit(77)
DISK = 11 << 30
rng = random.Random(1)
top = tempfile.TemporaryDirectory()
work = Path(top.name)
runner = Runner(top.name, os.environ["PPN_BIN"])
disk: dict[int, bytes] = {}
tpm = b""


def wrap_restic(before: str = "", after: str = "") -> None:
    """Notes the number of pieces that each backup sees. `before` and `after` are cases for restic's command."""
    (work / "bin/restic").write_text(f"""#!/bin/sh
for verb; do [ "${{verb#-}}" != "$verb" ] || break; done
[ "$verb" != backup ] || find . -path './disk/*' -type f | wc -l >>{work}/notes/seen
case $verb in {before} esac
{work}/bin/real "$@" || exit
case $verb in {after} esac
""")
    (work / "bin/restic").chmod(0o755)


def store(parent: Json | None, new: list[int], zeros: tuple[int, ...] = (), end: int | None = DISK, join: bool = True,
          batch: int = 2, pack: str | None = None, **fields: bool) -> Json:
    """Changes these pieces of the disk, and sends them. With `end` None the stream breaks off after them."""
    changes: dict[int, bytes | int] = {number: MIB for number in zeros}
    for number in zeros:
        del disk[number]
    for number in new:
        changes[number] = disk[number] = rng.randbytes(1024) * 1024
    (work / "notes/seen").unlink(missing_ok=True)
    frames = [header(DISK), *(extent(number * MIB, changes[number]) for number in sorted(changes))]
    return runner.send(frames + ([end_at(end)] if end else []), parent, DISK, batch_pieces=batch,
                       join_pieces=1 if join else 1000, pack=pack, **fields)


def pack_with(tpm_state: bytes) -> str:
    """Returns the path of a pack (vm_pack.h) that gives the VM this TPM state."""
    global tpm
    tpm = b"\2\2\0\12\0\0" + (10 + len(tpm_state)).to_bytes(4) + tpm_state
    (work / "pack").write_bytes(b"ppn-pack-1\n" + b"".join(
        name.ljust(64, b"\0") + len(content).to_bytes(8) + content
        for name, content in ((b"record.json", b"{}"), (b"tpm.state", tpm), (b"", b""))))
    return str(work / "pack")


def seen() -> list[int]:
    return [int(line) for line in (work / "notes/seen").read_text().split()]


def complete_count() -> int:
    return sum("complete" in one["tags"] for one in runner.obeys("list")["snapshots"])


def check(answer: Json) -> Json:
    """Checks that PPN accepts the backup, and that plain restic restores the disk from it."""
    assert "snapshot" in answer, answer
    snapshot: Json = answer["snapshot"]
    runner.obeys("check", snapshot=snapshot["id"])
    target = work / "notes/restored"
    runner.by_hand("restore", snapshot["id"], "--target", str(target))
    assert {str(path.relative_to(target)): path.read_bytes() for path in target.glob("disk/*/*")} == {
        f"disk/{number // 1024}/{number}.{hashlib.blake2b(data, digest_size=16).hexdigest()}": data
        for number, data in disk.items()}, "the restored disk differs"
    assert json.loads((target / "manifest.json").read_text())["pieces"] == len(disk) + 1
    assert [path.read_bytes().rstrip(b"\0") for path in target.glob("tpm-state.*")] == [tpm]
    shutil.rmtree(target)
    return snapshot


def prune_during_join() -> None:
    """Runs a real prune that began before the joined snapshot was written, so it does not see that snapshot."""
    wrap_restic(before=f"""cat) case "$*" in *"--quiet config")
        (cd {work}/repository && new=$(ls -t snapshots | head -1) && mv snapshots/$new hidden &&
            {work}/bin/real --no-cache --repo . prune --quiet --max-unused 0 >&2 && mv hidden snapshots/$new) || exit
        esac ;;""")


(work / "notes").mkdir()
(work / "notes").chmod(0o777)
(work / "bin/restic").rename(work / "bin/real")
wrap_restic()
