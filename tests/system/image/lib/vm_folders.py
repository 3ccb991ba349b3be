"""Writes the folders of other hypervisors' VMs around disk.raw, into vms/ of the current folder.

vms/taken lists what gives that disk. vms/causes lists what is refused, and a pattern of the message."""

import gzip
import io
import subprocess
import tarfile
import zipfile
from pathlib import Path

raw = Path("disk.raw").read_bytes()
GUID = "0b5c1e52-7d3a-4c11-9e20-5f6a7b8c9d0e"
MEMORY = b"\x53\xff\x00\xf0" * 1024
taken, causes = [], []


def write(name, data, cause=None):
    path = Path("vms", name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    if cause:
        causes.append(f"{path}\t{cause}\n")


def converted(kind, *options):
    subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", kind, *options, "disk.raw", "converted"], check=True)
    return Path("converted").read_bytes()


def descriptor(extent, encoding="UTF-8", more=""):
    return (f'# Disk DescriptorFile\r\nversion=1\r\nencoding="{encoding}"\r\n{more}createType="vmfs"\r\n'
            f'RW {len(raw) // 512} VMFS "{extent}"\r\n')


def tar(*entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, content in entries:
            info = tarfile.TarInfo(name)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return out.getvalue()


# VMware on Windows writes names in the code page. A copy to Linux changes the files' names, but not the descriptor.
for folder, stem, page, codec in [
        ("west", "Büro", "windows-1252", "cp1252"), ("east", "Склад", "windows-1251", "cp1251"),
        ("japan", "表示", "Shift_JIS", "cp932"), ("edited", "Büro", "windows-1252", "utf-8-sig"),
        ("korea", "창고", "windows-949-2000", "cp949"), ("taiwan", "倉庫", "Big5", "cp950"),
        ("notepad", "Büro", "UTF-8", "utf-16")]:
    write(f"{folder}/{stem}.vmdk", descriptor(f"{stem}-flat.vmdk", page).encode(codec))
    write(f"{folder}/{stem}-flat.vmdk", raw)
    taken.append(f"{folder}/{stem}.vmdk")
write("unnamed/Büro.vmdk", descriptor("Büro-flat.vmdk").encode("cp1252"), "name is not UTF-8; name the .* code page")
write("unnamed/Büro-flat.vmdk", raw)
write("misnamed/a.vmdk", descriptor("ü.vmdk", "Shift_JIS").encode("cp1252"), "not valid CP932.*save it again as UTF-8")
old_name = "Büro".encode("cp1252").decode(errors="surrogateescape")
write(f"as-is/{old_name}.vmdk", descriptor("Büro-flat.vmdk", "windows-1252").encode("cp1252"))
write(f"as-is/{old_name}-flat.vmdk", raw)
packed = io.BytesIO()
with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
    archive.writestr("B#ro.vmdk", descriptor("Büro-flat.vmdk", "windows-1252").encode("cp1252"))
    archive.writestr("B#ro-flat.vmdk", raw)
    archive.writestr("B#ro-ctk.vmdk", MEMORY)
write("explorer.zip", packed.getvalue().replace(b"B#ro", "Büro".encode("cp850")))
taken += ["as-is", "explorer.zip"]

write("vmware/shop.vmdk", descriptor("shop-flat.vmdk"))
write("vmware/shop-flat.vmdk", raw)
write("vmware/shop.vmx", '.encoding = "UTF-8"\nconfig.version = "8"\nannotation = "Ann\'s"\n'
      'sata0:1.fileName = "setup.iso"\nscsi0:0.fileName = "shop.vmdk"\n', "settings of a VMware VM.*names: shop.vmdk$")
write("vmware/shop.vmsd", "", "snapshots.*beside it: vms/vmware/shop.vmdk$")
for name, what in {"shop.vmem": "memory", "shop.nvram": "firmware",
                   "shop.vmss": "suspended", "shop-ctk.vmdk": "changed"}.items():
    write(f"vmware/{name}", MEMORY, f"{what}.*beside it: vms/vmware/shop.vmdk$")

write("esxi/shop.vmdk", descriptor("shop-flat.vmdk"), "has a snapshot")
write("esxi/shop-flat.vmdk", raw, "has a snapshot")
write("esxi/shop-000001.vmdk", descriptor("shop-000001-sesparse.vmdk", more="parentCID=12345678\n"), "is a snapshot")
write("esxi/shop-000001-sesparse.vmdk", (0xcafebabe).to_bytes(8, "little").ljust(4096, b"\0"), "is a snapshot")

vdi = converted("vdi")
write("virtualbox/shop.vdi", vdi)
write("virtualbox/Logs/VBox.log", "00:00:01 VirtualBox VM\n", "a log")
for name in ("shop.vbox", "shop.vbox-prev"):
    write(f"virtualbox/{name}", '<?xml version="1.0"?>\n<!-- Do not edit. -->\n<VirtualBox version="1.19">\n'
          '<HardDisk location="shop.vdi" format="VDI"/></VirtualBox>\n',
          "settings of a VirtualBox VM.*names: shop.vdi$")

vhdx = converted("vhdx", "-o", "block_size=1M")
write("hyper-v/Virtual Hard Disks/Shop.vhdx", vhdx)
for ending, content in {"vmcx": MEMORY, "VMRS": MEMORY, "vmgs": raw}.items():
    write(f"hyper-v/Virtual Machines/{GUID}.{ending}", content, "Hyper-V VM.*Virtual Hard Disks")
write("checkpoint/Shop.vhdx", vhdx)
write(f"checkpoint/Shop_{GUID}.avhdx", vhdx, "Hyper-V checkpoint.*merges them, and add the .vhdx$")
write("two/a.vdi", vdi)
write("two/b.vhdx", vhdx)
taken += ["vmware", "virtualbox/", "hyper-v"]
causes += ["vms/esxi\thas a snapshot\n", "vms/checkpoint\thas a snapshot\n", "vms/two\t2 disks: .*--disk\n",
           "vms/text\ta folder.*no disk\n"]

write("text/shop.xml", "<domain type='kvm'>\n<disk><source file='/srv/shop.qcow2'/></disk></domain>\n",
      "settings of a libvirt VM.*names: /srv/shop.qcow2$")
write("text/100.conf", "boot: order=scsi0\nscsi0: local-lvm:vm-100-disk-0,size=32G\n",
      "settings of a Proxmox VM.*pvesm path")
write("text/other.xml", '<?xml version="1.0"?><Error>Expired</Error>', "an XML file")
xva = tar(("ova.xml", b"<value/>"), ("Ref:7/00000000", raw), ("Ref:7/00000001", raw))
write("shop.xva", xva, "XVA of XCP-ng.*vdi-export")
write("packed.xva", gzip.compress(xva), "XVA of XCP-ng.*vdi-export")
write("vzdump-qemu-100.vma", b"VMA\0" + MEMORY, "vma extract")
write("vzdump-qemu-100.vma.lzo", b"\x89LZO\0\r\n\x1a\n" + MEMORY, "lzop")
write("vzdump-lxc-101.tar.gz", gzip.compress(tar(("./etc/vzdump/pct.conf", b"arch: amd64\n"))), "Proxmox container")

ovf = ('<Envelope><File id="f" href="a.vdi"/><Disk fileRef="f"/>'
       '<OperatingSystemSection vmw:osType="windows2019srv_64Guest"/></Envelope>')
write("windows.ova", tar(("a.ovf", ovf.encode()), ("a.vdi", vdi)))
write("taken", "".join(f"vms/{name}\n" for name in taken))
write("causes", "".join(causes))
