# SPDX-License-Identifier: ISC
"""drawn.py PPN: fails unless each command of ppn has either an action, or a reason in not_drawn.txt."""
import subprocess
import sys
from pathlib import Path

from machines import ROOT
from plan import ACTIONS

commands = set(subprocess.check_output([ROOT / "tools/test.d/list-commands", sys.argv[1]], text=True).splitlines())
drawn = {command for action in ACTIONS.values() for command in action.commands}
lines = Path(__file__).with_name("not_drawn.txt").read_text().splitlines()
listed = {command for line in lines if not line.startswith("#") and line
          for command in line.rpartition(": ")[2].split(", ")}

partly_drawn = {command.split()[0] for command in drawn}
excused = listed | {command for command in commands if command.split()[0] in listed - partly_drawn}
faults = [f"{what}: {', '.join(sorted(found))}" for what, found in (
    ("these commands need an action in the random tester, or a reason in not_drawn.txt", commands - drawn - excused),
    ("these commands are drawn, but not_drawn.txt lists them", drawn & listed),
    ("ppn has no such commands", (drawn | listed) - commands)) if found]

for fault in faults:
    print(f"FAILED: {fault}")
print(f"Of the {len(commands)} commands of ppn, {len(drawn)} are drawn.")
sys.exit(bool(faults))
