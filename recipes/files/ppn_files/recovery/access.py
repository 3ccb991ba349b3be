# SPDX-License-Identifier: ISC
"""Withdraws access again after a restore, a revert or a failover to an older state. withdrawals.py has the rules."""

import sys
import time

from .. import common, people, store, volume, withdrawals
from ..common import Command, Json

NAMED_MAX = 3
REMINDER_S = 3 * 24 * 3600


def take_counters(_: list[str]) -> None:
    """Read the pool's counters, as lines of a name and a value."""
    pool = {key: int(value) for key, value in (line.split() for line in sys.stdin if line.strip())}
    now = int(time.time())
    with store.change(pool=pool) as config:
        own = store.counters()
        missed = {key: value for key, value in pool.items() if value > own.get(key, 0)}
        if users := withdrawals.repeat(config, missed, people.new_password, now):
            common.save("replaced-passwords", {"users": sorted(users), "time": now})
        people.match_homes(config)


def problems() -> list[Json]:
    """Say for some days why a password that somebody knows no longer works."""
    replaced = common.load("replaced-passwords")
    if not replaced or abs(time.time() - replaced["time"]) > REMINDER_S:
        return []

    named = ", ".join(replaced["users"][:NAMED_MAX]) + (" and others" if len(replaced["users"]) > NAMED_MAX else "")
    return [volume.problem("passwords-replaced", "warning", "The app went back to before a password change. "
                           f"Its logins show a new password for {named}.")]


COMMANDS: dict[str, Command] = {"counters": take_counters}
