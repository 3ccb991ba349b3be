# SPDX-License-Identifier: ISC
"""Stores the folders and logins, and makes Samba follow them.

A change is one atomic write. All that follows from it can be repeated, so after a power cut or on a full disk the next
report finishes it. The state "served" has the shares as Samba enforces them, also on open connections.
"""

import contextlib
import dataclasses
import os
from collections.abc import Iterator
from pathlib import Path

from . import common, samba, withdrawals
from .common import DATA, Json, Refused
from .model import HOMES, OWNER, Config, Folder, Login, character_fault, name_key

# Format 2 adds these keys. They are stored only when set, so 0.4.0 can read the state until one of them is in use.
# From then on it refuses, because it would give a scanner or a suspended login access to everyone's folders.
FORMAT_2_KEYS = {"suspended", "scans_to", "quota", "restriction", "old_scanners", "home_quota"}
LOGINS = Path(os.environ.get("PPN_LOGINS", "/var/lib/ppn-app/logins"))
COUNTERS = Path(os.environ.get("PPN_COUNTERS", "/var/lib/ppn-app/counters"))
# Holds the time of Samba's password file when everything was last applied. Any change or boot removes it.
APPLIED = common.LOCKS / "applied"


def first_config() -> Config:
    """Begin with Shared, and with the logins of the earlier recipe, which kept them only in the runner's list."""
    config = Config(folders=[Folder(common.SHARED.name, common.SHARED.name, everyone="write")])
    for line in LOGINS.read_text().split("\n") if LOGINS.exists() else []:
        if line.count("\t") >= 2:
            person, user, password = line.split("\t", 2)
            config.logins[person] = Login(user, password.lstrip("\t"), pending=False)
    if OWNER in config.logins:
        config.password_setting = config.logins[OWNER].password
    return config


def add_unknown_directories(config: Config) -> None:
    """List a deleted folder that was restored from a backup as removed, so that no new folder gets its files."""
    known = {folder.directory for folder in config.folders} | {HOMES}
    for path in sorted([*DATA.glob("*"), *DATA.glob(f"{HOMES}/*")]):
        directory = str(path.relative_to(DATA))
        if directory not in known and path.is_dir() and not path.is_symlink() and not character_fault(path.name):
            config.folders.append(Folder(path.name, directory))
            config.remove(config.folders[-1], int(path.stat().st_ctime))


def read() -> Config:
    """Return the folders and logins."""
    state = common.load("folders")
    if state.pop("format", 1) not in (1, 2):
        raise Refused("conflict", "These folders were set up by a newer PPN. Run ppn up files with that version.")
    if state:
        state["logins"] = {person: Login(**login) for person, login in state["logins"].items()}
        state["folders"] = [Folder(**folder) for folder in state["folders"]]
    config = Config(**state) if state else first_config()
    config.teams = common.load("teams").get("members", {})
    add_unknown_directories(config)
    return config


def write(config: Config) -> None:
    """Store the folders and logins, if they have changed."""
    state: Json = {"format": 1, **dataclasses.asdict(config)}
    # Teams have a file of their own. 0.6.0 then still applies all other changes, and gives teams no access.
    if state.pop("teams") != common.load("teams").get("members", {}):
        common.save("teams", {"members": config.teams})

    for item in [state, *state["logins"].values(), *state["folders"]]:
        for key in FORMAT_2_KEYS & item.keys():
            if item[key]:
                state["format"] = 2
            else:
                del item[key]

    if state != common.load("folders"):
        common.save("folders", state)


def share_of(config: Config, folder: Folder) -> Json:
    """Return all that Samba must know of a folder."""
    rights = {login.user: config.access(folder, person) for person, login in config.logins.items()}
    permission = samba.RESTRICTED.get(folder.restriction, "FULL" if config.full_control else "CHANGE")
    return {"directory": folder.directory, "everyone": folder.everyone,
            "users": {user: right for user, right in rights.items() if right != "none"},
            "barred": [user for user, right in rights.items() if right == "none" != folder.everyone],
            "permission": permission, "has_quota": config.quota_of(folder) > 0, "old_protocols": config.old_scanners,
            **common.load("sync")}


def access(shares: Json, name: str, user: str) -> tuple[str, str, str] | None:
    """Return what a connection to a share gets. Samba decides that once, when it is opened."""
    for other, share in shares.items():
        if name_key(other) == name_key(name):
            right = "none" if user in share.get("barred", []) else share["users"].get(user, share["everyone"])
            return share["directory"], share["permission"], right
    return None


def make_directory(path: Path) -> None:
    """Make a directory on the volume, or finish one that was begun."""
    if not path.exists() or path.stat().st_uid != common.account_ids()[0]:
        path.mkdir(exist_ok=True)
        common.adopt(path)
        common.sync_directory(path.parent)


def apply_shares(config: Config, rewrite: bool) -> None:
    """Serve the folders, and end each connection whose permissions have changed."""
    served = common.load("served")
    shares = {folder.name: share_of(config, folder) for folder in config.shared()}
    if shares == served and not rewrite:
        return
    # If this is interrupted, the permissions of a changed share's connections are unknown, so the next run ends them
    # all.
    unknown = {name: {**share, "permission": ""} for name, share in (served | shares).items()
               if served.get(name) != shares.get(name)}
    common.save("served", served | unknown)
    for name, share in shares.items():
        if served.get(name, {}).get("permission") != share["permission"]:
            samba.set_share_permission(name, share["permission"])
    samba.write_conf(shares, config.old_scanners)
    samba.disconnect(lambda user, names: any(access(served, n, user) != access(shares, n, user) for n in names))
    common.save("served", shares)


