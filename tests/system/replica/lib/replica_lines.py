# SPDX-License-Identifier: ISC
"""replica_lines.py DISK TIMES MS: fails unless the disk of a counter guest (counter.py) is a past state of it, and has
each line that was acknowledged before that time."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile

FIRST, STRIDE, LINES_MAX = 128 << 20, 128 << 10, 7000


def written(disk):
    image = json.dumps({"driver": "qcow2", "backing": None, "file": {"driver": "file", "filename": disk}})
    with tempfile.NamedTemporaryFile() as raw:
        subprocess.run(["qemu-img", "convert", "-U", "-O", "raw", f"json:{image}", raw.name], check=True)
        slots = (os.pread(raw.fileno(), 64, FIRST + n * STRIDE) for n in range(1, LINES_MAX + 1))
        return [slot.split(b"\n")[0] for slot in slots if slot.startswith(b"COUNT")]


def check(disk, times, shown_ms):
    lines = written(disk)
    if [int(line.split()[1]) for line in lines] != list(range(1, len(lines) + 1)):
        return "it has a write, and lacks an earlier one"
    acknowledged = [line.split(b" ", 1) for line in pathlib.Path(times).read_bytes().splitlines()]
    due = [line for ms, line in acknowledged if int(ms) <= shown_ms]
    if not due:
        return "the guest has acknowledged nothing before that time"
    lost = set(due) - set(lines)
    return f"it lacks {len(lost)} of {len(due)} writes from before its time" if lost else None


sys.exit(check(sys.argv[1], sys.argv[2], int(sys.argv[3])))
