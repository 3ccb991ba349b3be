# SPDX-License-Identifier: ISC
"""handshake.py SECONDS PUBLIC-KEY ADDRESS:PORT, with a lab node's private key on standard input.

Begins one WireGuard handshake as that node would with its clock SECONDS ahead, and waits for the answer.
wireguard-go does not use the library that shifts a lab's clocks."""

import base64
import ctypes
import hashlib
import hmac
import os
import socket
import struct
import sys
import time

sodium = ctypes.CDLL("libsodium.so.23")
BASE = bytes([9] + [0] * 31)


def digest(data: bytes) -> bytes:
    return hashlib.blake2s(data).digest()


def x25519(private: bytes, public: bytes) -> bytes:
    out = ctypes.create_string_buffer(32)
    assert sodium.crypto_scalarmult(out, private, public) == 0
    return out.raw


def derive(chain: bytes, data: bytes) -> tuple[bytes, bytes]:
    secret = hmac.digest(chain, data, "blake2s")
    first = hmac.digest(secret, b"\1", "blake2s")
    return first, hmac.digest(secret, first + b"\2", "blake2s")


def encrypt(key: bytes, text: bytes, extra: bytes) -> bytes:
    out, size = ctypes.create_string_buffer(len(text) + 16), ctypes.c_ulonglong
    sodium.crypto_aead_chacha20poly1305_ietf_encrypt(
        out, None, text, size(len(text)), extra, size(len(extra)), None, bytes(12), key)
    return out.raw


def initiation(own: bytes, peer: bytes, unix_s: int) -> bytes:
    chain, ephemeral = digest(b"Noise_IKpsk2_25519_ChaChaPoly_BLAKE2s"), os.urandom(32)
    public = x25519(ephemeral, BASE)
    heard = digest(digest(digest(chain + b"WireGuard v1 zx2c4 Jason@zx2c4.com") + peer) + public)
    chain, key = derive(derive(chain, public)[0], x25519(ephemeral, peer))
    static = encrypt(key, x25519(own, BASE), heard)
    tai64n = struct.pack(">QI", 2**62 + 10 + unix_s, 0)
    stamp = encrypt(derive(chain, x25519(own, peer))[1], tai64n, digest(heard + static))
    message = struct.pack("<II", 1, 1) + public + static + stamp
    return message + hashlib.blake2s(message, digest_size=16, key=digest(b"mac1----" + peer)).digest() + bytes(16)


address, port = sys.argv[3].rsplit(":", 1)
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
    udp.settimeout(30)
    keys = base64.b64decode(input()), base64.b64decode(sys.argv[2])
    udp.sendto(initiation(*keys, int(time.time()) + int(sys.argv[1])), (address, int(port)))
    while udp.recv(2048)[0] != 2:
        pass
