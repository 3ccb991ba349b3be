# SPDX-License-Identifier: ISC
"""write_log_filter.py SENDER GUEST CYCLES: the steps of tests/system/sync/filter, in the current folder."""
import json
import os
import random
import select
import signal
import socket
import subprocess
import sys
import time

SENDER, GUEST, CYCLES = sys.argv[1], sys.argv[2], int(sys.argv[3])
TIMEOUT_S = 120
SECRET = ["--object", "secret,id=key,data=test"]
LUKS = {"driver": "luks", "node-name": "luks", "key-secret": "key"}
sizes = random.Random(1)


def make_disk(encrypted):
    def image(*arguments):
        subprocess.run(["qemu-img", arguments[0], "-q", *arguments[1:]], check=True)

    image("convert", "-fraw", "-Oqcow2", GUEST, "disk.qcow2")
    if encrypted:
        os.truncate("disk.qcow2", 16 << 20)
        image("convert", *SECRET, "-fraw", "-Oluks", "-okey-secret=key,iter-time=10", "disk.qcow2", "volume")
        image("convert", "-fraw", "-Oqcow2", "volume", "disk.qcow2")
    for target in "replica", "backup":
        image("create", "-fqcow2", target, str(os.path.getsize("volume" if encrypted else GUEST)))


def listener(path, kind):
    if os.path.exists(path):
        os.unlink(path)
    made = socket.socket(socket.AF_UNIX, kind | socket.SOCK_NONBLOCK)
    made.bind(path)
    made.listen()
    return made


class Guest:
    def __init__(self, device, encrypted):
        self.encrypted = encrypted
        self.monitor, theirs = socket.socketpair()
        self.monitor.settimeout(TIMEOUT_S)
        self.unread = b""
        nodes = [{"driver": "qcow2", "node-name": "disk", "discard": "unmap",
                  "file": {"driver": "file", "filename": "disk.qcow2"}}]
        if encrypted:
            nodes += [LUKS | {"file": "disk"},
                      {"driver": "qcow2", "node-name": "clear", "file": "luks", "discard": "unmap"}]
        self.qemu = subprocess.Popen(
            ["qemu-system-x86_64", "-nodefaults", "-machine", "q35", "-m", "32", "-display", "none", *SECRET,
             "-serial", "file:console", "-chardev", f"socket,id=qmp,fd={theirs.fileno()}", "-qmp", "chardev:qmp",
             *[word for node in nodes for word in ("-blockdev", json.dumps(node))],
             "-device", f"{device},drive={nodes[-1]['node-name']},werror=stop,bootindex=1"],
            pass_fds=[theirs.fileno()], stdout=open("qemu-io", "w"))
        theirs.close()

    def begin(self):
        self.line()
        self.run("qmp_capabilities")
        self.device = self.run("query-block")[0]["qdev"]
        self.goes_on()

    def line(self):
        while b"\n" not in self.unread:
            more = self.monitor.recv(65536)
            assert more, f"QEMU has ended with {self.qemu.wait()}"
            self.unread += more
        line, self.unread = self.unread.split(b"\n", 1)
        return json.loads(line)

    def send(self, command, arguments=None):
        self.monitor.sendall(json.dumps({"execute": command, "arguments": arguments or {}}).encode())

    def answer(self):
        while "return" not in (message := self.line()):
            assert "error" not in message and message["event"] != "BLOCK_IO_ERROR", message
        return message["return"]

    def run(self, command, arguments=None):
        self.send(command, arguments)
        return self.answer()

    def io(self, command):
        said = self.run("human-monitor-command", {"command-line": f'qemu-io -d {self.device} "{command}"'})
        assert said == "", said

    def under_load(self, command, arguments=None):
        """The BIOS has one request at a time, so more are given to its device."""
        for index in range(4):
            self.io(f"aio_write -q {'-z' if index == 2 else ''} {1 + index}M 600k")
        return self.run(command, arguments)

    def goes_on(self):
        def writes():
            return self.run("query-blockstats")[0]["stats"]["wr_operations"]

        self.io("aio_flush")
        before, end = writes(), time.monotonic() + TIMEOUT_S
        while writes() < before + 2:
            assert time.monotonic() < end, "the guest does not write"
            time.sleep(0.02)

    def start_sender(self):
        pidfd = os.pidfd_open(self.qemu.pid)
        with listener("control", socket.SOCK_SEQPACKET) as control, listener("nbd", socket.SOCK_STREAM) as nbd:
            moves = [(pidfd, 53), (control.fileno(), 54), (nbd.fileno(), 55), (53, 3), (54, 4), (55, 5)]
            self.sender = os.posix_spawn(SENDER, [SENDER], {}, file_actions=[(os.POSIX_SPAWN_DUP2, *m) for m in moves])
        os.close(pidfd)

    def kill_sender(self):
        os.kill(self.sender, signal.SIGKILL)
        os.waitpid(self.sender, 0)

    def plug(self, node):
        if self.encrypted:
            self.under_load("blockdev-reopen", {"options": [LUKS | {"file": node}]})
        else:
            self.under_load("qom-set", {"path": self.device, "property": "drive", "value": node})

    def attach(self):
        self.start_sender()
        self.under_load("blockdev-add", {
            "driver": "blklogwrites", "node-name": "write-log", "discard": "unmap",
            "file": {"driver": "blkdebug", "image": "disk", "max-transfer": 192 << 10},
            "log-sector-size": 512, "log-super-update-interval": 2**63 - 1,
            "log": {"driver": "nbd", "reconnect-delay": 2**31 - 1, "server": {"type": "unix", "path": "nbd"}}})
        self.plug("write-log")

    def detach(self):
        self.plug("disk")
        self.under_load("blockdev-del", {"node-name": "write-log"})
        self.kill_sender()

    def new_round(self, name):
        self.under_load("blockdev-add", {"driver": "qcow2", "node-name": name, "backing": "disk",
                                         "file": {"driver": "file", "filename": name}})
        job = {"job-id": name, "device": "disk", "target": name, "sync": "none"}
        return {"actions": [{"type": "block-dirty-bitmap-add", "data": {"node": "disk", "name": name}},
                            {"type": "blockdev-backup", "data": job}]}

    def end_round(self, name):
        self.under_load("job-cancel", {"id": name})
        while any(job["id"] == name for job in self.run("query-jobs")):
            time.sleep(0.01)
        self.under_load("blockdev-del", {"node-name": name})
        self.run("block-dirty-bitmap-remove", {"node": "disk", "name": name})

    def snapshot(self):
        self.under_load("blockdev-add", {"driver": "raw", "node-name": "handle", "file": "disk"})
        self.under_load("stop")
        self.run("blockdev-snapshot-internal-sync", {"device": "handle", "name": "one"})
        self.run("cont")
        self.under_load("blockdev-snapshot-delete-internal-sync", {"device": "handle", "name": "one"})
        self.under_load("blockdev-del", {"node-name": "handle"})


