#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""A viewer of a VM's screen, through a node's socket: rfb.py SOCKET VM STEP...

  type=TEXT   presses the keys; \\n is Enter      point=X,Y   moves the mouse
  look        prints the size and a digest       save=FILE   writes a PNG
  sleep=S     stays connected, reading nothing   end=S       the stream must end within S seconds
  greedy=S    asks for whole frames for S seconds, and reads none
"""
import hashlib
import socket
import struct
import sys
import time
import zlib

RAW, DESKTOP_SIZE = 0, -223
SHIFT, ENTER = 0xFFE1, 0xFF0D
SHIFTED = '~!@#$%^&*()_+{}|:"<>?'


class Viewer:
    def __init__(self, path: str, vm: str) -> None:
        self.link = socket.socket(socket.AF_UNIX)
        self.link.settimeout(60)
        self.link.connect(path)
        self.link.sendall(f"GET /v1/vms/{vm}/screen HTTP/1.1\r\nHost: ppn\r\n"
                          "Connection: Upgrade\r\nUpgrade: ppn-console\r\n\r\n".encode())
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += self.read(1)
        if head.split()[1] != b"101":
            sys.exit(self.link.recv(4096).decode())
        self.link.sendall(self.read(12))
        if 1 not in self.read(self.read(1)[0]):
            sys.exit("the server wants a password")
        self.link.sendall(b"\1")
        self.read(4)
        self.link.sendall(b"\0")  # it asks to be alone, which must not end other viewers
        self.width, self.height, name_size = struct.unpack(">HH16xI", self.read(24))
        self.read(name_size)
        self.link.sendall(struct.pack(">B3xBBBBHHHBBB3x", 0, 32, 24, 0, 1, 255, 255, 255, 0, 8, 16))
        self.link.sendall(struct.pack(">BxHii", 2, 2, RAW, DESKTOP_SIZE))

    def read(self, size: int) -> bytes:
        data = bytearray()
        while len(data) < size:
            part = self.link.recv(size - len(data))
            if not part:
                sys.exit("the stream ended")
            data += part
        return bytes(data)

    def ask(self) -> None:
        self.link.sendall(struct.pack(">BBHHHH", 3, 0, 0, 0, self.width, self.height))

    def frame(self) -> bytes:
        """The whole screen as RGB."""
        pixels, missing = bytearray(), 0
        while missing > 0 or not pixels:
            if not pixels:
                pixels, missing = bytearray(4 * self.width * self.height), self.width * self.height
                self.ask()
            if self.read(1) != b"\0":
                continue  # the bell
            for _ in range(struct.unpack(">xH", self.read(3))[0]):
                x, y, width, height, encoding = struct.unpack(">HHHHi", self.read(12))
                if encoding == DESKTOP_SIZE:
                    self.width, self.height, pixels = width, height, bytearray()
                    continue
                for row in range(y, y + height):
                    at = 4 * (row * self.width + x)
                    pixels[at:at + 4 * width] = self.read(4 * width)
                missing -= width * height
        del pixels[3::4]
        return bytes(pixels)

    def save(self, path: str) -> None:
        def chunk(body: bytes) -> bytes:
            return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
        pixels = self.frame()
        step = 3 * self.width
        rows = b"".join(b"\0" + pixels[at:at + step] for at in range(0, len(pixels), step))
        with open(path, "wb") as file:
            file.write(b"\x89PNG\r\n\x1a\n")
            file.write(chunk(b"IHDR" + struct.pack(">IIBBBBB", self.width, self.height, 8, 2, 0, 0, 0)))
            file.write(chunk(b"IDAT" + zlib.compress(rows)) + chunk(b"IEND"))

    def type(self, text: str) -> None:
        for letter in text.replace("\\n", "\n"):
            keys = [SHIFT] if letter in SHIFTED or letter.isupper() else []
            keys.append(ENTER if letter == "\n" else ord(letter))
            for down, key in [(1, key) for key in keys] + [(0, key) for key in reversed(keys)]:
                self.link.sendall(struct.pack(">BB2xI", 4, down, key))
            time.sleep(0.04)

    def step(self, name: str, value: str) -> None:
        if name == "type":
            self.type(value)
        elif name == "point":
            self.link.sendall(struct.pack(">BBHH", 5, 0, *map(int, value.split(","))))
            time.sleep(0.2)
        elif name == "look":
            digest = hashlib.sha256(self.frame()).hexdigest()
            print(f"{self.width}x{self.height} {digest}", flush=True)
        elif name == "save":
            self.save(value)
        elif name == "sleep":
            time.sleep(float(value))
        elif name == "greedy":
            for _ in range(20 * int(value)):
                self.ask()
                time.sleep(0.05)
        elif name == "end":
            self.link.settimeout(float(value))
            while self.link.recv(65536):
                pass
        else:
            sys.exit(f"no step {name}")


if __name__ == "__main__":
    viewer = Viewer(sys.argv[1], sys.argv[2])
    for word in sys.argv[3:]:
        viewer.step(*word.partition("=")[::2])
