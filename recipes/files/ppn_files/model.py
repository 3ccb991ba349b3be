# SPDX-License-Identifier: ISC
"""Folders, logins and permissions as plain data. This module performs no I/O.

Permissions refer to a person or a team by id, so a reused name inherits nothing. A folder keeps its first directory
permanently, and no other folder gets it. Its versions therefore follow a rename, and a reused folder name shows none of
them.
"""

import dataclasses
import importlib
import itertools
import re
import unicodedata
from collections.abc import Iterable

from .common import Refused

OWNER = "-"  # the id of the owner's login
RIGHTS = ("none", "read", "write")  # each includes those before it
HOMES = "homes"
FULL, LOCKED = "full", "locked"  # quota.py explains them
MAX_FOLDERS = 500
MAX_NAME_LENGTH = 80  # Windows' limit for a share
MAX_NAME_BYTES = 200  # leaves space for a number in the directory's name
MAX_USER_LENGTH = 16
SAMBA_GROUP = "none"  # In a list of users, Samba takes this name for its own group.
# Windows refuses these in a share's name, and Samba would expand the %.
FORBIDDEN = '%"/\\[]:|<>+=;,*?'
RESERVED = ("global", "globals", HOMES, "printers", "pipe", "mailslot")


@dataclasses.dataclass
class Login:
    """A user of Samba."""

    user: str
    password: str  # the last one that was given out; the user may have changed it since
    pending: bool = True  # Samba has yet to get that password
    suspended: bool = False  # The login keeps its password and permissions, but cannot connect.
    scans_to: str = ""  # For a scanner, the directory of the only folder that it can open.


@dataclasses.dataclass
class Folder:
    """A share, or one that was removed and still has its files."""

    name: str
    directory: str  # relative to the data subvolume
    everyone: str = "none"
    rights: dict[str, str] = dataclasses.field(default_factory=dict)
    person: str = ""  # whose own folder it is
    removed: int = 0  # Unix time
    quota: int = 0  # in bytes, or 0 for none
    restriction: str = ""  # FULL or LOCKED while the folder is over its quota

    def right_of(self, person: str, teams: Iterable[str] = ()) -> str:
        """Return what this person, who is in these teams, or OWNER, may do here."""
        if self.removed:
            return "none"
        if self.person:
            return "write" if person == self.person else "none"
        if person == OWNER:
            return "write"
        return max(self.everyone, *(self.rights.get(each, "none") for each in (person, *teams)), key=RIGHTS.index)


@dataclasses.dataclass
class Config:
    """All that the owner has asked for."""

    logins: dict[str, Login] = dataclasses.field(default_factory=dict)  # by the person's id
    folders: list[Folder] = dataclasses.field(default_factory=list)
    deleted: list[str] = dataclasses.field(default_factory=list)  # directories that versions and backups may still have
    password_setting: str = ""  # PASSWORD, as the last setup saw it
    full_control: bool = True
    old_scanners: bool = False  # SMB1 and NTLMv1 are accepted
    home_quota: int = 0  # for each personal folder that has no quota of its own
    teams: dict[str, list[str]] = dataclasses.field(default_factory=dict)  # the members of each team that has this app

    def access(self, folder: Folder, login_id: str) -> str:
        """Return the permission that applies to a login. Both Samba and the status use it, so they always agree."""
        login = self.logins[login_id]
        if login.suspended or folder.removed:
            return "none"
        if login.scans_to:
            return "write" if login.scans_to == folder.directory else "none"
        return folder.right_of(login_id, (key for key in folder.rights if login_id in self.teams.get(key, ())))

    def people(self) -> list[str]:
        """Return the ids of the logins that belong to people, which excludes the owner's and those of scanners."""
        return [key for key, login in self.logins.items() if key != OWNER and not login.scans_to]

    def login_named(self, user: str, field: str = "name") -> str:
        """Return the id of the login with this user name."""
        for key, login in self.logins.items():
            if login.user == user.lower():
                return key
        raise Refused("not_found", f'There is no login "{user}". Choose one from the list of logins.', field)

    def quota_of(self, folder: Folder) -> int:
        """Return the quota that applies to a folder, or 0."""
        return folder.quota or (self.home_quota if folder.person else 0)

    def shared(self) -> list[Folder]:
        """Return the folders that are not removed."""
        return [folder for folder in self.folders if not folder.removed]

    def find(self, name: str, removed: bool = False, field: str = "name") -> Folder:
        """Return a shared folder, or a removed one. A name is unique among each of the two."""
        for folder in self.folders:
            if name_key(folder.name) == name_key(name) and bool(folder.removed) == removed:
                return folder
        kind = "removed folder" if removed else "folder"
        raise Refused("not_found", f'There is no {kind} "{name}". Choose one from the list of folders.', field)

    def add(self, name: str, person: str = "") -> Folder:
        """Add a folder, with a directory that was never used before."""
        taken = [folder.directory for folder in self.folders] + self.deleted
        folder = Folder(name, free_name(f"{HOMES}/{name}" if person else name, taken), person=person)
        self.folders.append(folder)
        return folder

    def remove(self, folder: Folder, now: int) -> None:
        """Stop sharing a folder."""
        folder.name = free_name(folder.name, (other.name for other in self.folders if other.removed))
        folder.removed = max(now, 1)


