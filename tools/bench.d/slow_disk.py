# SPDX-License-Identifier: ISC
"""A hard disk with one head, as an NBD server on standard input and output: slow_disk.py FILE SWITCH [COUNTERS [LOG]]

It serves one request at a time, so its users compete as they do on an old laptop, however fast this machine's disk is.
It is slow only while the file SWITCH exists. For that time, the file COUNTERS has three doubles: the seconds for which
the disk was busy, the bytes read, and the bytes written. With LOG, the disk also accepts flushes, which cost it
nothing, and logs the command, offset and size of each request in that time."""

import os
import struct
import sys
import time
from typing import TextIO

SEEK_S, BYTES_PER_S = 0.012, 80e6
READ, WRITE, DISCONNECT, FLUSH = 0, 1, 2, 3
HAS_FLAGS, ACCEPTS_FLUSH = 1, 4
OLDSTYLE_MAGIC, REPLY_MAGIC = 0x420281861253, 0x67446698
REQUEST = struct.Struct(">6xHQQI")
COUNTERS = struct.Struct("3d")


def send(message: bytes) -> None:
    sys.stdout.buffer.write(message)
    sys.stdout.buffer.flush()


def serve(medium: int, switch: str, counters: int, log: TextIO | None) -> None:
    head, busy_s, moved = 0, 0.0, {READ: 0, WRITE: 0}
    os.pwrite(counters, COUNTERS.pack(0, 0, 0), 0)
    flags = HAS_FLAGS | (ACCEPTS_FLUSH if log else 0)
    send(struct.pack(">8sQQI124x", b"NBDMAGIC", OLDSTYLE_MAGIC, os.fstat(medium).st_size, flags))

    while request := sys.stdin.buffer.read(REQUEST.size):
        command, cookie, offset, size = REQUEST.unpack(request)
        if command == DISCONNECT:
            return

        if log and os.path.exists(switch):
            print(command, offset, size, file=log, flush=True)
        if command == FLUSH:
            send(struct.pack(">IIQ", REPLY_MAGIC, 0, cookie))
            continue

        # Without a write cache, even the next sector has passed the head by the time that it is written.
        if os.path.exists(switch):
            takes_s = size / BYTES_PER_S + (0 if command == READ and offset == head else SEEK_S)
            time.sleep(takes_s)
            busy_s += takes_s
            moved[command] += size
            os.pwrite(counters, COUNTERS.pack(busy_s, moved[READ], moved[WRITE]), 0)
        head = offset + size

        if command == WRITE:
            os.pwrite(medium, sys.stdin.buffer.read(size), offset)
        send(struct.pack(">IIQ", REPLY_MAGIC, 0, cookie) + (os.pread(medium, size, offset) if command == READ else b""))


if __name__ == "__main__":
    serve(os.open(sys.argv[1], os.O_RDWR), sys.argv[2],
          os.open(sys.argv[3] if len(sys.argv) > 3 else os.devnull, os.O_WRONLY | os.O_CREAT),
          open(sys.argv[4], "a") if len(sys.argv) > 4 else None)
