# SPDX-License-Identifier: ISC
"""windows_network.py: prints the address and the name of the first computer that Windows would list under Network.

It asks as Windows does, by WS-Discovery: a probe to the multicast group, and then the device for its metadata."""

import socket
import urllib.parse
import urllib.request
import uuid
from xml.etree import ElementTree

SCHEMAS = "http://schemas.xmlsoap.org/ws"
GROUP = ("239.255.255.250", 3702)
TIMEOUT_S = 20


def envelope(to: str, action: str, body: str = "") -> bytes:
    return f"""<?xml version="1.0" encoding="utf-8"?>
<soap:Envelope xmlns:soap="http://www.w3.org/2003/05/soap-envelope" xmlns:wsa="{SCHEMAS}/2004/08/addressing"
 xmlns:wsd="{SCHEMAS}/2005/04/discovery" xmlns:wsdp="{SCHEMAS}/2006/02/devprof"><soap:Header>
<wsa:To>{to}</wsa:To><wsa:Action>{SCHEMAS}/{action}</wsa:Action><wsa:MessageID>{uuid.uuid4().urn}</wsa:MessageID>
</soap:Header><soap:Body>{body}</soap:Body></soap:Envelope>""".encode()


def main() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
        sock.settimeout(TIMEOUT_S)
        probe = "<wsd:Probe><wsd:Types>wsdp:Device</wsd:Types></wsd:Probe>"
        sock.sendto(envelope("urn:schemas-xmlsoap-org:ws:2005:04:discovery", "2005/04/discovery/Probe", probe), GROUP)
        match = ElementTree.fromstring(sock.recv(65536))
    url = match.findtext(".//{*}XAddrs", "").split()[0]
    get = envelope(match.findtext(".//{*}ProbeMatch//{*}Address", ""), "2004/09/transfer/Get")
    request = urllib.request.Request(url, get, {"Content-Type": "application/soap+xml"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT_S) as answer:
        print(urllib.parse.urlsplit(url).hostname, ElementTree.fromstring(answer.read()).findtext(".//{*}Computer"))


if __name__ == "__main__":
    main()
