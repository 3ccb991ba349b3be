# SPDX-License-Identifier: ISC
"""Sends UDP datagrams between the VMs and the other machines of a lab, and records which arrive and which are answered.

The guests halt, and this file stands in for their network stack: it writes their frames into their taps, as QEMU
would, and reads what the machine sends there. network/outbound and network/groups use real guests."""
import ctypes
import fcntl
import itertools
import os
import re
import select
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path

PORTS = (631, 9100)
TAP_MAC = b"\x02PPN\x00\x01"
ETH_P_ALL, ETH_P_IP, ETH_P_IPV6, IP_FREEBIND, SO_RCVBUFFORCE = 3, 0x0800, 0x86dd, 15, 33
TUNGETVNETHDRSZ, SYS_PIDFD_GETFD = 0x800454d7, 438
QUIET_S = 0.15
LIBC = ctypes.CDLL(None, use_errno=True)
ROUNDS = itertools.count()


@dataclass(frozen=True)
class Probe:
    sender: str  # a VM, or a machine of the lab
    address: str
    port: int


def namespace(machine: str) -> str:
    return f"ppn-{os.environ['PPN_LAB_NAME']}-{machine}"


def checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


@contextmanager
def inside(machine: str) -> Iterator[None]:
    """A socket stays in the namespace in which it was created."""
    with open("/proc/self/ns/net") as home, open(f"/run/netns/{namespace(machine)}") as there:
        checked(LIBC.setns(there.fileno(), 0))
        try:
            yield
        finally:
            checked(LIBC.setns(home.fileno(), 0))


def checksum(data: bytes) -> bytes:
    return struct.pack(">H", 0xffff - int.from_bytes(data + b"\0" * (len(data) % 2)) % 0xffff)


def ip_packet(source: bytes, target: bytes, ports: tuple[int, int], payload: bytes) -> bytes:
    """Starts with the Ethernet type."""
    size = 8 + len(payload)
    head = struct.pack(">HHH", *ports, size)
    udp = head + checksum(source + target + struct.pack(">HH", socket.IPPROTO_UDP, size) + head + payload) + payload
    if len(source) == 16:
        return struct.pack(">HIHBB", ETH_P_IPV6, 6 << 28, size, socket.IPPROTO_UDP, 64) + source + target + udp
    head = struct.pack(">HHIBB", 0x4500, 20 + size, 0, 64, socket.IPPROTO_UDP)
    return struct.pack(">H", ETH_P_IP) + head + checksum(head + source + target) + source + target + udp


def open_tap(vm: dict) -> tuple[str, int]:
    """Returns the name of the VM's tap, and a copy of QEMU's descriptor."""
    for pid in subprocess.check_output(["ip", "netns", "pids", namespace(vm["node"])], text=True).split():
        with suppress(FileNotFoundError, ProcessLookupError):
            if vm["id"].encode() not in Path(f"/proc/{pid}/cmdline").read_bytes():
                continue
            for info in Path(f"/proc/{pid}/fdinfo").iterdir():
                if found := re.search(r"^iff:\s(ppnvm\d+)", info.read_text(), re.M):
                    with open(os.pidfd_open(int(pid)), "rb") as process:
                        return found[1], checked(LIBC.syscall(SYS_PIDFD_GETFD, process.fileno(), int(info.name), 0))
    raise ConnectionError(f"{vm['name']} has no tap on {vm['node']}")


class Guest:
    def __init__(self, vm: dict, stack: ExitStack) -> None:
        name, self.tap = open_tap(vm)
        stack.callback(os.close, self.tap)
        self.addresses = {len(one): one for one in (ip_address(vm[key]).packed for key in ("ipv4", "ipv6"))}
        virtio_bytes, = struct.unpack("i", fcntl.ioctl(self.tap, TUNGETVNETHDRSZ, bytes(4)))
        self.head = bytes(virtio_bytes) + TAP_MAC + b"\x52\x54\x00" + self.addresses[4][1:]
        with inside(vm["node"]):
            self.socket = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM))
            self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 22)
            self.socket.bind((name, ETH_P_ALL))

    def send(self, target: bytes, ports: tuple[int, int], payload: bytes) -> None:
        os.write(self.tap, self.head + ip_packet(self.addresses[len(target)], target, ports, payload))

    def serve(self) -> bytes:
        """Returns the payload of the next datagram, and answers it if it is a question."""
        packet, (_, kind, direction, *_) = self.socket.recvfrom(2048)
        if direction != socket.PACKET_OUTGOING or kind not in (ETH_P_IP, ETH_P_IPV6):
            return b""
        protocol, source, udp = (packet[9], packet[12:16], packet[20:]) if kind == ETH_P_IP else \
            (packet[6], packet[8:24], packet[40:])
        if protocol != socket.IPPROTO_UDP:
            return b""
        if udp[8:9] == b"?":
            self.send(source, struct.unpack(">HH", udp[:4])[::-1], b"!" + udp[9:])
        return udp[8:]


def udp_socket(machine: str, address: str, port: int, stack: ExitStack) -> socket.socket:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with inside(machine):
        made = stack.enter_context(socket.socket(family, socket.SOCK_DGRAM))
    made.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
    made.bind((address, port))
    return made


def serve_socket(one: socket.socket) -> bytes:
    payload, sender = one.recvfrom(2048)
    if payload[:1] == b"?":
        with suppress(OSError):  # The answer may have no route.
            one.sendto(b"!" + payload[1:], sender)
    return payload


def exchange(probes: list[Probe], vms: list[dict], servers: list[tuple[str, str]], awaited: set[Probe],
             patience_s: float) -> tuple[set[Probe], set[Probe]]:
    """Returns the probes that arrived, and those that were answered. `servers` has machines and their addresses.

    The awaited probes are sent last, so the others have had their chance when those are answered."""
    number = next(ROUNDS)
    source_port = 20000 + number % 10000  # A known connection would pass some rules unchecked.
    heard: dict[bytes, set[Probe]] = {b"?": set(), b"!": set()}
    by_token = {f"{number} {index}".encode(): probe for index, probe in enumerate(probes)}

    with ExitStack() as stack:
        guests = {vm["name"]: Guest(vm, stack) for vm in vms}
        machines = {probe.sender for probe in probes} - guests.keys()
        clients = {(machine, wildcard): udp_socket(machine, wildcard, port, stack)
                   for wildcard, port in (("0.0.0.0", source_port), ("::", source_port + 10000))
                   for machine in machines}
        sockets = [*clients.values(), *(udp_socket(*server, port, stack) for server in servers for port in PORTS)]
        by_socket = {guest.socket: guest for guest in guests.values()}

        def pump(wait_s: float) -> bool:
            ready, _, _ = select.select([*sockets, *by_socket], [], [], wait_s)
            for one in ready:
                payload = by_socket[one].serve() if one in by_socket else serve_socket(one)
                if payload[1:] in by_token:
                    heard[payload[:1]].add(by_token[payload[1:]])
            return bool(ready)

        for token, probe in sorted(by_token.items(), key=lambda item: item[1] in awaited):
            if probe.sender in guests:
                guests[probe.sender].send(ip_address(probe.address).packed, (source_port, probe.port), b"?" + token)
            else:
                with suppress(OSError):  # The sender's own firewall may refuse it.
                    client = clients[probe.sender, "::" if ":" in probe.address else "0.0.0.0"]
                    client.sendto(b"?" + token, (probe.address, probe.port))
            pump(0)

        end = time.monotonic() + patience_s
        while (pump(QUIET_S) or not awaited <= heard[b"!"]) and time.monotonic() < end:
            pass
    return heard[b"?"], heard[b"!"]
