# SPDX-License-Identifier: ISC
"""For app/files-restore-script, in its guest. With PPN_ROUNDS and PPN_SEED it fuzzes for longer."""
import io
import os
import random
import shutil
import tarfile
from pathlib import Path

from ppn_files.common import DATA, FILE_MODE, SHARED
from ppn_files.incoming import restore, writer

CONTENT = b"x" * 700
OUTSIDE = Path("/run/outside")


def archive(*members):
    """Each member is a name, or the attributes of its header."""
    out = b""
    for member in members:
        header = tarfile.TarInfo()
        for name, value in ({"name": member} if isinstance(member, str) else member).items():
            setattr(header, name, value)
        content = CONTENT if header.isreg() else b""
        header.size = len(content)
        out += header.tobuf() + content + bytes(-len(content) % 512)
    return out + bytes(512)


def restore_archive(data):
    """Return the counts, or None if the archive is refused."""
    job = restore.Restore()
    try:
        job.run(io.BytesIO(data))
    except tarfile.TarError:
        return None
    finally:
        assert not list(OUTSIDE.iterdir()) and not list(writer.STAGING.glob("*"))
    return job.counts


def bad_members():
    for link in SHARED / "door", DATA / "door":
        link.symlink_to(OUTSIDE)
    (SHARED / "pointer").symlink_to(OUTSIDE / "x")
    bad = [f"{OUTSIDE}/x", f"Shared/../../../..{OUTSIDE}/x", "Shared/../homes/anna/x", "top", "homes/top", "door/x",
           "Shared/" + "n" * 256, "Shared/" + "d/" * 2000 + "x", {"name": "Shared/null", "type": tarfile.CHRTYPE},
           {"name": "Shared/soft", "type": tarfile.SYMTYPE, "linkname": str(OUTSIDE)},
           {"name": "Shared/hard", "type": tarfile.LNKTYPE, "linkname": "homes/anna/diary"}]
    odd = ["Shared/soft/x", "Shared/door/x", "Shared/pointer", "shared/cased", ".incoming/restore/0",
           {"name": "Shared/setuid", "mode": 0o4777, "pax_headers": {"mtime": "nan"}}]
    counts = restore_archive(archive(*bad, *odd))
    assert counts == {"restored": 4, "recycled": 0, "unchanged": 0, "renamed": 1, "failed": len(bad)}
    assert (SHARED / "door (2)/x").read_bytes() == CONTENT and not (SHARED / "cased").exists()
    assert (SHARED / "setuid").stat().st_mode & 0o7777 == FILE_MODE
    assert restore_archive(archive({"name": "Shared/x", "pax_headers": {"comment": "x" * 200_000}})) is None


def cuts():
    intact = archive("Shared/cut/a", "Shared/cut/ü")
    for length in range(0, len(intact), 128):
        shutil.rmtree(SHARED / "cut", ignore_errors=True)
        assert restore_archive(intact[:length]) is None, length
        assert all(path.read_bytes() == CONTENT for path in SHARED.glob("cut/*")), length
    assert restore_archive(intact)["unchanged"] == 2


def damage():
    chance = random.Random(os.environ.get("PPN_SEED", 1))
    intact = archive({"name": "Shared/fuzz/ü", "mtime": 1.5}, "Shared/fuzz/b")
    headers = [at for at in range(0, len(intact), 512) if intact[at + 257:].startswith(b"ustar")]
    for _ in range(int(os.environ.get("PPN_ROUNDS", 200))):
        data = bytearray(intact)
        for at in chance.choices(headers, k=2):
            field = chance.choice([chance.randrange(14), 131, 136, 156, 482, 512 + chance.randrange(36)])
            data[at + field] = chance.choice(b"\0\x80\xff./-01257LSgx")
            data[at + 148:at + 156] = b"%06o\0 " % (sum(data[at:at + 148] + data[at + 156:at + 512]) + 256)
        restore_archive(bytes(data))


OUTSIDE.mkdir()
writer.Staging.sync = lambda _: None  # no power fails here
bad_members()
cuts()
damage()
