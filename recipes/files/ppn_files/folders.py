# SPDX-License-Identifier: ISC
"""Adds, changes, removes and lists the folders."""

import os
import subprocess
import time
from pathlib import Path

from . import common, people, recycle, samba, store
from .common import DATA, Action, Json, Refused, Request, Status, fact, field
from .model import MAX_FOLDERS, OWNER, RIGHTS, Config, Folder, checked_name

NETBIOS_NAME_LENGTH = 15


def setup() -> None:
    """Serve the folders of the volume."""
    common.need_volume()
    full_control = os.environ.get("FULL_CONTROL", "yes")
    if full_control not in ("yes", "no"):
        raise Refused("invalid", "FULL_CONTROL must be yes or no. Set it to one of these values.")
    samba.LOCAL_CONF.touch()
    with store.change(rewrite=True) as config:
        config.full_control = full_control == "yes"
        people.set_up_owner(config)
        people.match_homes(config)
    people.set_up_check()


def directories() -> dict[str, Path]:
    """Return the directory of each share, by the share's name."""
    return {folder.name: DATA / folder.directory for folder in store.read().shared()}


def directory_of(name: str, field: str = "folder") -> Path:
    """Return the directory of the share that was named in this field."""
    return DATA / store.read().find(name, field=field).directory


def create(name: str) -> Path:
    """Add a folder that only the owner can open, and return its directory."""
    add(Request({"name": name}))
    return directory_of(name)


def other_names(config: Config, folder: Folder | None = None) -> list[str]:
    """Return the names that this folder, or a new one, cannot have."""
    return [other.name for other in config.shared() if other is not folder] + samba.local_shares()


def set_rights(config: Config, folder: Folder, request: Request) -> None:
    """Take the rights that the request names. The others stay."""
    folder.everyone = request.text("everyone", folder.everyone)
    if folder.everyone not in RIGHTS:
        raise Refused("invalid", "The permission for everyone must be none, read or write.", "everyone")
    rights = request.fields.get("rights") or {}
    if not isinstance(rights, dict) or any(right not in RIGHTS for right in rights.values()):
        raise Refused("invalid", "Each person's permission must be none, read or write.", "rights")
    for person, right in rights.items():
        if right == "none":
            folder.rights.pop(person, None)
        elif person in config.logins and person != OWNER:
            folder.rights[person] = right
        else:
            raise Refused("not_found", "One of these people has no login here. Give them access to this app first.",
                          "rights")


def answer(folder: Folder, verb: str) -> Json:
    """Confirm a change, and remind of the right that no person's own right can lower."""
    note = {"none": "", "read": " Everyone can read it.", "write": " Everyone can read and write in it."}
    return {"message": f'The folder "{folder.name}" was {verb}.{note[folder.everyone]}', "name": folder.name}


def find_ordinary(config: Config, request: Request) -> Folder:
    """Return the shared folder that the request names, unless it is a person's own."""
    folder = config.find(request.text("name"))
    if folder.person:
        raise Refused("conflict", f'"{folder.name}" is a personal folder for as long as its owner has a login. '
                      "To share files, add another folder.", "name")
    return folder


def add(request: Request) -> Json:
    """Add a folder."""
    common.need_volume()
    with store.change() as config:
        if sum(not folder.person for folder in config.folders) >= MAX_FOLDERS:
            raise Refused("conflict", f"You have reached the limit of {MAX_FOLDERS} folders, including removed ones. "
                          "Create a subfolder in an existing folder instead.")
        folder = config.add(checked_name(request.text("name"), other_names(config), "name"))
        set_rights(config, folder, request)
    return answer(folder, "added")


def change(request: Request) -> Json:
    """Change a folder's name or rights."""
    with store.change() as config:
        folder = find_ordinary(config, request)
        if (name := request.text("new_name", folder.name)) != folder.name:
            folder.name = checked_name(name, other_names(config, folder), "new_name")
        set_rights(config, folder, request)
    return answer(folder, "changed")


def remove(request: Request) -> Json:
    """Stop sharing a folder. Its files stay where they are."""
    with store.change() as config:
        folder = find_ordinary(config, request)
        config.remove(folder, int(time.time()))
    return {"message": f'The folder is no longer shared. Its files stay in the removed folder "{folder.name}", '
            "which you can restore.", "name": folder.name}


