# SPDX-License-Identifier: ISC
"""For the tests of the conversion of a share.

conversion.py list TREE...     prints all that must stay of each file
conversion.py run STEP FAULT   converts, and has the fault before that step. If it ends earlier, it prints "steps N".

A step is a program that starts, or a change of a file. The faults:
kill        SIGKILL
cut         both file systems lose what they have not written
cut-volume  only the volume does, and the old trees have every change
cut-root    the other way round
"""
import fcntl
import os
import signal
import stat
import struct
import sys
import zlib
from pathlib import Path

EXT4_IOC_SHUTDOWN, LOGFLUSH, NOLOGFLUSH = 0x8004587D, 1, 2
STEPS = {"subprocess.Popen", "fcntl.ioctl", "os.rename", "os.truncate", "os.mkdir", "os.remove", "os.symlink",
         "os.chown", "os.setxattr", "os.removexattr", "os.utime"}


def show(tree: Path) -> None:
    for path in sorted([tree, *tree.rglob("*")]):
        info = path.lstat()
        names = sorted(os.listxattr(path, follow_symlinks=False))
        print(ascii(str(path.relative_to(tree))), stat.S_IFMT(info.st_mode), info.st_mtime_ns,
              path.is_symlink() and path.readlink(), stat.S_ISREG(info.st_mode) and zlib.crc32(path.read_bytes()),
              [(name, os.getxattr(path, name)) for name in names if name.startswith("user.")])


def convert(step: int, fault: str) -> None:
    count = 0

    def before(event: str, _: object) -> None:
        nonlocal count
        count += event in STEPS
        if event not in STEPS or count != step:
            return
        if fault == "cut-root":
            os.system("sync -f /srv/folders 2>/dev/null")
        if fault != "kill":
            how = LOGFLUSH if fault == "cut-volume" else NOLOGFLUSH
            fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", how))
        os.kill(os.getpid(), signal.SIGKILL)

    disk = os.open("/srv", os.O_RDONLY)
    assert os.major(os.fstat(disk).st_dev) == 7 and os.path.ismount("/srv"), "/srv must be the test's own disk"
    sys.path.insert(0, "/usr/local/lib/shared-folders")
    setup = __import__("ppn_files.convert").convert.setup
    sys.addaudithook(before)
    setup()
    print("steps", count)


if sys.argv[1] == "list":
    for argument in sys.argv[2:]:
        show(Path(argument))
else:
    convert(int(sys.argv[2]), sys.argv[3])
