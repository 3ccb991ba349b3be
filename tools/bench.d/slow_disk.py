# SPDX-License-Identifier: ISC
"""A hard disk with one head, as an NBD server on standard input and output: slow_disk.py FILE SWITCH

It serves one request at a time, so its users compete as they do on an old laptop, however fast this machine's disk is.
It is slow only while the file SWITCH exists."""

import os
import struct
import sys
import time

SEEK_S, BYTES_PER_S = 0.012, 80e6
READ, WRITE, DISCONNECT = 0, 1, 2
OLDSTYLE_MAGIC, REPLY_MAGIC = 0x420281861253, 0x67446698
REQUEST = struct.Struct(">6xHQQI")


def send(message: bytes) -> None:
    sys.stdout.buffer.write(message)
    sys.stdout.buffer.flush()


def serve(medium: int, switch: str) -> None:
    head = 0
    send(struct.pack(">8sQQI124x", b"NBDMAGIC", OLDSTYLE_MAGIC, os.fstat(medium).st_size, 1))

    while request := sys.stdin.buffer.read(REQUEST.size):
        command, cookie, offset, size = REQUEST.unpack(request)
        if command == DISCONNECT:
            return

        # Without a write cache, even the next sector has passed the head by the time that it is written.
        if os.path.exists(switch):
            time.sleep(size / BYTES_PER_S + (0 if command == READ and offset == head else SEEK_S))
        head = offset + size

        if command == WRITE:
            os.pwrite(medium, sys.stdin.buffer.read(size), offset)
        send(struct.pack(">IIQ", REPLY_MAGIC, 0, cookie) + (os.pread(medium, size, offset) if command == READ else b""))


serve(os.open(sys.argv[1], os.O_RDWR), sys.argv[2])