def restore(request: Request) -> Json:
    """Share a removed folder again. That of a person who has left becomes an ordinary one."""
    with store.change() as config:
        folder = config.find(request.text("name"), removed=True)
        folder.name = checked_name(request.text("new_name", folder.name), other_names(config), "new_name")
        folder.removed, folder.person = 0, ""
        set_rights(config, folder, request)
    return answer(folder, "shared again")


def delete(request: Request) -> Json:
    """Delete the files of a removed folder."""
    common.need_volume()
    with store.change() as config:
        folder = config.find(request.text("name"), removed=True)
        config.folders.remove(folder)
        config.deleted.append(folder.directory)
        store.write(config)  # If the power fails now, the directory is listed as removed again.
        recycle.discard([DATA / folder.directory])
    return {"message": f'The folder "{folder.name}" was deleted. {recycle.ROOM_NOTE}'}


def entry(config: Config, folder: Folder) -> Json:
    """Describe a folder. The rights of people who have left are kept for their return, but not shown."""
    rights = {person: right for person, right in folder.rights.items() if person in config.logins}
    if folder.removed:
        return {"kind": "removed", "name": folder.name, "actions": ["folder-restore", "folder-delete"],
                "facts": [fact("removed", "Removed", "time", folder.removed)]}
    if folder.person:
        return {"kind": "home", "name": folder.name, "person": folder.person, "everyone": "none",
                "rights": {folder.person: "write"}, "actions": []}
    return {"kind": "folder", "name": folder.name, "everyone": folder.everyone, "rights": rights,
            "actions": ["folder-change", "folder-remove"]}


def forms() -> list[Json]:
    """Describe the actions."""
    labels = ("No access", "Read", "Read and write")
    choices = [{"value": right, "label": label} for right, label in zip(RIGHTS, labels)]
    everyone = field("everyone", "Everyone", "choice", choices=choices,
                     help="The minimum access for everyone, including people you add later.")
    rights = field("rights", "People", "rights", help='The login "owner" can always read and write.')
    new_name = field("new_name", "Name")
    return [
        {"name": "folder-add", "label": "Add a folder", "kind": "folder",
         "fields": [field("name", "Name", required=True), {**everyone, "default": "none"}, rights]},
        {"name": "folder-change", "label": "Change", "kind": "folder", "entry": True,
         "help": "People whose access changes are disconnected for a moment, so they should save their files first.",
         "fields": [new_name, everyone, rights]},
        {"name": "folder-remove", "label": "Remove", "kind": "folder", "entry": True, "danger": True, "fields": [],
         "help": "The folder will no longer be shared. Its files are kept, and you can restore it later."},
        {"name": "folder-restore", "label": "Restore", "kind": "folder", "entry": True, "fields": [new_name],
         "help": 'Permissions are restored too. If the folder belonged to someone who has left, '
                 'only "owner" can open it at first.'},
        {"name": "folder-delete", "label": "Delete permanently", "kind": "folder", "entry": True, "danger": True,
         "help": "All files in the folder will be deleted. You can only recover them from a backup.", "fields": []},
    ]


def status() -> Status:
    """List the folders, and the names under which the office finds them."""
    config = store.read()
    host = os.uname().nodename.partition(".")[0]
    return {"entries": [entry(config, folder) for folder in config.folders], "actions": forms(),
            "facts": [fact("windows-name", "Name for Windows", "text", host.upper()[:NETBIOS_NAME_LENGTH]),
                      fact("mdns-name", "Name for Macs and phones", "text", f"{host}.local"),
                      fact("flushes-writes", "Saves files immediately", "text",
                           "yes" if common.load("sync") else "no")]}


def problems() -> list[Json]:
    """Finish a change that was cut, and tell if that fails."""
    try:
        store.catch_up()
    except (OSError, subprocess.SubprocessError):
        return [{"code": "rights-not-applied", "severity": "error",
                 "message": "The last change to folders or logins is not applied yet. If the disk is full, grow it."}]
    return []


ACTIONS: dict[str, Action] = {"folder-add": add, "folder-change": change, "folder-remove": remove,
                              "folder-restore": restore, "folder-delete": delete}
