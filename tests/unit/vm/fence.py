"""fence.py PPN-FENCE SLEEP-HOOK: the real program, with `sleep` as its guest."""

import os
import pathlib
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

LIFT = -1


def in_seconds(seconds):
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) + int(seconds * 1e9)


def wait_for(holds, text):
    end = time.monotonic() + 30
    while not holds():
        if time.monotonic() > end:
            sys.exit(f"FAILED: {text}")
        time.sleep(0.01)


class Fenced:
    def __init__(self, until):
        self.folder = tempfile.TemporaryDirectory()
        self.guest = subprocess.Popen(["sleep", "120"])
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(f"{self.folder.name}/socket")
            listener.listen()
            pidfd = os.pidfd_open(self.guest.pid)
            high = [os.dup2(fd, 100 + i) for i, fd in enumerate((pidfd, listener.fileno()))]
            os.close(pidfd)
        self.fence = os.posix_spawn(sys.argv[1], [sys.argv[1], str(self.guest.pid), str(until)], {},
                                    file_actions=[(os.POSIX_SPAWN_DUP2, fd, 3 + i) for i, fd in enumerate(high)])
        for fd in high:
            os.close(fd)
        self.daemon = None
        assert self.connect() == until

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.guest.kill()
        self.guest.wait()
        os.waitpid(self.fence, 0)  # it ends with its guest
        self.daemon.close()
        self.folder.cleanup()

    def connect(self):
        if self.daemon:
            self.daemon.close()
        self.daemon = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.daemon.connect(f"{self.folder.name}/socket")
        return struct.unpack("q", self.daemon.recv(8))[0]

    def tell(self, word):
        self.daemon.send(struct.pack("q", word))

    def stands(self):
        return "State:\tT" in pathlib.Path(f"/proc/{self.guest.pid}/status").read_text()

    def runs(self):
        return not self.stands()


def deadlines():
    with Fenced(in_seconds(0.2)) as fenced:
        wait_for(fenced.stands, "the guest runs after its deadline")
        fenced.guest.send_signal(signal.SIGCONT)
        wait_for(fenced.stands, "anybody can thaw the guest")
        later = in_seconds(100)
        fenced.tell(later)
        fenced.tell(1)
        assert fenced.connect() == later, "the next daemon gets the highest deadline"
        wait_for(fenced.runs, "a later deadline does not thaw the guest")


def lifted():
    with Fenced(0) as fenced:
        wait_for(fenced.stands, "a guest without a lease runs")
        fenced.tell(LIFT)
        os.waitid(os.P_PID, fenced.fence, os.WEXITED | os.WNOWAIT)
        wait_for(fenced.runs, "the guest stays frozen")


def killed():
    with Fenced(in_seconds(100)) as fenced:
        os.kill(fenced.fence, signal.SIGKILL)
        wait_for(fenced.stands, "the guest runs without its fence")


def before_sleep():
    """The hook finds fences with pidof, which here knows only this one."""
    with Fenced(in_seconds(100)) as fenced:
        pidof = pathlib.Path(fenced.folder.name, "pidof")
        pidof.write_text(f'#!/bin/sh\n[ "$1" = ppn-fence ] && echo {fenced.fence}\n')
        pidof.chmod(0o755)
        subprocess.run([sys.argv[2], "pre", "suspend"], check=True, env={"PATH": fenced.folder.name})
        wait_for(fenced.stands, "the guest runs into the sleep")
        fenced.tell(in_seconds(200))
        fenced.connect()
        assert fenced.stands(), "a renewal just before the sleep thaws the guest"


for test in deadlines, lifted, killed, before_sleep:
    test()
