"""Writes the samples of tests/system/image/formats and formats-* into the current folder.

good/ has disk.raw in each format and packing, cut/ the same cut off, and bad/ what the file "causes" explains."""

import bz2
import gzip
import hashlib
import io
import lzma
import os
import random
import struct
import subprocess
import tarfile
import zipfile
from pathlib import Path

MIB = 1 << 20
causes = []


def run(*argv, data=None):
    return subprocess.run(argv, input=data, check=True, stdout=subprocess.PIPE).stdout


def disk(seed):
    """A boot sector that halts, one partition over the whole disk, and data at both ends."""
    chance = random.Random(seed)
    table = struct.pack("<B3sB3sII", 0x80, b"", 0x83, b"", 1, 4 * MIB // 512 - 1)
    boot = b"\xfa\xf4\xeb\xfd".ljust(446, b"\0") + table.ljust(64, b"\0") + b"\x55\xaa"
    return (boot + chance.randbytes(300_000)).ljust(4 * MIB - 200_000, b"\0") + chance.randbytes(200_000)


def convert(name, kind, options=None, source="disk.raw"):
    run("qemu-img", "convert", "-f", "raw", "-O", kind, *(["-o", options] if options else []), source, name)
    return Path(name).read_bytes()


def tar(*entries):
    """An entry is (name, bytes), or (name, text) for a symbolic link."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, content in entries:
            info = tarfile.TarInfo(name)
            if isinstance(content, str):
                info.type, info.linkname, content = tarfile.SYMTYPE, content, b""
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return out.getvalue()


def zipped(*entries):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in entries:
            archive.writestr(name, content)
    return out.getvalue()


def ova(*disks, hardware="", digest="sha256"):
    files = "".join(f'<File ovf:id="f{i}" ovf:href="{name}"/>' for i, (name, _) in enumerate(disks))
    section = "".join(f'<Disk ovf:diskId="d{i}" ovf:fileRef="f{i}"/>' for i in range(len(disks)))
    ovf = (f'<?xml version="1.0"?>\n<Envelope xmlns:ovf="urn:o" xmlns:vmw="urn:v"><References>{files}</References>'
           f"<DiskSection>{section}</DiskSection><VirtualSystem>{hardware}</VirtualSystem></Envelope>")
    entries = [("shop.ovf", ovf.encode()), *disks]
    sums = "".join(f"{digest.upper()}({name})= {hashlib.new(digest, data).hexdigest()}\r\n" for name, data in entries)
    return [*entries, ("shop.mf", sums.encode())]


def with_footer(stream):
    """As VMware and VirtualBox write it: the header points nowhere, and its true copy comes last."""
    marker = struct.pack("<QII", 1, 0, 3).ljust(512, b"\0")
    body = patch(stream, 56, b"\xff" * 8)
    return body + bytes(-len(body) % 512) + marker + stream[:512] + bytes(512)


def patch(data, at, new):
    return data[:at] + new + data[at + len(new):]


def flip(data, at):
    return patch(data, at, bytes([data[at] ^ 1]))


def descriptor(extent, more=""):
    return f'# Disk DescriptorFile\nversion=1\n{more}createType="monolithicFlat"\nRW 8192 FLAT "{extent}" 0\n'.encode()


def bad(name, data, cause):
    Path("bad", name).write_bytes(data)
    causes.append(f"bad/{name}\t{cause}\n")


for folder in ("good", "cut", "bad"):
    os.mkdir(folder)
raw = disk(1)
Path("disk.raw").write_bytes(raw)
Path("other.raw").write_bytes(disk(2))
canary = Path("canary.raw").absolute()
canary.write_bytes(patch(raw, 512, b"CANARY"))

single = {name: convert(f"good/{name}", *how) for name, how in {
    "disk.qcow2": ["qcow2"], "disk.vmdk": ["vmdk"], "stream.vmdk": ["vmdk", "subformat=streamOptimized"],
    "disk.vhd": ["vpc"], "fixed.vhd": ["vpc", "subformat=fixed,force_size=on"],
    "disk.vhdx": ["vhdx", "block_size=1M"], "disk.vdi": ["vdi"], "static.vdi": ["vdi", "static=on"]}.items()}
flat = convert("good/flat.vmdk", "vmdk", "subformat=monolithicFlat")
split = convert("good/split.vmdk", "vmdk", "subformat=twoGbMaxExtentSparse")
part = Path("good/split-s001.vmdk").read_bytes()
convert("good/snapshots.qcow2", "qcow2", source="other.raw")
run("qemu-img", "snapshot", "-c", "earlier", "good/snapshots.qcow2")
run("qemu-img", "convert", "-n", "-f", "raw", "-O", "qcow2", "disk.raw", "good/snapshots.qcow2")
stream, qcow2 = single["stream.vmdk"], single["disk.qcow2"]
other = convert("other.vmdk", "vmdk", source="other.raw")
shop = ova(("stream.vmdk", stream))

single.update({
    "snapshots.qcow2": Path("good/snapshots.qcow2").read_bytes(),
    "vmware.vmdk": with_footer(stream),
    "disk.raw.xz": lzma.compress(raw, preset=0),
    "disk.raw.gz": gzip.compress(raw[:MIB]) + gzip.compress(raw[MIB:]),
    "disk.img.bz2": bz2.compress(raw),
    "disk.raw.zst": run("zstd", "-q", data=raw),
    "disk.qcow2.xz": lzma.compress(qcow2, preset=0),
    "My Shop.vmdk.xz": lzma.compress(stream, preset=0),
    "disk.vhdx.zip": zipped(("disk.vhdx", single["disk.vhdx"])),
    "fixed.vhd.gz": gzip.compress(single["fixed.vhd"]),
    "misnamed.qcow2": single["disk.vdi"],
    "folder.zip": zipped(("Büro/", b""), ("Büro/README", b"Hello\n"), ("Büro/news.gz", gzip.compress(b"none")),
                         ("Büro/disk.vdi", single["disk.vdi"]), ("__MACOSX/Büro/._disk.vdi", b"\0\5\26\7")),
    "flat.zip": zipped(("vm/flat-flat.vmdk", raw), ("vm/flat.vmdk", flat)),
    "split.tar": tar(("./split.vmdk", split), ("./split-s001.vmdk", part)),
    "disk.tar.gz": gzip.compress(tar(("disk.raw", raw))),
    "disk.tar.xz": lzma.compress(tar(("disk.raw", raw)), preset=0),
    "hyper-v.zip": zipped(("Shop.vhdx", single["disk.vhdx"]), ("Virtual Machines/1.vmgs", single["fixed.vhd"])),
    "links.tar": tar(("COPYING", "LICENSE"), ("current.raw", str(canary)), ("disk.raw", raw)),
    "shop.ova": tar(*shop),
    "efi.ova": tar(*ova(("stream.vmdk.gz", gzip.compress(stream)), digest="sha1",
                        hardware='<vmw:Config vmw:key="firmware" vmw:value="efi"/>')),
    "shop.ova.zip": zipped(("shop.ova", tar(*shop))),
})
for name, data in single.items():
    Path("good", name).write_bytes(data)
    Path("cut", "half-" + name).write_bytes(data[:len(data) // 1024 * 512])
    Path("cut", "most-" + name).write_bytes(data[:len(data.rstrip(b"\0")) - 3])
Path("good/raw.zip").write_bytes(zipped(("README", b"Hello"), ("disk.img", raw)))
run("cp", "--sparse=always", "disk.raw", "holes.raw")
run("tar", "--sparse", "-cf", "good/holes.tar", "holes.raw")
Path("good/signed.img.gz").write_bytes(gzip.compress(raw) + b"# a signature, as OpenWrt appends it")
# Only what goes into the image is hashed, so the wrong sum of notes.txt does not count.
Path("good/notes.ova").write_bytes(tar(*shop[:2], ("notes.txt", b"Hello"),
                                       ("shop.mf", shop[2][1] + b"SHA1(notes.txt)= " + b"0" * 40)))
Path("two.ova").write_bytes(tar(*ova(("stream.vmdk", stream), ("other.vmdk", other))))
Path("two.zip").write_bytes(zipped(("stream.vmdk", stream), ("other.vmdk", other)))
causes += [f"{name}\t2 disks: stream.vmdk, other.vmdk.*--disk\n" for name in ("two.ova", "two.zip")]
Path("zeros.bz2").write_bytes(bz2.compress(bytes(32 * MIB)) * 20_000)

page = b"\n<!DOCTYPE html><html><title>Sign in</title></html>".ljust(512)
iso = patch(patch(patch(raw, 32768, b"\1CD001"), 32768 + 80, b"\0\0\1\0"), 32768 + 128, b"\0\x08")  # says 128 MiB
bad("empty", b"", "is empty")
bad("empty.xz", lzma.compress(b""), "is empty")
bad("page.qcow2", page, "web page")
bad("page.gz", gzip.compress(page), "web page")
bad("setup.iso", iso, "ISO is incomplete")
bad("setup.iso.gz", gzip.compress(iso), "ISO is incomplete")
bad("setup.zip", zipped(("README", b"Hello"), ("setup.iso", iso)), "ISO is incomplete")
bad("text.zip", zipped(("README", b"Hello"), ("LICENSE", b"Yours")), "no disk.*README, LICENSE")
bad("crc.gz", flip(single["disk.raw.gz"], 100_000), "damaged")
bad("crc.tar.gz", flip(single["disk.tar.gz"], 100_000), "damaged")
bad("crc.zip", flip(single["disk.vhdx.zip"], 100_000), "damaged")
bad("changed.ova", tar(shop[0], ("stream.vmdk", flip(stream, 100_000)), shop[2]), "checksum in the manifest")
parts = ova(("flat.vmdk", flat))
bad("changed-extent.ova", tar(*parts[:2], ("flat-flat.vmdk", flip(raw, 100_000)),
                              ("shop.mf", f"SHA256(flat-flat.vmdk)= {hashlib.sha256(raw).hexdigest()}".encode())),
    "flat-flat.vmdk does not have the checksum")
bad("no-disk.ova", tar(shop[0]), "stream.vmdk.*not in the archive")
bad("no-end.tar", tar(("disk.raw", raw))[:512 + len(raw)], "cut off")
bad("up.tar", tar(("../escaped", raw)), "leads out")
bad("up.zip", zipped(("a/../../escaped", raw)), "leads out")
bad("link.tar", tar(("disk.raw", str(canary))), "no disk, only: folders or links")
bad("many.tar", tar(*((f"{i}", b"") for i in range(2101))), "limit of 2100 files")
deep = raw
for _ in range(5):
    deep = gzip.compress(deep)
bad("deep.gz", deep, "more than 4 times")
bad("absolute.vmdk", descriptor(canary), "canary.raw.*refused")
bad("up.vmdk", descriptor("../canary.raw"), "canary.raw.*refused")
bad("absolute.ova", tar(*ova(("a.vmdk", descriptor(canary)))), "canary.raw.*refused")
bad("outside.zip", zipped(("a.vmdk", descriptor("disk.raw"))), "extent disk.raw.*No such file")
os.symlink(canary, "bad/link-flat.vmdk")
bad("link.vmdk", descriptor("link-flat.vmdk"), "is a link")
for name in ("private.img", "theirs-flat.vmdk"):
    Path("bad", name).write_bytes(canary.read_bytes())
bad("gift.vmdk", descriptor("private.img"), "private.img is not named after it")
bad("theirs.vmdk", descriptor("theirs-flat.vmdk"), "theirs-flat.vmdk has another owner")
os.chown("bad/theirs.vmdk", 54321, 54321)
Path("bad/short-flat.vmdk").write_bytes(raw[:-512])
bad("short.vmdk", descriptor("short-flat.vmdk"), "cut off")
bad("embedded.vmdk", patch(patch(stream, 12, bytes(8)), 512, descriptor(canary) + b"\0"), "names other files")
bad("child.vmdk", descriptor("a.vmdk", "parentCID=12345678\n"), "parent disk")
bad("child.vhd", patch(single["disk.vhd"], len(single["disk.vhd"]) - 449, b"\4"), "parent disk")
guid = "0b5c1e52-7d3a-4c11-9e20-5f6a7b8c9d0e"
for base, snapshot in {"disk.vmdk": "disk-000001.vmdk", "disk.vhdx": f"disk_{guid.upper()}.avhdx",
                       "disk.vdi": f"Snapshots/{{{guid}}}.vdi"}.items():
    Path("bad", base + ".vm", snapshot).parent.mkdir(parents=True)
    Path("bad", base + ".vm", snapshot).touch()
    bad(f"{base}.vm/{base}", single[base], "has a snapshot")
bad("checkpoint.zip", zipped(("vm/a.vhdx", single["disk.vhdx"]), (f"vm/a_{guid}.avhdx", b"")), "has a snapshot")
bad("backup.vma.gz", gzip.compress(patch(raw, 0, b"VMA\0")), "vma extract")
convert("parallels.hds", "parallels")
bad("parallels.hds", Path("parallels.hds").read_bytes(), "Parallels")
bad("part.vmdk", part, "one part")
bad("secret.qcow2", patch(qcow2, 35, b"\2"), "encrypted")
run("zip", "-q", "-P", "secret", "secret.zip", "disk.raw")
bad("secret.zip", Path("secret.zip").read_bytes(), "encrypted")
run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", canary, "backing.qcow2")
bad("backing.qcow2", Path("backing.qcow2").read_bytes(), "backing file")
run("qemu-img", "snapshot", "-c", "earlier", "backing.qcow2")
bad("backing.qcow2.gz", gzip.compress(Path("backing.qcow2").read_bytes()), "backing file")
run("qemu-img", "create", "-q", "-f", "qcow2", "-o", "data_file=data.raw", "data.qcow2", "4M")
bad("data.qcow2", Path("data.qcow2").read_bytes(), "another file")
Path("causes").write_text("".join(causes))
