"""alert_servers.py FOLDER ADDRESS: the servers that alerts go to. It ends after two hours.

  587   mail with STARTTLS and a login      465   mail with TLS and a login      25   mail without TLS
  588   as Exchange: it offers Kerberos and NTLM first          589   it greets after 12 s
  590   it offers only CRAM-MD5             591   it offers only OAuth
  443   https; /moved redirects, /broken answers 500, /archived-* 404, and /slow answers when the file FOLDER/go exists

All mail servers want a full name in EHLO. REFUSALS has the users, senders and recipients that they refuse.

FOLDER has the files cert.pem, key.pem and password. Each message is one line of JSON in FOLDER/inbox."""

import asyncio
import email
import email.policy
import hmac
import http.server
import json
import os
import ssl
import sys
import threading
import time

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult

folder, address = sys.argv[1:]
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
tls.load_cert_chain(f"{folder}/cert.pem", f"{folder}/key.pem")
REFUSALS = {
    "gmail": "534-5.7.9 Application-specific password required.\r\n534 5.7.9 See the help - gsmtp",
    "microsoft": "535 5.7.139 SMTP logins are switched off for this mailbox",
    "stranger@example.org": "553 5.7.1 Sender is not owned by this login",
    "nobody@example.org": "550 5.1.1 No such mailbox",
}


def keep(**message):
    with open(f"{folder}/inbox", "a") as inbox:
        inbox.write(json.dumps(message) + "\n")


def check_login(server, session, envelope, mechanism, login):
    with open(f"{folder}/password", "rb") as password:
        right = (login.login, login.password) == (b"ppn", password.read().rstrip(b"\n"))
    return AuthResult(success=right, handled=False, message=REFUSALS.get(login.login.decode()))


class Mail:
    def __init__(self, mechanisms="LOGIN PLAIN"):
        self.mechanisms = mechanisms

    async def handle_EHLO(self, server, session, envelope, name, lines):
        session.host_name = name
        return [f"250-AUTH {self.mechanisms}" if line.startswith("250-AUTH") else line for line in lines]

    async def auth_CRAM__MD5(self, server, arguments):
        answer = await server.challenge_auth("<1@mail.test>")
        digest = hmac.new(b"open sesame", b"<1@mail.test>", "md5").hexdigest()
        return AuthResult(success=answer == f"ppn {digest}".encode(), handled=False)

    async def handle_MAIL(self, server, session, envelope, sender, options):
        envelope.mail_from = sender
        return REFUSALS.get(sender, "250 OK")

    async def handle_RCPT(self, server, session, envelope, recipient, options):
        if "." not in session.host_name:
            return "504 5.5.2 Need a fully qualified name"
        envelope.rcpt_tos.append(recipient)
        return REFUSALS.get(recipient, "250 OK")

    async def handle_DATA(self, server, session, envelope):
        if envelope.mail_from == "boss@example.org":
            return "554 5.2.252 This login may not send as that address"
        mail = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        keep(way="mail", peer=session.peer[0], to=envelope.rcpt_tos, headers=mail.keys(),
             subject=mail["Subject"], text=mail.get_content(), login=bool(session.authenticated),
             greeting=session.host_name)
        return "250 OK"


class Slow(SMTP):
    async def _handle_client(self):
        await asyncio.sleep(12)
        await super()._handle_client()


class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path.startswith("/archived-"):
            reason = f"channel_is_archived: {self.path}".encode()
            self.send_response(404)
            self.send_header("Content-Length", str(len(reason)))
            self.end_headers()
            self.wfile.write(reason)
            return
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
submission = {"tls_context": tls, "require_starttls": True, "auth_required": True, "authenticator": check_login}
for port, mail in {587: Mail(), 588: Mail("GSSAPI NTLM LOGIN"), 590: Mail("CRAM-MD5"), 591: Mail("XOAUTH2")}.items():
    Controller(mail, port=port, **submission, **common).start()
loop = asyncio.new_event_loop()
slow = loop.create_server(lambda: Slow(Mail(), hostname="mail.test", loop=loop, **submission), address, 589)
loop.run_until_complete(slow)
threading.Thread(target=loop.run_forever, daemon=True).start()
Controller(Mail(), port=465, ssl_context=tls, auth_require_tls=False, authenticator=check_login, **common).start()
Controller(Mail(), port=25, auth_require_tls=False, authenticator=check_login, **common).start()
web = http.server.ThreadingHTTPServer((address, 443), Web, bind_and_activate=False)
web.socket = tls.wrap_socket(web.socket, server_side=True, do_handshake_on_connect=False)
web.socket.bind(web.server_address)
web.server_activate()
threading.Thread(target=web.serve_forever, daemon=True).start()
open(f"{folder}/inbox", "a").close()
time.sleep(7200)
