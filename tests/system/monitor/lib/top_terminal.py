# SPDX-License-Identifier: ISC
"""top_terminal.py PPN SOCKET LAB NODE: watches ppn top on a small terminal while the node's daemon restarts."""

import fcntl
import os
import select
import struct
import subprocess
import sys
import termios
import time


def await_text(terminal: int, text: bytes) -> None:
    said, end = b"", time.monotonic() + 60
    while text not in said:
        if time.monotonic() > end:
            sys.exit(f"no {text!r} in {said[-2000:]!r}")
        if select.select([terminal], [], [], 1)[0]:
            said += os.read(terminal, 65536)


def main() -> None:
    ppn, socket, lab, node = sys.argv[1:]
    terminal, inner = os.openpty()
    before = termios.tcgetattr(inner)
    top = subprocess.Popen([ppn, "--socket", socket, "top"], stdin=inner, stdout=inner,
                           env={**os.environ, "TERM": "xterm"})
    try:
        await_text(terminal, b"running")
        subprocess.run([lab, "stop", node], check=True)
        await_text(terminal, b"ppn-node")
        subprocess.run([lab, "start", node], check=True)
        fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("HHHH", 6, 40, 0, 0))
        await_text(terminal, b"more lines")
        assert termios.tcgetattr(inner) != before, "it waits for whole lines"
        os.write(terminal, b"q")
        assert top.wait(30) == 0
        assert termios.tcgetattr(inner) == before, "the terminal is changed"
    finally:
        top.kill()


main()