def cycle(guest, number):
    guest.attach()
    for name in "replica", "backup":
        guest.under_load("transaction", guest.new_round(name))
    for command in "discard", "write -z", "write -z -u", "write -f":  # blkdebug asserts their alignment
        sectors = sizes.choice((1, 127, 128, 129, sizes.randrange(1, 2000)))
        guest.io(f"{command} -q {512 * sizes.randrange(2048, 4096)} {512 * sectors}")
    for name in sorted(("replica", "backup"), reverse=number % 2 == 0):
        guest.end_round(name)
    guest.snapshot()
    guest.detach()
    guest.goes_on()


def point_waits_for_sender(guest):
    """A point is not taken while the sender is missing a write. A new sender frees the monitor."""
    guest.attach()
    transaction = guest.new_round("replica")
    os.kill(guest.sender, signal.SIGSTOP)
    try:
        guest.io("aio_write -q -P 7 6M 4M")
        guest.send("transaction", transaction)
        assert not select.select([guest.monitor], [], [], 0.5)[0], "the transaction does not wait"
    finally:
        guest.kill_sender()
    time.sleep(0.1)
    guest.start_sender()
    guest.answer()
    guest.end_round("replica")
    guest.detach()
    guest.io("read -q -P 7 6M 4M")
    guest.goes_on()


for encrypted in False, True:
    make_disk(encrypted)
    for device in "virtio-blk-pci", "ide-hd":
        print(device, "encrypted" if encrypted else "plain", flush=True)
        guest = Guest(device, encrypted)
        try:
            guest.begin()
            for number in range(CYCLES):
                cycle(guest, number)
                if number % 10 == 0:
                    point_waits_for_sender(guest)
            guest.attach()
            guest.under_load("quit")
            assert guest.qemu.wait(TIMEOUT_S) == 0
        finally:
            guest.qemu.kill()
        for output in "console", "qemu-io":
            assert os.path.getsize(output) == 0, open(output).read()
        subprocess.run(["qemu-img", "check", "-q", "disk.qcow2"], check=True)
