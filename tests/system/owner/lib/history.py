# SPDX-License-Identifier: ISC
"""The history of all guests' writes. This file does no I/O, and its callers pass the time.

Each write has a stamp that no other write has, and a guest flushes it before the next. The highest stamp on a VM's
disks therefore names their whole state, and any other mixture of stamps is damage.
"""
from dataclasses import dataclass, field

DISKS, SLOTS = 3, 4  # a slot is a sector that gets stamps; each disk has so many
EMPTY = frozenset({0})
FOREVER = float("inf")


@dataclass
class Write:
    slots: tuple  # the stamps in all slots after it
    vm_id: str = ""
    sent: float = 0
    acknowledged: float = 0


@dataclass
class Reading:
    """What a guest found when it read all slots."""
    time: float
    state: int
    expected: frozenset  # the states that were possible if nobody had replaced the disk

    @property
    def is_jump(self):
        return self.state not in self.expected


@dataclass
class Disk:
    possible: dict = field(default_factory=dict)  # state: since when. Several, if a write is not acknowledged
    past: list = field(default_factory=list)  # (state, since, until)
    readings: list = field(default_factory=list)  # those that the model has not explained yet
    replicated: float = 0  # PPN has said that the replica has all writes from before this time

    def allow_only(self, states, since, until):
        """The new states may have begun at `since`, and the old ones may have lasted to `until`."""
        self.past += [(state, began, until) for state, began in self.possible.items() if state not in states]
        self.possible = {state: self.possible.get(state, since) for state in states}

    def between(self, since, until=FOREVER):
        spans = self.past + [(state, began, FOREVER) for state, began in self.possible.items()]
        return frozenset(state for state, began, ended in spans if began < until and ended >= since)

    def first_jump(self):
        return next((reading for reading in self.readings if reading.is_jump), None)

    def last(self):
        """The states that the disk may have had before it was replaced, or has now."""
        jump = self.first_jump()
        return jump.expected if jump else frozenset(self.possible)

    def without_loss(self):
        """The states in which a new guest may have found the disk if no write was lost. It may have written since."""
        return self.last() if self.first_jump() else self.last().union(*(one.expected for one in self.readings))

    def since(self, time):
        """The states from this time until the disk was replaced."""
        jump = self.first_jump()
        return self.between(time, jump.time if jump else FOREVER) | self.last()


class History:
    def __init__(self):
        self.writes = [Write((0,) * (DISKS * SLOTS))]  # the index is the stamp
        self.disks = {}  # the ID of a VM: Disk

    def disk(self, vm_id):
        return self.disks.setdefault(vm_id, Disk())

    def send(self, vm_id, state, slot, now):
        """Returns the stamp for a write to a disk that is in this state."""
        stamp, slots = len(self.writes), self.writes[state].slots
        self.writes.append(Write(slots[:slot] + (stamp,) + slots[slot + 1:], vm_id, now))
        self.disk(vm_id).possible[stamp] = now
        return stamp

    def acknowledge(self, stamp, now):
        write = self.writes[stamp]
        write.acknowledged = now
        self.disk(write.vm_id).allow_only({stamp}, now, now)

    def read(self, vm_id, slots, now):
        """Returns the state with these slots, or None if there never was one."""
        state = max(slots)
        if state >= len(self.writes) or self.writes[state].slots != slots:
            return None

        disk = self.disk(vm_id)
        disk.readings.append(Reading(now, state, frozenset(disk.possible)))
        # What was read may be in a cache only, so an expected state does not rule out the others.
        if state not in disk.possible:
            disk.allow_only({state}, now, now)
        return state

    def describe(self, states, start):
        def one(state):
            write = self.writes[state]
            fate = f"acknowledged at {write.acknowledged - start:.2f}s" if write.acknowledged else "not acknowledged"
            return f"write {state} (sent at {write.sent - start:.2f}s, {fate})" if state else "an empty disk"

        if len(states) > 2:
            return f"one of {len(states)} states from {one(min(states))} to {one(max(states))}"
        return " or ".join(map(one, sorted(states))) or "nothing"
