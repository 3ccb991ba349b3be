# SPDX-License-Identifier: ISC
"""Keeps every guest of a lab (src/services/selftest/guest.s) writing, in a thread of its own, and records the history.

It connects to QEMU's console socket, so guests also write while their daemon is dead or their machine is cut off.
"""
import os
import re
import select
import socket
import threading
import time
from contextlib import suppress
from pathlib import Path

import clock
from history import DISKS, SLOTS, History
from model import NODES

WRITE_EVERY_S = 0.25
SCAN_EVERY_S = 0.15
SLOT_STRIDE = 6 * 1024 + 129  # in sectors: each slot has a cluster to itself, within the first 16 MiB
FILL_FROM_MIB, FILLS_PER_MIB = 16, 4


def message(letter, number=0):
    return bytes(0x80 | number >> shift & 0x7f for shift in (21, 14, 7, 0)) + letter.encode()


def location(slot):
    return message("L", slot // SLOTS << 26 | (slot % SLOTS + 1) * SLOT_STRIDE)


def generation_id(folder):
    """The VM generation ID of the QEMU that runs in this folder, or None."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            found = re.search(rb"\0vmgenid,guid=([0-9a-f-]+)", (process / "cmdline").read_bytes())
            if found and (process / "cwd").samefile(folder):
                return found[1].decode()
    return None


class Guest:
    """One QEMU process. `converse` is a generator that yields a request, and is sent the answer."""

    def __init__(self, guests, node, vm_id, connection):
        self.guests, self.node, self.vm_id, self.connection = guests, node, vm_id, connection
        self.state = None  # of its disks, once it has read them
        self.sizes_mib = []  # of its disks
        self.booted = 0  # when it was first seen, unless it came by a live move
        self.read_at = 0  # when its last complete reading began
        self.must_read = False
        self.number = 0
        self.generation_id = None
        self.asked_at, self.request = 0, None
        self.conversation = self.converse()

    def ask(self, request, letter):
        while True:
            answer, number = yield request
            if answer == letter:
                return number
            if answer == "e":
                self.guests.report(f"the guest of {self.vm_id} on {self.node} got a disk error, or read a torn sector")
                return 0
            request = b""

    def greet(self):
        """A guest that is booting, or arriving by a move, loses input. Answers to earlier requests may still come."""
        while (yield message("N"))[0] != "n":
            pass
        token = time.monotonic_ns() % (1 << 27) + 1
        heard = yield from self.ask(message("N", token), "n")
        while heard != token:
            heard = yield from self.ask(b"", "n")
        if (yield from self.ask(message("U"), "u")) == 0:
            self.booted = clock.now()
        self.generation_id = generation_id(f"{self.guests.folder}/nodes/{self.node}/state/vms/{self.vm_id}")

    def read(self):
        began, sizes, slots = clock.now(), [], []
        self.must_read = False
        for disk in range(DISKS):
            size = yield from self.ask(location(disk * SLOTS) + message("S"), "s")
            sizes += [size] if size else []
            for slot in range(disk * SLOTS, (disk + 1) * SLOTS):
                slots.append((yield from self.ask(location(slot) + b"R", "r")) if size else 0)

        self.state = self.guests.history.read(self.vm_id, tuple(slots), clock.now())
        if self.state is None:
            self.guests.report(f"the disks of {self.vm_id} on {self.node} were never in this state: {slots}")
            self.state = 0
        self.guests.active[self.vm_id], self.sizes_mib, self.read_at = self, sizes, began
        self.check_generation()

    def check_generation(self):
        """A generation ID belongs to one VM, whose disk loses no write while it has that ID."""
        vm_id, stamp = self.guests.generations.get(self.generation_id, (self.vm_id, 0))
        if vm_id != self.vm_id or self.state < stamp:
            self.guests.stale_ids.append(f"{self.vm_id} has write {self.state} on {self.node}, but the generation ID "
                                         f"that {vm_id} had at write {stamp}")

    def write(self):
        history = self.guests.history
        slot = hash((self.state, len(history.writes))) % (len(self.sizes_mib) * SLOTS)
        stamp = history.send(self.vm_id, self.state, slot, clock.now())
        yield from self.ask(location(slot) + message("W", stamp), "w")

        if self.guests.active[self.vm_id] is self:
            history.acknowledge(stamp, clock.now())
            if self.generation_id:
                self.guests.generations[self.generation_id] = self.vm_id, stamp
        elif stamp not in history.writes[self.guests.active[self.vm_id].state].slots:
            self.guests.report(f"{self.vm_id} runs twice: its old guest on {self.node} still writes")
        self.state = stamp

    def fill(self):
        pieces = self.guests.to_fill[self.vm_id]
        if pieces[0] < self.sizes_mib[0] * FILLS_PER_MIB:
            yield from self.ask(message("L", pieces[0] * 2048 // FILLS_PER_MIB) + b"F", "f")
        del pieces[:1]

    def converse(self):
        yield from self.greet()
        yield from self.read()
        while True:
            if self.must_read:
                yield from self.read()
            elif self.guests.to_fill.get(self.vm_id):
                yield from self.fill()
            else:
                if not self.guests.resting:
                    yield from self.write()
                yield None

    def proceed(self, answer=None):
        self.request, self.asked_at = self.conversation.send(answer), clock.now()
        self.connection.sendall(self.request or b"")

    def tick(self):
        is_due = clock.now() > self.asked_at + WRITE_EVERY_S
        if self.request is None and (is_due or self.must_read):
            self.proceed()
        elif self.request == message("N") and is_due:
            self.proceed(("", 0))

    def hear(self):
        data = self.connection.recv(4096)
        if not data:
            raise ConnectionError
        for byte in data:
            if byte & 0x80:
                self.number = (self.number << 7 | byte & 0x7f) & 0xfffffff
            elif self.request is not None:
                self.proceed((chr(byte), self.number))


class Guests:
    """Hold `lock` to use `history`, `active` or `to_fill`."""

    def __init__(self, folder):
        self.folder, self.history, self.lock = folder, History(), threading.RLock()
        self.connected = {}  # (node, the ID of a VM): Guest
        self.active = {}  # the ID of a VM: the Guest that read its disks last
        self.to_fill = {}  # the ID of a VM: the numbers of the pieces that it has yet to write
        self.resting = False  # no guest writes
        self.faults = []
        self.generations = {}  # a VM generation ID: the ID of its VM, and the last acknowledged write
        self.stale_ids = []  # faults that concern those IDs
        threading.Thread(target=self.run, daemon=True).start()

    def report(self, fault):
        self.faults.append(fault)

    def fill(self, vm_id, first_mib, mib):
        first = (FILL_FROM_MIB + first_mib) * FILLS_PER_MIB
        with self.lock:
            self.to_fill[vm_id] = list(range(first, first + mib * FILLS_PER_MIB))

    def has_read(self, node, vm_id, since):
        """Whether this guest has read its disks since that time. If not, it will."""
        with self.lock:
            guest = self.connected.get((node, vm_id))
            if guest and guest.read_at < since:
                guest.must_read = True
            return bool(guest) and guest.read_at >= since

    def connect(self, node, vm_id):
        connection = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        if connection.connect_ex(f"{self.folder}/nodes/{node}/state/vms/{vm_id}/console.sock") == 0:
            self.connected[node, vm_id] = Guest(self, node, vm_id, connection)
        else:
            connection.close()

    def scan(self):
        for node in NODES:
            with suppress(OSError):  # Its disk is being replaced.
                for vm_id in os.listdir(f"{self.folder}/nodes/{node}/state/vms"):
                    if (node, vm_id) not in self.connected:
                        self.connect(node, vm_id)

    def serve(self, key, is_readable):
        guest = self.connected[key]
        try:
            if is_readable:
                guest.hear()
            guest.tick()
        except BlockingIOError:  # A guest that has not run for minutes takes no more greetings.
            pass
        except OSError:
            self.connected.pop(key).connection.close()

    def run(self):
        scanned = 0
        while True:
            readable = select.select([guest.connection for guest in self.connected.values()], [], [], 0.08)[0]
            with self.lock:
                for key, guest in list(self.connected.items()):
                    self.serve(key, guest.connection in readable)
                if time.monotonic() > scanned + SCAN_EVERY_S:
                    self.scan()
                    scanned = time.monotonic()
