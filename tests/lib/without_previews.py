# SPDX-License-Identifier: ISC
"""without_previews.py SOCKET COMMAND...: runs ppn as if every preview passed, so that a real step can fail."""

import contextlib
import os
import re
import select
import socket
import subprocess
import sys
import tempfile
import threading


def relay(client: socket.socket) -> None:
    with client, socket.socket(socket.AF_UNIX) as daemon, contextlib.suppress(ConnectionError):
        daemon.connect(sys.argv[1])
        is_preview = False
        while data := (source := select.select([client, daemon], [], [])[0][0]).recv(1 << 16):
            if source is client and b" HTTP/1.1\r\n" in data:
                is_preview = b"/preview " in data
            elif source is daemon and is_preview:
                data = re.sub(rb"^HTTP/1.1 \d+", b"HTTP/1.1 200", data)
            (daemon if source is client else client).sendall(data)


def serve(listener: socket.socket) -> None:
    while True:
        threading.Thread(target=relay, args=[listener.accept()[0]], daemon=True).start()


with tempfile.TemporaryDirectory() as folder:
    entrance = socket.socket(socket.AF_UNIX)
    entrance.bind(f"{folder}/socket")
    entrance.listen()
    threading.Thread(target=serve, args=[entrance], daemon=True).start()
    sys.exit(subprocess.call(sys.argv[2:], env={**os.environ, "PPN_SOCKET": f"{folder}/socket"}))
