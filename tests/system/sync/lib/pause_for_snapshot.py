# SPDX-License-Identifier: ISC
"""Leaves the QEMU of the current folder as a daemon does that dies in the middle of a snapshot."""
import socket
import sys

qmp = socket.socket(socket.AF_UNIX)
qmp.settimeout(60)
qmp.connect("qmp.sock")
qmp.sendall(b'{"execute":"qmp_capabilities"}{"execute":"blockdev-add","arguments":'
            b'{"driver":"raw","node-name":"snapshots","file":"disk"}}{"execute":"stop"}')
sys.exit(not any('"STOP"' in line for line in qmp.makefile()))
