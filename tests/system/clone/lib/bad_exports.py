# SPDX-License-Identifier: ISC
"""Writes bad files from a good export: bad_exports.py GOOD FOLDER. Prints each one's name and what its refusal says."""
import gzip
import hashlib
import io
import json
import pathlib
import struct
import sys
import tarfile

good, folder = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])
intact = good.read_bytes()
with tarfile.open(good) as archive:
    disk = archive.extractfile("disk.qcow2").read()
    disk_at = archive.getmember("disk.qcow2").offset_data
    text = archive.extractfile("manifest.json").read()


def write(name, says, content):
    (folder / name).write_bytes(content)
    print(name, says)


def tar(*members):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, content, *kind in members:
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            if kind:
                entry.type, entry.linkname = kind[0], "elsewhere"
            archive.addfile(entry, io.BytesIO(content))
    return out.getvalue()


def export(image=disk, config=(), **fields):
    """With a right checksum, as its author would give it."""
    manifest = json.loads(text)
    manifest["files"]["disk.qcow2"] = {"size_bytes": len(image), "sha256": hashlib.sha256(image).hexdigest()}
    manifest["config"].update(config)
    manifest.update(fields)
    return tar(("manifest.json", json.dumps(manifest).encode()), ("disk.qcow2", image))


def patched(content, at, new):
    return content[:at] + new + content[at + len(new):]


members = [("manifest.json", text), ("disk.qcow2", disk)]
write("empty", "it is empty", b"")
write("text", "text", b"hello\n" * 200)
write("gzip", "import the uncompressed tar", gzip.compress(intact))
for size in (600, disk_at - 512, disk_at - 100, disk_at + 70000, disk_at + len(disk) - 1):
    write(f"cut-{size}", "cut off", intact[:size])
write("flipped", "wrong checksum", patched(intact, disk_at + len(disk) - 9, b"\x55\x56"))
write("bad-header", "damaged", patched(intact, disk_at - 500, b"\x55"))
write("no-json", "not JSON", tar(("manifest.json", text[:-20]), members[1]))
write("long-manifest", "too long", tar(("manifest.json", text + b" " * 40000), members[1]))
write("link", "not a regular file", tar(members[0], ("disk.qcow2", b"", tarfile.SYMTYPE)))
write("twice", "occurs twice", tar(*members, members[1]))
write("odd", "does not belong in an export", tar(*members, ("../record.json", b"{}")))
write("many", "more than 64 entries", tar(*members, *[(str(n), b"") for n in range(100)]))
write("other-size", "does not have the size", tar(members[0], ("disk.qcow2", disk + b"0")))
write("newer", "upgrade PPN", export(version=7))
write("not-encrypted", "damaged", export(version=2))
write("huge", "limit of 4 TiB", export(config={"disk_bytes": 1 << 45}))
write("much-memory", "memory", export(config={"memory_bytes": 1 << 39}))
write("bad-name", '"name" is missing or wrong', export(config={"name": "../x"}))
write("larger-disk", "larger than its manifest", export(patched(disk, 24, struct.pack(">Q", 200 << 20))))
write("bad-user", "not a valid user name", export(config={"user": "a b"}))
write("qcow2-v2", "version 3", export(patched(disk, 7, b"\x02")))
write("raw", "not a version 3 qcow2", export(b"\x90" * 4096))
write("backing", "backing", export(patched(patched(disk, 8, struct.pack(">QI", 4096, 9)), 4096, b"elsewhere")))
write("data-file", "data in another file", export(patched(disk, 79, b"\x04")))
write("short-disk", "incomplete|cut off", export(disk[:-65536]))
(folder.parent / "greedy.tar").write_bytes(export(config={"group": "vault", "lan": True, "allow_emulation": True}))