def apply_logins(config: Config) -> dict[str, str]:
    """Give Samba the new passwords, and list the logins for the runner. A password that its user changed is kept.

    Return the NT hash of each user's password.
    """
    hashes = samba.password_hashes()
    rows = ""
    for person, login in config.logins.items():
        is_changed = False
        if login.pending or login.user not in hashes:
            samba.set_password(login.user, login.password)
            if login.user in hashes:
                samba.disconnect(lambda user, _: user == login.user)
            hashes[login.user] = samba.nt_hash(login.password)
            login.pending = False
            write(config)
        else:
            is_changed = hashes[login.user] != samba.nt_hash(login.password)
        # An empty column marks a changed password. The earlier recipe skips it, and so never sets an empty one.
        columns = [OWNER if login.scans_to else person, login.user, *([""] if is_changed else []), login.password]
        rows += "\t".join(columns) + "\n"
    if not LOGINS.exists() or LOGINS.read_text() != rows:
        common.write_file(LOGINS, rows)
    return hashes


def apply_suspensions(config: Config) -> None:
    """Disable the accounts of suspended logins, which also locks them out of the shares in local.conf."""
    suspended = {login.user for login in config.logins.values() if login.suspended}
    # Only accounts that were disabled here are enabled again, never one that an administrator has disabled.
    disabled = set(common.load("disabled").get("users", []))
    if not suspended and not disabled:
        return

    common.save("disabled", {"users": sorted(disabled | suspended)})
    for login in config.logins.values():
        if login.user in disabled | suspended:
            samba.set_disabled(login.user, login.suspended)
    samba.disconnect(lambda user, _: user in suspended)
    common.save("disabled", {"users": sorted(suspended)})


def counters() -> withdrawals.Counters:
    """Return the counters of the changes that this disk has."""
    return dict(common.load("withdrawals").get("counters", {}))


def count_withdrawals(grants: withdrawals.Grants, pool: withdrawals.Counters) -> None:
    """Raise the counters for what has changed since the last call, and to the pool's. List them for the runner."""
    before = common.load("withdrawals")
    raised = withdrawals.count(before.get("counters", {}), before.get("grants", {}), grants)
    raised |= {key: value for key, value in pool.items() if value > raised.get(key, 0)}
    if (after := {"grants": grants, "counters": raised}) != before:
        common.save("withdrawals", after)

    rows = "".join(f"{key} {value}\n" for key, value in sorted(raised.items()))
    if rows != (COUNTERS.read_text() if COUNTERS.exists() else ""):
        common.write_file(COUNTERS, rows)


def passwords_time() -> str:
    """Return a text that changes when somebody changes their password."""
    return str(samba.PASSWORDS.stat().st_mtime_ns) if samba.PASSWORDS.exists() else ""


def exemptions(config: Config) -> list[tuple[str, Folder]]:
    """Return the login's id and the folder of each exemption from the alarm, unless one of the two was removed."""
    folders = {folder.directory: folder for folder in config.shared()}
    return [(key, folders[directory]) for key, directory in common.load("exemptions").get("exemptions", [])
            if key in config.logins and directory in folders]


def forget_ended_exemptions(config: Config) -> None:
    """Drop the exemptions of removed logins and folders, because either can return with the same id or directory."""
    with contextlib.suppress(OSError, ValueError):  # A permission must be revocable on a full or damaged disk.
        kept = [[key, folder.directory] for key, folder in exemptions(config)]
        if kept != common.load("exemptions").get("exemptions", []):
            common.save("exemptions", {"exemptions": kept})


@contextlib.contextmanager
def change(rewrite: bool = False, wait: float = 30, pool: withdrawals.Counters | None = None) -> Iterator[Config]:
    """Let the caller change the folders and logins. If it raises an error, nothing has changed.

    A caller that repeats missed withdrawals passes the pool's counters, which are adopted once Samba enforces them.
    """
    with common.lock("folders", wait):
        config = read()
        forget_ended_exemptions(config)
        yield config
        if OWNER not in config.logins or not (rewrite or common.load("folders")):
            raise Refused("busy", "The shared folders are still being set up. Try again when setup has finished.")
        APPLIED.unlink(missing_ok=True)
        write(config)
        seen = passwords_time()
        for user in samba.own_users() - {login.user for login in config.logins.values()}:
            samba.remove_user(user)
        # The shares come first, so that a reused user name never gets the permissions of its previous user.
        apply_shares(config, rewrite)
        hashes = apply_logins(config)
        apply_suspensions(config)
        count_withdrawals(withdrawals.grants(config, hashes), pool or {})
        # This comes last, so that a permission can be revoked while the volume is full or damaged.
        if common.is_mounted():
            for directory in [HOMES, *(folder.directory for folder in config.shared())]:
                make_directory(DATA / directory)
        APPLIED.write_text(seen)


def set_sync(wanted: bool) -> None:
    """Set whether Samba flushes each write before it answers. During another change, the next report does it."""
    if wanted != bool(common.load("sync")):
        with contextlib.suppress(Refused), change(wait=0):
            common.save("sync", {"sync": True} if wanted else {})


def catch_up() -> None:
    """Finish an interrupted change, and notice changed passwords. Without either it starts no program."""
    with contextlib.suppress(FileNotFoundError):
        if APPLIED.read_text() == passwords_time():
            return
    with contextlib.suppress(Refused), change(wait=0):
        pass
