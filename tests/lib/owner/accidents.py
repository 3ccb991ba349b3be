# SPDX-License-Identifier: ISC
"""The table of what may happen during a command."""
from dataclasses import dataclass
from typing import Callable

from model import nothing, power_cut


@dataclass
class Accident:
    """In the texts, {node} is the victim, {other} another node, and {vm} the VM of the command."""
    text: str
    begin: str  # the arguments of tools/lab, or a line that begins with ppn
    end: str = ""
    effect: Callable = lambda node, busy: nothing  # gives the effect on the model


ACCIDENTS = [
    Accident("the daemon of {node} is killed", "kill {node}", "start {node}"),
    Accident("{node} loses power", "off {node}", "start {node}", power_cut),
    Accident("{node} loses its network", "isolate {node}", "heal"),
    Accident("the link from {node} to {other} is cut", "cut {node} {other}", "heal"),
    Accident("somebody cancels the task of {vm}", "ppn tasks cancel {vm} --detach"),
]
