# SPDX-License-Identifier: ISC
"""Counts each withdrawal of access, so that it can be repeated on an older disk. This module performs no I/O.

A *grant* is a login, a password, a shared folder, a permission, a team membership, or the acceptance of old protocols.
It gets a counter when it is first lowered, and each later change raises that counter. The counter's last digit is the
grant's level. The pool keeps the highest value of each counter, so a higher value there is a change that this disk has
missed.

Invariants:
  1. Counters never raise a grant. Whoever forges them can only lock people out.
  2. A disk that has missed no change is left alone, also if the pool has lost its counters.
  3. A counter holds no name, and nothing that is derived from a password.
"""

import hashlib
from collections.abc import Callable

from .model import OWNER, RIGHTS, Config

Counters = dict[str, int]
Grants = dict[str, int | str]  # a level, or for a password a text that changes with it

STEP = 10
REMOVED, SUSPENDED, ACTIVE = range(3)  # the levels of a login


def name(*grant: str) -> str:
    """Return the name of a grant's counter."""
    return hashlib.sha256("\0".join(grant).encode(errors="surrogateescape")).hexdigest()[:16]


def grants(config: Config, hashes: dict[str, str]) -> Grants:
    """Return the grants, given the NT hash of each user's password. One that is missing has the level 0."""
    found: Grants = {name("old-protocols"): int(config.old_scanners)}
    for key, login in config.logins.items():
        found[name("login", key)] = SUSPENDED if login.suspended else ACTIVE
        found[name("password", key)] = hashlib.sha256(hashes[login.user].encode()).hexdigest()
    found |= {name("member", team, person): 1 for team, members in config.teams.items() for person in members}

    for folder in config.folders:
        if not folder.person:  # A personal folder follows its login.
            found[name("shared", folder.directory)] = int(not folder.removed)
            found[name("everyone", folder.directory)] = RIGHTS.index(folder.everyone)
            for person, right in folder.rights.items():
                found[name("right", folder.directory, person)] = RIGHTS.index(right)
    return found


def count(counters: Counters, before: Grants, after: Grants) -> Counters:
    """Return the counters after a change of the grants."""
    raised = dict(counters)
    for key in before.keys() | after.keys():
        old, new = before.get(key, 0), after.get(key, 0)
        level = new if isinstance(new, int) else 0
        if old != new and (key in counters or isinstance(old, str) or level < old):
            raised[key] = (counters.get(key, 0) // STEP + 1) * STEP + level
    return raised


def was_suspended(counters: Counters, person: str) -> bool:
    """Tell whether a person's login was last suspended. That matters if the disk is older than the login."""
    return counters.get(name("login", person), 0) % STEP == SUSPENDED


def drop_former_members(config: Config, counters: Counters) -> None:
    """End each team membership whose counter says that it has ended."""
    config.teams = {team: [person for person in members if counters.get(name("member", team, person), 1) % STEP]
                    for team, members in config.teams.items()}


def repeat(config: Config, missed: Counters, new_password: Callable[[], str], now: int) -> list[str]:
    """Lower each grant to the level of its missed counter. Return the users who got a new password."""
    def lowered(level: int, *grant: str) -> int:
        return min(level, missed.get(name(*grant), level) % STEP)

    config.old_scanners = bool(lowered(config.old_scanners, "old-protocols"))
    drop_former_members(config, missed)
    for folder in config.folders:
        if not folder.person:
            folder.everyone = RIGHTS[lowered(RIGHTS.index(folder.everyone), "everyone", folder.directory)]
            folder.rights = {person: RIGHTS[level] for person, right in folder.rights.items()
                             if (level := lowered(RIGHTS.index(right), "right", folder.directory, person))}
            if not folder.removed and not lowered(1, "shared", folder.directory):
                config.remove(folder, now)

    users = []
    for key, login in list(config.logins.items()):
        level = lowered(ACTIVE, "login", key)
        if level == REMOVED and key != OWNER:
            del config.logins[key]
            continue

        login.suspended |= level == SUSPENDED
        if name("password", key) in missed:
            login.password, login.pending = new_password(), True
            users.append(login.user)
    return users
