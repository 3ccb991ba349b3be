#!/usr/bin/env python3
"""server_test.py PPN: the real ppn-web between a plain HTTP client and a small server in place of ppn-node.

Addresses of the loopback stand for devices. tests/system/web/web runs a browser, the daemon and a tunnel."""

import contextlib
import gzip
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import shutil
import socket
import socketserver
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from typing import Any

PPN = pathlib.Path(sys.argv.pop(1)).resolve()
WAIT_S = 60
BLOCK = bytes(range(256)) * 256
FLOOD_MAX = 256 << 20
BUFFERED_MAX = 32 << 20  # the kernel's buffers on the way hold several MB
NOBODY = 65534
DISK = BLOCK[:510] + b"\x55\xaa" + BLOCK[512:]
IMPORT_ID = "00000001-0000-4000-8000-000000000001"


def stored_bytes(children: pathlib.Path) -> list[int]:
    """The sizes of the uploads that these processes hold."""
    sizes = []
    for pid in children.read_text().split():
        with contextlib.suppress(OSError):
            sizes.append(os.stat(f"/proc/{pid}/fd/4").st_size)
    return sizes


def until(condition: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_S
    while not condition():
        assert time.monotonic() < end, "it did not happen in time"
        time.sleep(0.01)


def flood(connection: socket.socket, block: bytes) -> int:
    """Sends until the other side takes no more, and returns how much that was."""
    connection.settimeout(0.2)
    sent = 0
    try:
        while sent < FLOOD_MAX:
            sent += connection.send(block[sent % len(block):])
    except TimeoutError:
        pass
    connection.settimeout(WAIT_S)
    return sent


class Daemon(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    seen: list[tuple[str, dict[str, str]]] = []
    flooded: list[int] = []
    ended: list[str] = []
    go_on = threading.Event()

    def log_message(self, format: str, *args: object) -> None:
        pass

    def reply(self, status: int, value: object, kind: str = "application/json") -> None:
        body = json.dumps(value).encode() + b"\n"
        head = f"HTTP/1.1 {status} X\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n\r\n"
        self.wfile.write(head.encode() + body)

    def do_GET(self) -> None:
        self.seen.append((self.path, dict(self.headers)))
        if "/missing/" in self.path:
            return self.reply(404, {"error": {"message": "ä" * 100}})
        if self.path == "/v1/status":
            return self.reply(200, {"name": "ant"}, "text/html")
        self.close_connection = True
        self.wfile.write(b"HTTP/1.1 101 X\r\n\r\n" if "Upgrade" in self.headers else b"HTTP/1.1 200 X\r\n\r\n")
        if "/loud/" in self.path:
            return self.flooded.append(flood(self.connection, BLOCK))
        if "/deaf/" in self.path:
            self.go_on.wait(WAIT_S)
            return None
        with contextlib.suppress(ConnectionError):
            self.wfile.write(b"hello")
            while data := self.connection.recv(len(BLOCK)):
                self.wfile.write(data)
        return self.ended.append(self.path)

    def do_POST(self) -> None:
        """Refuses an import, once the test lets it."""
        self.seen.append((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
        self.go_on.wait(WAIT_S)
        with contextlib.suppress(ConnectionError):
            self.reply(409, {"error": {"code": "refused", "message": "no machine can take it"}})

    def do_DELETE(self) -> None:
        self.seen.append((self.path, dict(self.headers)))
        self.reply(200, {})

    def do_PUT(self) -> None:
        self.seen.append((self.path, dict(self.headers)))
        if "deaf" in self.path:
            self.close_connection = self.go_on.wait(WAIT_S)
            return
        if "stuck" in self.path:
            self.close_connection = True
            # A client that ends before it has read "100 Continue" resets the connection.
            with contextlib.suppress(ConnectionError):
                self.rfile.read()
            return self.ended.append(self.path)
        if "refused" not in self.path:
            digest = hashlib.sha256(self.rfile.read(int(self.headers["Content-Length"]))).hexdigest()
            return self.reply(200, {"image": {"sha256": digest}})
        self.reply(409, {"error": {"code": "exists"}})
        self.close_connection = True


class Client:
    def __init__(self, port: int, host: str, source: str = "127.0.0.1", tls: ssl.SSLContext | None = None) -> None:
        self.port, self.source, self.tls = port, source, tls
        self.headers = {"Host": host, "Origin": f"{'https' if tls else 'http'}://{host}"}

    def connect(self) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), WAIT_S, (self.source, 0))
        return self.tls.wrap_socket(connection, server_hostname=self.headers["Host"]) if self.tls else connection

    def ask(self, method: str, path: str, body: bytes | None = None, **headers: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        connection.sock = self.connect()
        more = {key.replace("_", "-"): value for key, value in headers.items()}
        connection.request(method, path, body, {"Connection": "close"} | self.headers | more)
        return connection.getresponse()

    def status(self, method: str, path: str, body: bytes | None = None, **headers: str) -> int:
        with self.ask(method, path, body, **headers) as answer:
            return answer.status

    def last(self, method: str, path: str, body: bytes | None = None) -> Any:
        return json.loads(self.ask(method, path, body).read().splitlines()[-1])

    def import_states(self) -> list[str]:
        return ["kept" if "kept_ms" in one else one["state"] for one in self.last("GET", "/web/imports")["imports"]]

    def sign_in(self, link: str = "") -> Any:
        session = self.last("POST", "/web/session", json.dumps({"code": link.partition("=")[2]}).encode())
        self.headers["Authorization"] = f"Bearer {session.get('token')}"
        return session

    def raw(self, line: str, headers: dict[str, str]) -> socket.socket:
        connection = self.connect()
        lines = "".join(f"{key}: {value}\r\n" for key, value in (self.headers | headers).items())
        connection.sendall(f"{line} HTTP/1.1\r\n{lines}\r\n".encode())
        return connection

    def console(self, vm: str) -> socket.socket:
        ticket = self.last("POST", "/web/tickets")["ticket"]
        connection = self.raw(f"GET /web/vms/{vm}/console?ticket={ticket}", {
            "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "A" * 22 + "=="})
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += take(connection, 1)
        assert head.startswith(b"HTTP/1.1 101"), head
        return connection


def take(connection: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        more = connection.recv(size - len(data))
        if not more:
            raise EOFError
        data += more
    return data


def frame(payload: bytes, first: int = 0x82) -> bytes:
    size = bytes([0x80 | len(payload)]) if len(payload) < 126 else struct.pack(">BQ", 0xff, len(payload))
    return bytes([first]) + size + bytes(4) + payload


def message(connection: socket.socket) -> tuple[int, bytes]:
    first, size = take(connection, 2)
    if size >= 126:
        size = int.from_bytes(take(connection, 2 if size == 126 else 8), "big")
    return first & 15, take(connection, size)


class Case(unittest.TestCase):
    status = 0  # with which ppn-web must end

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o777)
        self.socket = self.folder / "ppn.sock"
        socketserver.ThreadingUnixStreamServer.request_queue_size = 128
        server = socketserver.ThreadingUnixStreamServer(str(self.socket), Daemon)
        server.daemon_threads = True
        self.socket.chmod(0o666)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for step in (server.server_close, server.shutdown, Daemon.go_on.set):
            self.addCleanup(step)
        Daemon.seen, Daemon.flooded, Daemon.ended = [], [], []
        Daemon.go_on.clear()
        self.environment = {key: value for key, value in os.environ.items() if "SAN_" in key} | {
            "PPN_SOCKET": str(self.socket), "PPN_WEB_ROOT": str(self.folder / "page"), "TMPDIR": str(self.folder),
            "PATH": f"{self.folder}:/usr/bin:/bin"}

    def start(self, *argv: object, **options: Any) -> subprocess.Popen[str]:
        process = subprocess.Popen([str(word) for word in argv], env=self.environment, text=True, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        self.addCleanup(lambda: self.assertEqual(process.wait(WAIT_S), self.status))
        return process


class Owner(Case):
    def visit(self, ppn: pathlib.Path = PPN, **options: Any) -> tuple[Client, str]:
        self.web = self.start(ppn, "web", "--json", stdin=subprocess.PIPE, stdout=subprocess.PIPE, **options)
        self.addCleanup(self.web.terminate)
        link = self.link()
        return Client(link["port"], f"127.0.0.1:{link['port']}"), link["url"]

    def link(self) -> Any:
        assert self.web.stdout
        return json.loads(self.web.stdout.readline())

    def signed_in(self) -> Client:
        client, link = self.visit()
        self.assertEqual(client.sign_in(link)["node"], "ant")
        return client

    def test_enter_gives_another_link(self) -> None:
        client, link = self.visit()
        self.assertEqual(client.sign_in(link)["right"], "owner")
        self.assertIn("already been used", client.sign_in(link)["error"]["message"])
        print(file=self.web.stdin, flush=True)
        self.assertEqual(client.sign_in(self.link()["url"])["right"], "owner")

    @unittest.skipUnless(os.getuid() == 0, "it needs two users")
    def test_the_link_on_a_command_line_is_of_no_use_to_other_users(self) -> None:
        for program in ("ppn", "ppn-web"):
            shutil.copy(PPN.parent / program, self.folder)
        opened = self.folder / "opened"
        (self.folder / "xdg-open").write_text(f'#!/bin/sh\necho "$1" >{opened}.new && mv {opened}.new {opened}\n')
        (self.folder / "xdg-open").chmod(0o755)
        self.environment["DISPLAY"] = ":0"
        client, printed = self.visit(self.folder / "ppn", user=NOBODY)
        until(opened.exists)
        link = opened.read_text().strip()
        self.assertNotEqual(link, printed)
        self.assertIn("error", client.sign_in(link))
        os.seteuid(NOBODY)
        try:
            self.assertEqual(client.sign_in(link)["who"], "nobody")
        finally:
            os.seteuid(0)
        self.assertIn("error", client.sign_in(printed))

    def test_a_missing_page_is_named(self) -> None:
        ended = subprocess.run([PPN, "web"], env=self.environment, capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual((ended.returncode, ended.stdout), (1, ""))
        self.assertRegex(ended.stderr, "web UI are missing.*npm")

    def test_files(self) -> None:
        (self.folder / "page/assets").mkdir(parents=True)
        (self.folder / "page/index.html").write_text("page")
        (self.folder / "page/assets/a.js.gz").write_bytes(gzip.compress(b"script"))
        (self.folder / "secret.txt").write_text("secret")
        client, _ = self.visit()
        page = client.ask("GET", "/")
        self.assertEqual((page.read(), page.headers["Cache-Control"]), (b"page", "no-cache"))
        self.assertRegex(page.headers["Content-Security-Policy"], "^default-src 'none'(?!.*unsafe)")
        self.assertEqual(client.status("GET", "/", If_None_Match=page.headers["ETag"]), 304)
        script = client.ask("GET", "/assets/a.js", Accept_Encoding="gzip")
        self.assertEqual((gzip.decompress(script.read()), script.headers["Content-Encoding"]), (b"script", "gzip"))
        self.assertIn("immutable", script.headers["Cache-Control"])
        for path in ("/../secret.txt", "/%2e%2e/secret.txt", "/assets/..%2f..%2fsecret.txt", "/" + "a" * 2000):
            self.assertEqual(client.status("GET", path), 400)
        self.assertEqual(client.status("GET", "/assets"), 404)
        self.assertEqual(client.status("GET", "/", Host="example.org"), 403)

    def test_no_header_passes_either_way(self) -> None:
        client = self.signed_in()
        with client.ask("GET", "/v1/status", PPN_Actor="device:other", Cookie="a") as answer:
            self.assertEqual(answer.headers["Content-Type"], "application/octet-stream")
        self.assertEqual(set(Daemon.seen[-1][1]), {"Host", "Connection", "PPN-Actor", "Content-Length"})
        self.assertRegex(Daemon.seen[-1][1]["PPN-Actor"], "^web:")
        self.assertEqual(client.status("POST", "/v1/vms", bytes(300000)), 413)
        self.socket.unlink()
        self.assertEqual(client.last("GET", "/v1/status")["error"]["code"], "unreachable")

    def test_uploads_arrive_complete_or_leave_nothing(self) -> None:
        client, disk = self.signed_in(), (BLOCK[:510] + b"\x55\xaa" + BLOCK[512:]) * 16
        digest = hashlib.sha256(disk).hexdigest()
        self.assertEqual(client.last("PUT", "/v1/images/a", disk)["image"]["sha256"], digest)
        self.assertEqual(client.last("PUT", "/v1/images/refused", disk)["error"]["code"], "exists")
        self.assertEqual(client.last("PUT", "/web/uploads/a", disk)["result"]["image"]["sha256"], digest)
        self.assertRegex(Daemon.seen[-1][1]["PPN-Actor"], "^web:")
        error = client.last("PUT", "/web/uploads/a?file=my%20disk.img", disk + b"cut")["error"]
        self.assertRegex(error["message"], "^my disk.img: .*cut off")
        children = pathlib.Path(f"/proc/{self.web.pid}/task/{self.web.pid}/children")
        with client.raw("PUT /web/uploads/a", {"Content-Length": str(2 * len(disk))}) as broken:
            broken.sendall(disk)
            # libmicrohttpd misses an end that arrives together with data, until its idle limit.
            until(lambda: len(disk) in stored_bytes(children))
        until(lambda: not children.exists() or not children.read_text())
        self.assertEqual(os.listdir(self.folder), ["ppn.sock"])

    def test_an_upload_without_free_space_is_refused(self) -> None:
        self.environment["TMPDIR"] = "/dev/shm"
        client = self.signed_in()
        free_bytes = client.last("POST", "/web/commands/upload-room")["result"]["free_bytes"]
        self.assertLess(free_bytes, shutil.disk_usage("/dev/shm").total)
        ours, theirs = socket.socketpair()
        with ours, theirs:
            subprocess.run(["bash", "-c", f'exec "$@" 3<&{theirs.fileno()}', "-", PPN.parent / "ppn-web", "--command",
                            self.socket, "web:a", "/web/uploads/a", str(1 << 50)],
                           env=self.environment, pass_fds=[theirs.fileno()], check=True, timeout=WAIT_S)
            self.assertIn(b'"no_space"', ours.recv(len(BLOCK)))

    def test_a_command_ends_with_its_request_or_its_server(self) -> None:
        client, disk = self.signed_in(), (BLOCK[:510] + b"\x55\xaa" + BLOCK[512:])
        for count, killed in enumerate((False, True), 1):
            with client.raw("PUT /web/uploads/stuck", {"Content-Length": str(len(disk))}) as request:
                request.sendall(disk)
                until(lambda: sum("stuck" in path for path, _ in Daemon.seen) == count)
                if killed:
                    self.web.kill()
                    self.status = -9
                else:
                    request.shutdown(socket.SHUT_RDWR)
                until(lambda: len(Daemon.ended) == count)

    def test_an_import_outlasts_its_browser_and_keeps_its_upload(self) -> None:
        client = self.signed_in()
        children = pathlib.Path(f"/proc/{self.web.pid}/task/{self.web.pid}/children")
        self.assertTrue(client.last("PUT", f"/web/imports/a?keep={IMPORT_ID}", DISK)["stored"])
        self.assertEqual(client.status("PUT", f"/web/imports/a?keep={IMPORT_ID}", DISK), 400)
        until(lambda: client.import_states() == ["running"])
        Daemon.go_on.set()
        until(lambda: client.import_states() == ["kept"])
        self.assertIn("no machine", client.last("GET", "/web/imports")["imports"][0]["error"]["message"])
        self.assertEqual(stored_bytes(children), [len(DISK)])
        uploads = [pathlib.Path(f"/proc/{pid}/fd/4") for pid in children.read_text().split()]
        self.assertEqual([BLOCK[:16] in file.read_bytes() for file in uploads if file.is_file()], [False])

        Daemon.go_on.clear()
        self.assertEqual([client.status("POST", f"/web/imports/b?keep={IMPORT_ID}") for _ in range(2)], [200, 409])
        Daemon.go_on.set()
        until(lambda: client.import_states() == ["kept"])
        self.assertEqual([body["name"] for path, body in Daemon.seen if path == "/v1/imports"], ["a", "b"])

        client.last("POST", f"/web/imports/b?keep={IMPORT_ID}&preview=true")
        until(lambda: client.import_states() == ["kept"])
        self.assertIn('"preview"', client.last("GET", "/web/imports")["imports"][0]["error"]["message"])

        self.assertEqual(client.last("DELETE", f"/web/imports/{IMPORT_ID}")["imports"], [])
        self.assertEqual(client.status("POST", f"/web/imports/b?keep={IMPORT_ID}"), 404)
        until(lambda: not stored_bytes(children))

    def test_a_kept_upload_is_freed_if_it_is_cut_off_or_its_server_dies(self) -> None:
        client = self.signed_in()
        children = pathlib.Path(f"/proc/{self.web.pid}/task/{self.web.pid}/children")
        with client.raw(f"PUT /web/imports/a?keep={IMPORT_ID}", {"Content-Length": str(4 * len(DISK))}) as broken:
            broken.sendall(2 * DISK)
            until(lambda: 2 * len(DISK) in stored_bytes(children))
            self.assertEqual(client.import_states(), ["uploading"])
        until(lambda: not client.import_states() and not stored_bytes(children))

        Daemon.go_on.set()
        client.last("PUT", f"/web/imports/a?keep={IMPORT_ID}", DISK)
        until(lambda: client.import_states() == ["kept"])
        child = int(children.read_text().split()[-1])
        self.web.kill()
        self.status = -9
        until(lambda: not os.path.exists(f"/proc/{child}/fd/4"))

    def test_a_slow_side_stops_the_other(self) -> None:
        client = self.signed_in()
        with (client.ask("GET", "/v1/vms/loud/logs") as answer, client.console("loud") as loud,
              client.console("deaf") as deaf, client.raw("PUT /v1/images/deaf", {"Content-Length": "999999999"}) as up):
            self.assertLess(flood(deaf, frame(BLOCK)), BUFFERED_MAX)
            self.assertLess(flood(up, BLOCK), BUFFERED_MAX)
            until(lambda: len(Daemon.flooded) == 2)
            self.assertLess(max(Daemon.flooded), BUFFERED_MAX)
            parts = [message(loud)]
            while parts[-1][0] == 2:
                parts.append(message(loud))
            self.assertEqual(parts.pop(), (8, struct.pack(">H", 1000)))
            received = [answer.read(), b"".join(data for _, data in parts)]
        self.assertCountEqual(map(len, received), Daemon.flooded)
        for data in received:
            self.assertTrue((BLOCK * (len(data) // len(BLOCK) + 1)).startswith(data))

    def test_consoles(self) -> None:
        client = self.signed_in()
        with client.console("a") as console:
            self.assertEqual(message(console), (2, b"hello"))
            console.sendall(frame(b"", 0x02) + frame(b"ping", 0x89) + frame(b"typed", 0x80))
            self.assertEqual([message(console), message(console)], [(10, b"ping"), (2, b"typed")])
        until(lambda: Daemon.ended == ["/v1/vms/a/console"])
        with client.console("missing") as console:
            self.assertEqual(message(console), (8, struct.pack(">H", 4000) + "ä".encode() * 61))
        with client.console("a") as console:
            message(console)
            console.sendall(b"\x82\x01x")  # not masked
            self.assertEqual(message(console)[0], 8)


class Devices(Case):
    settings: dict[str, Any] = {}  # the rest of the table
    tls: ssl.SSLContext | None = None

    def setUp(self) -> None:
        super().setUp()
        with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_server(("127.0.0.1", 0)) as secure:
            self.table, other = socket.socketpair()
            self.port = listener.getsockname()[1]
            port = secure.getsockname()[1] if self.tls else self.port
            listener.setblocking(False)
            secure.setblocking(False)
            moves = f'exec "$@" 3<&{listener.fileno()} 4<&{other.fileno()} 5<&{secure.fileno()}'
            self.web = self.start("bash", "-c", moves, "-", PPN.parent / "ppn-web", "--devices", "--socket",
                                  self.socket, "--address", "127.0.0.1", "--tls",
                                  pass_fds=(listener.fileno(), other.fileno(), secure.fileno()))
            other.close()
        self.addCleanup(self.table.close)
        self.tell("look", "operate")
        self.phone, self.laptop = (Client(port, "pool.ppn", f"127.0.0.{n}", self.tls) for n in (2, 3))
        self.assertEqual([self.phone.sign_in()["right"], self.laptop.sign_in()["right"]], ["look", "operate"])

    def tell(self, *rights: str, **more: bool) -> None:
        rows = [{"name": f"d{n}", "id": str(n), "right": right, "addresses": [f"127.0.0.{n}"]} | more
                for n, right in enumerate(rights, 2)]
        self.table.sendall(json.dumps({"node": "ant", "devices": rows} | self.settings).encode() + b"\n")

    def test_a_right_that_is_taken_away_ends_all_at_once(self) -> None:
        with (self.laptop.console("a") as console, self.laptop.ask("GET", "/v1/events?all=1") as events,
              self.phone.ask("GET", "/v1/events?all=1") as stays):
            self.assertEqual([message(console)[1], events.read(5), stays.read(5)], [b"hello"] * 3)
            self.assertEqual(Daemon.seen[0][1]["PPN-Actor"], "device:d3")
            self.tell("look", "admin")
            self.assertRaises((EOFError, ConnectionError), message, console)
            self.assertRaises((http.client.IncompleteRead, ConnectionError), events.read)
            until(lambda: len(Daemon.ended) == 2)
            self.assertRaises((ConnectionError, ssl.SSLError), self.laptop.status, "GET", "/")
            self.assertEqual(self.phone.status("GET", "/v1/status"), 200)
            self.assertEqual(len(Daemon.ended), 2)

    def test_refusals_never_reach_the_daemon(self) -> None:
        self.assertEqual(self.phone.status("PUT", "/v1/images/a", b"x"), 403)
        self.assertEqual(self.laptop.status("POST", "/v1/invites", b"{}"), 403)
        self.assertEqual(self.laptop.status("POST", "/web/commands/device-add", b"{}"), 403)
        self.assertEqual(self.laptop.status("GET", "/v1/status", Origin="http://web.ppn"), 403)
        self.assertEqual(Daemon.seen, [])

    def test_one_device_cannot_lock_out_another(self) -> None:
        streams = [self.enterContext(self.phone.ask("GET", "/v1/events?all=1")) for _ in range(25)]
        self.assertEqual([stream.status for stream in streams], [200] * 24 + [503])
        self.assertEqual(self.laptop.status("GET", "/v1/status"), 200)
        streams[0].close()
        until(lambda: self.phone.status("GET", "/v1/status") == 200)


def certify(**order: object) -> Any:
    text = json.dumps(order | {"now_unix_s": int(time.time())}).encode()
    return json.loads(subprocess.check_output([PPN.parent / "ppn-certify"], input=text))


class DevicesWithTls(Devices):
    test_a_slow_side_stops_the_other = Owner.test_a_slow_side_stops_the_other

    def setUp(self) -> None:
        self.authority = certify(pool="office")
        self.settings = {"https": certify(authority=self.authority, name="pool")}
        self.tls = ssl.create_default_context(cadata=self.authority["root"])
        super().setUp()

    def signed_in(self) -> Client:
        return self.laptop

    def certificate(self) -> bytes | None:
        with self.phone.connect() as connection:
            assert isinstance(connection, ssl.SSLSocket)
            return connection.getpeercert(True)

    def test_a_kept_upload_belongs_to_its_device(self) -> None:
        for method, path in ("GET", ""), ("POST", f"/a?keep={IMPORT_ID}"), ("DELETE", f"/{IMPORT_ID}"):
            self.assertEqual(self.laptop.status(method, f"/web/imports{path}"), 403)
        self.become("owner", "owner")
        Daemon.go_on.set()
        self.phone.last("PUT", f"/web/imports/a?keep={IMPORT_ID}", DISK)
        until(lambda: self.phone.import_states() == ["kept"])
        self.assertEqual(Daemon.seen[-1][0], "/v1/passkey/imports/a")

        self.assertEqual(self.laptop.import_states(), [])
        self.assertEqual(self.laptop.status("POST", f"/web/imports/a?keep={IMPORT_ID}"), 404)
        self.assertEqual(self.laptop.status("DELETE", f"/web/imports/{IMPORT_ID}"), 404)
        children = pathlib.Path(f"/proc/{self.web.pid}/task/{self.web.pid}/children")
        self.assertEqual(stored_bytes(children), [len(DISK)])
        self.become("operate", "owner")
        until(lambda: not stored_bytes(children))

    def become(self, *rights: str) -> None:
        def signed_in() -> bool:
            with contextlib.suppress(OSError, http.client.HTTPException):
                return tuple(device.sign_in().get("right") for device in (self.phone, self.laptop)) == rights
            return False

        self.tell(*rights)
        until(signed_in)

    def test_certificates_are_not_made_as_root(self) -> None:
        with subprocess.Popen([PPN.parent / "ppn-certify"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
            until(lambda: "\nUid:\t0\t" not in pathlib.Path(f"/proc/{child.pid}/status").read_text())
            self.assertIsNone(child.poll())

    def test_after_its_first_https_session_only_programs_keep_http(self) -> None:
        self.table.settimeout(60)
        with self.table.makefile() as reports:
            self.assertEqual([reports.readline(), reports.readline()], ["2\n", "3\n"])
        browser, program = (Client(self.port, "pool.ppn", "127.0.0.3") for _ in range(2))
        program.headers = {"Host": "pool.ppn", "PPN-Client": "test"}
        browser.sign_in()
        with (self.laptop.console("a") as stays, browser.console("a") as ends,
              program.ask("GET", "/v1/events?all=1") as events):
            self.assertEqual([message(stays)[1], message(ends)[1], events.read(5)], [b"hello"] * 3)
            self.tell("look", "operate", needs_tls=True)
            self.assertRaises((EOFError, ConnectionError), message, ends)
            stays.sendall(frame(BLOCK[:100]))
            self.assertEqual(message(stays)[1], BLOCK[:100])
            until(lambda: Daemon.ended)
            self.assertEqual(len(Daemon.ended), 1)

        Daemon.seen.clear()
        self.assertEqual([browser.status("GET", "/v1/status"),
                          browser.status("POST", "/web/session", b"{}"),
                          browser.status("POST", "/v1/vms/a/kill", b"{}", PPN_Client="script"),
                          browser.status("POST", "/v1/vms/a/kill", b"{}", PPN_Client="ppn", User_Agent="ppn/0.6.0",
                                         Accept_Encoding="gzip")], [426] * 4)
        self.assertEqual(Daemon.seen, [])
        self.assertEqual(browser.ask("GET", "/root.crt").read().decode(), self.authority["root"])
        self.assertEqual(program.status("PUT", "/v1/images/a", b"x"), 200)
        self.assertEqual(self.laptop.status("GET", "/v1/status"), 200)

    def test_ppn_sends_no_origin(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(WAIT_S)
            url = f"http://127.0.0.1:{listener.getsockname()[1]}"
            with subprocess.Popen([PPN, "--socket", url, "ls"], env=self.environment, stderr=subprocess.DEVNULL):
                with listener, listener.accept()[0] as connection, connection.makefile("rb") as request:
                    request.readline()
                    headers = http.client.parse_headers(request)
        self.assertEqual(["PPN-Client" in headers, "Origin" in headers], [True, False])

    def test_a_renewal_cuts_nothing_and_http_off_only_http(self) -> None:
        plain, old = Client(self.port, "pool.ppn", "127.0.0.3"), self.certificate()
        plain.sign_in()
        self.assertEqual(self.laptop.status("POST", "/web/tickets", Origin="http://pool.ppn"), 403)
        with self.laptop.console("a") as stays, plain.console("a") as ends:
            self.assertEqual([message(stays)[1], message(ends)[1]], [b"hello"] * 2)
            self.settings = {"https": certify(authority=self.authority, name="pool"), "http": False}
            self.tell("look", "operate")
            self.assertRaises((EOFError, ConnectionError), message, ends)
            self.assertNotEqual(self.certificate(), old)
            stays.sendall(frame(BLOCK[:100]))
            self.assertEqual(message(stays)[1], BLOCK[:100])
        self.assertEqual([plain.status("GET", "/v1/status"), plain.status("POST", "/web/session", b"{}")], [426] * 2)
        self.assertEqual(plain.ask("GET", "/root.crt").read().decode(), self.authority["root"])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