def name_key(name: str) -> str:
    """Return what is equal for names that clash. Samba ignores case, and in smb.conf also blanks."""
    return unicodedata.normalize("NFC", name.upper().casefold()).replace(" ", "")


def free_name(name: str, taken: Iterable[str], pattern: str = "{} ({})") -> str:
    """Return the name, with a number if it is taken."""
    keys = {name_key(other) for other in taken}
    numbered = (pattern.format(name, number) for number in itertools.count(2))
    return next(each for each in itertools.chain([name], numbered) if name_key(each) not in keys)


def user_name(name: str, taken: Iterable[str]) -> str:
    """Derive a user name from a name in any alphabet. A long one is cut between two words if possible."""
    transliterate = importlib.import_module("unidecode").unidecode  # preflight runs before the packages are installed
    composed = unicodedata.normalize("NFKC", name.encode(errors="ignore").decode())
    latin = re.sub("['`\"@]", "", transliterate(composed).lower())
    plain = "-".join(re.findall("[a-z0-9]+", latin)).lstrip("0123456789-")

    complete_words = plain[:MAX_USER_LENGTH + 1].rpartition("-")[0]
    if len(plain) > MAX_USER_LENGTH and len(complete_words) >= MAX_USER_LENGTH // 2:
        plain = complete_words
    return free_name(plain[:MAX_USER_LENGTH] or "person", [SAMBA_GROUP, *taken], "{}{}")


def character_fault(name: str) -> str:
    """Say why smb.conf or a client would not accept this text as it is, or return nothing."""
    if not name.isprintable():
        return "cannot contain line breaks or invisible characters"
    if any(character in FORBIDDEN for character in name):
        return f"cannot contain any of {' '.join(FORBIDDEN)}"
    if not name or name != name.strip(" .") or "  " in name:
        return "cannot begin or end with a space or a dot, or have two spaces in a row"
    return ""


def checked_name(text: str, taken: Iterable[str], field: str) -> str:
    """Return a name for a folder, with umlauts composed as clients send them, or refuse it."""
    name = unicodedata.normalize("NFC", text)
    if fault := character_fault(name):
        raise Refused("invalid", f"A folder name {fault}. Choose another name.", field)
    if len(name) > MAX_NAME_LENGTH or len(name.encode()) > MAX_NAME_BYTES:
        limit = f"{MAX_NAME_LENGTH} characters and {MAX_NAME_BYTES} bytes"
        raise Refused("invalid", f"A folder name can have at most {limit}. Choose a shorter one.", field)
    if name_key(name) in RESERVED or name.endswith("$") or "@GMT-" in name:
        raise Refused("invalid", f'"{name}" has a special meaning for Windows or Samba. Choose another name.', field)
    for other in taken:
        if name_key(other) == name_key(name):
            raise Refused("conflict", f'The folder "{other}" already exists. Choose another name.', field)
    return name
