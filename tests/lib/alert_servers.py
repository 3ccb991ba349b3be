"""alert_servers.py FOLDER ADDRESS: the servers that alerts go to. It ends after 20 minutes.

  587   mail with STARTTLS and a login      465   mail with TLS and a login      25   mail without TLS
  443   https; /moved redirects, /broken answers 500, and /slow answers when the file FOLDER/go exists

FOLDER has the files cert.pem, key.pem and password. Each message is one line of JSON in FOLDER/inbox."""

import email
import email.policy
import http.server
import json
import os
import ssl
import sys
import threading
import time

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

folder, address = sys.argv[1:]
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
tls.load_cert_chain(f"{folder}/cert.pem", f"{folder}/key.pem")


def keep(**message):
    with open(f"{folder}/inbox", "a") as inbox:
        inbox.write(json.dumps(message) + "\n")


def check_login(server, session, envelope, mechanism, login):
    with open(f"{folder}/password", "rb") as password:
        right = (login.login, login.password) == (b"ppn", password.read().rstrip(b"\n"))
    return AuthResult(success=right, handled=False)


class Mail:
    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        keep(way="mail", peer=session.peer[0], to=envelope.rcpt_tos, headers=mail.keys(),
             subject=mail["Subject"], text=mail.get_content(), login=bool(session.authenticated))
        return "250 OK"


class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status = {"/moved": 307, "/broken": 500}.get(self.path, 200)
        if self.path == "/slow" and not os.path.exists(f"{folder}/go"):
            keep(way="stuck", peer=self.client_address[0], text="")
            time.sleep(60)
            return
        fields = json.loads(body) if self.headers["Content-Type"] == "application/json" else {
            "subject": self.headers["Title"], "text": body, "priority": self.headers["Priority"]}
        keep(way=self.path[1:], peer=self.client_address[0], token=self.headers["Authorization"], **fields)
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()


common = {"hostname": address, "server_hostname": "mail.test", "ready_timeout": 60}
Controller(Mail(), port=587, tls_context=tls, require_starttls=True, auth_required=True,
           authenticator=check_login, **common).start()
Controller(Mail(), port=465, ssl_context=tls, auth_require_tls=False, authenticator=check_login, **common).start()
Controller(Mail(), port=25, auth_require_tls=False, authenticator=check_login, **common).start()
web = http.server.ThreadingHTTPServer((address, 443), Web, bind_and_activate=False)
web.socket = tls.wrap_socket(web.socket, server_side=True, do_handshake_on_connect=False)
web.socket.bind(web.server_address)
web.server_activate()
threading.Thread(target=web.serve_forever, daemon=True).start()
open(f"{folder}/inbox", "a").close()
time.sleep(1200)
