# SPDX-License-Identifier: ISC
"""event_log.py FORM EVENT...: writes a firmware's event log, as the TCG's PC Client Firmware Profile lays it out.

FORM is `sha1`, the format of TPM 1.2, or `sha1+sha256`. An EVENT is PCR:TYPE:TEXT, with the digests of TEXT.
"""
import hashlib
import struct
import sys

ALGORITHMS = {"sha1": 0x04, "sha256": 0x0B}
TYPES = {"no-action": 0x03, "separator": 0x04, "version": 0x08, "application": 0x80000003, "action": 0x80000007}


def sized(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


def header() -> bytes:
    sizes = b"".join(struct.pack("<HH", number, hashlib.new(name).digest_size) for name, number in ALGORITHMS.items())
    spec = b"Spec ID Event03\0" + struct.pack("<IBBBBI", 0, 0, 2, 0, 2, len(ALGORITHMS)) + sizes + b"\0"
    return struct.pack("<II", 0, TYPES["no-action"]) + bytes(20) + sized(spec)


def event(form: str, pcr: str, kind: str, text: str) -> bytes:
    data = text.encode()
    if form == "sha1":
        digests = hashlib.sha1(data).digest()
    else:
        digests = struct.pack("<I", len(ALGORITHMS)) + b"".join(
            struct.pack("<H", number) + hashlib.new(name, data).digest() for name, number in ALGORITHMS.items())
    if kind == "application":
        data = struct.pack("<QQQQ", 0, 0, 0, 4) + b"\x7f\xff\x04\0"  # an image whose device path is empty
    elif text == "StartupLocality":
        data += b"\0\3"
    return struct.pack("<II", int(pcr), TYPES[kind]) + digests + sized(data)


log = [event(sys.argv[1], *argument.split(":", 2)) for argument in sys.argv[2:]]
sys.stdout.buffer.write((b"" if sys.argv[1] == "sha1" else header()) + b"".join(log))
