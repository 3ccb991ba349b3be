# SPDX-License-Identifier: ISC
"""Translates machine names. This file does no I/O.

The model calls the machine in each of the lab's three places n1, n2 or n3, whatever it is called in the pool. A member
that has left such a place is "former" and a number.
"""
import re

from model import NODES

WORD = re.compile(r"(?<![\w-])(n[1-3]|room\d+|former\d+)(?![\w-])")
OUTSIDE_PATHS = re.compile(rf"(?<!/){WORD.pattern}")  # The lab's folders are named after the places.


class Names:
    def __init__(self):
        self.in_pool = {node: node for node in NODES}  # by the name in the model

    def renew(self, node):
        """The place gets a new member. Returns the model's name for the old one."""
        number = len(self.in_pool)
        self.in_pool.update({f"former{number}": self.in_pool[node], node: f"room{number}"})
        return f"former{number}"

    def to_pool(self, text, pattern=OUTSIDE_PATHS):
        return pattern.sub(lambda found: self.in_pool.get(found[0], found[0]), text)

    def to_model(self, text):
        in_model = {name: node for node, name in self.in_pool.items()}
        return OUTSIDE_PATHS.sub(lambda found: in_model.get(found[0], found[0]), text)
