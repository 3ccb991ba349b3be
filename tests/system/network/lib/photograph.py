# SPDX-License-Identifier: ISC
"""photograph.py dark|light: turns the block characters on standard input into the picture (PGM) that a terminal with
such a background shows. Other text is left out."""

import re
import sys

SCALE = 4
HALVES = {"█": (True, True), "▀": (True, False), "▄": (False, True)}
PALETTE = {"16": 0, "231": 255}
usual = {"38": 255, "48": 0} if sys.argv[1] == "dark" else {"38": 0, "48": 255}

colours, rows = dict(usual), []
for line in sys.stdin.buffer.read().decode().splitlines():
    cells = []
    for codes, character in re.findall(r"\x1b\[([0-9;]*)m|(.)", line):
        if character:
            cells.append([colours["38" if inked else "48"] for inked in HALVES.get(character, (False, False))])
        elif codes in ("", "0"):
            colours = dict(usual)
        else:
            colours.update({layer: PALETTE[index] for layer, index in re.findall(r"([34]8);5;(\d+)", codes)})
    rows += [[cell[half] for cell in cells] for half in (0, 1)]

width = max(map(len, rows)) + 1
sys.stdout.buffer.write(f"P5 {width * SCALE} {len(rows) * SCALE} 255\n".encode())
for row in rows:
    row += [usual["48"]] * (width - len(row))
    sys.stdout.buffer.write(bytes(shade for shade in row for _ in range(SCALE)) * SCALE)
