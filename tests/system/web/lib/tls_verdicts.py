# SPDX-License-Identifier: ISC
"""tls_verdicts.py ROOT CHAIN KEY NAME...: serves the chain on the loopback, and prints for each name whether curl,
which trusts only ROOT, finds it "trusted" or "refused"."""
import contextlib
import socket
import ssl
import subprocess
import sys

UNTRUSTED = 60  # curl's exit code
root, chain, key, *names = sys.argv[1:]
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(chain, key)
with socket.create_server(("127.0.0.1", 0)) as server:
    server.settimeout(60)
    for name in names:
        host = f"[{name}]" if ":" in name else name
        curl = subprocess.Popen(["curl", "-s", "-m", "60", "--noproxy", "*", "--cacert", root, "--connect-to",
                                 f"::127.0.0.1:{server.getsockname()[1]}", f"https://{host}/"])
        with contextlib.suppress(OSError), context.wrap_socket(server.accept()[0], server_side=True) as client:
            client.recv(4096)
            client.sendall(b"HTTP/1.0 204 No Content\r\n\r\n")
        print({0: "trusted", UNTRUSTED: "refused"}.get(curl.wait(), f"curl:{curl.returncode}"))
