"""pull_server.py FOLDER: serves FOLDER/www on loopback, by HTTP on port 8080 and HTTPS on 8443.

Port 8444 has an expired certificate. Each request for a .img file takes one line off FOLDER/plan,
which says how to misbehave, and adds the number of bytes that it will send to FOLDER/sent.
"""
import hashlib
import http.server
import pathlib
import ssl
import sys
import threading
import urllib.parse

folder = pathlib.Path(sys.argv[1])
lock = threading.Lock()


def next_step():
    with lock:
        lines = (folder / "plan").read_text().splitlines(keepends=True)
        (folder / "plan").write_text("".join(lines[1:]))
    words = lines[0].split() if lines else []
    return dict(word.partition("=")[::2] for word in words)


class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        self.path = urllib.parse.urlsplit(self.path).path  # a proxy gets the whole URL
        file = pathlib.Path(self.translate_path(self.path))
        if file.suffix != ".img" or not file.exists():
            return super().do_GET()
        step = next_step()
        if "status" in step:
            return self.send_error(int(step["status"]))
        if "redirect" in step:
            self.send_response(302)
            self.send_header("Location", step["redirect"])
            return self.end_headers()
        page = b"\n<!DOCTYPE html><title>Log in</title>"
        self.send_disk(page if "page" in step else file.read_bytes(), step)

    def send_disk(self, data, step):
        tag = '"' + hashlib.sha256(data).hexdigest() + '"'
        same = self.headers.get("If-Range", tag) == tag or "no-if-range" in step
        start = 0
        if "Range" in self.headers and same and "no-ranges" not in step:
            start = int(self.headers["Range"].removeprefix("bytes=").removesuffix("-"))
        self.send_response(206 if start else 200)
        if start:
            self.send_header("Content-Range", f"bytes {start}-{len(data) - 1}/{len(data)}")
        if "no-tag" not in step:
            self.send_header("ETag", tag)
        if "no-length" not in step:
            self.send_header("Content-Length", str(len(data) - start))
        self.end_headers()
        body = data[start:][:int(step.get("cut", len(data)))]
        with lock, open(folder / "sent", "a") as sent:
            print(len(body), file=sent)
        self.wfile.write(body)
        if "hold" in step:
            self.rfile.read()  # until the client is gone


def serve(port, certificate=None):
    server = http.server.ThreadingHTTPServer(
        ("127.0.0.1", port), lambda *arguments: Handler(*arguments, directory=str(folder / "www")))
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / certificate, folder / "key.pem")
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever).start()


serve(8080)
serve(8443, "good.pem")
serve(8444, "expired.pem")
(folder / "ready").touch()
