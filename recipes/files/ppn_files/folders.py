# SPDX-License-Identifier: ISC
"""Adds, changes, removes and lists the folders."""

import os
import subprocess
import time
from pathlib import Path

from . import common, people, quota, recycle, samba, sizes, store, withdrawals
from .common import DATA, Action, Json, Refused, Request, Status, fact, field
from .model import MAX_FOLDERS, RIGHTS, Config, Folder, checked_name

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
        # A recipe that ignores teams may have run since they were stored. It has counted each membership as ended.
        withdrawals.drop_former_members(config, store.counters())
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
    """Apply the permissions in the request, and keep the others."""
    folder.everyone = request.text("everyone", folder.everyone)
    if folder.everyone not in RIGHTS:
        raise Refused("invalid", "The permission for everyone must be none, read or write.", "everyone")
    rights = request.fields.get("rights") or {}
    if not isinstance(rights, dict) or any(right not in RIGHTS for right in rights.values()):
        raise Refused("invalid", "Each person's permission must be none, read or write.", "rights")
    for person, right in rights.items():
        if right == "none":
            folder.rights.pop(person, None)
        elif person in config.people() or person in config.teams:
            folder.rights[person] = right
        else:
            raise Refused("not_found", "One of these people or teams does not have this app. Give them access to it "
                          "first.", "rights")


def apply_quota(config: Config, folder: Folder) -> None:
    """Evaluate a folder again after its quota was set, so that a larger quota takes effect at once."""
    folder.restriction = quota.restriction("", config.quota_of(folder), sizes.known().get(folder.directory, 0))


def set_quota(config: Config, folder: Folder, request: Request) -> None:
    """Set the quota, if the request has one."""
    if request.fields.get("quota") is not None:
        folder.quota = quota.parse(request.text("quota", ""))
        apply_quota(config, folder)


def answer(config: Config, folder: Folder, verb: str, request: Request) -> Json:
    """Confirm a change, and point out that a person's permission cannot be lower than everyone's or their teams'."""
    notes = {"none": "", "read": " Everyone can read it.", "write": " Everyone can read and write in it."}
    note = notes[folder.everyone]
    asked = request.fields.get("rights") or {}
    if any(RIGHTS.index(right) < RIGHTS.index(folder.everyone) for right in asked.values()):
        note += " That includes the people you gave less access. To restrict them, lower the permission for everyone."
    if kept := [config.logins[person].user for person, right in asked.items() if person in config.people()
                and RIGHTS.index(config.access(folder, person)) > max(map(RIGHTS.index, (right, folder.everyone)))]:
        note += f" A team still gives more access to {', '.join(kept)}. To end that, take them out of the team."
    if folder.restriction:
        note += " It has reached its size limit, so files cannot be saved in it."
    return {"message": f'The folder "{folder.name}" was {verb}.{note}', "name": folder.name}


def find_ordinary(config: Config, request: Request) -> Folder:
    """Return the shared folder that the request names, unless it is a person's own."""
    folder = config.find(request.text("name"))
    if folder.person:
        raise Refused("conflict", f'"{folder.name}" is a personal folder for as long as its owner has a login. '
                      "To share files, add another folder.", "name")
    return folder


def add_to(config: Config, name: str) -> Folder:
    """Check a new folder's name, and add the folder to a change that is in progress."""
    if sum(not folder.person for folder in config.folders) >= MAX_FOLDERS:
        raise Refused("conflict", f"You have reached the limit of {MAX_FOLDERS} folders, including removed ones. "
                      "Create a subfolder in an existing folder instead.")
    return config.add(checked_name(name, other_names(config), "name"))


def add(request: Request) -> Json:
    """Add a folder."""
    common.need_volume()
    with store.change() as config:
        folder = add_to(config, request.text("name"))
        set_rights(config, folder, request)
        set_quota(config, folder, request)
    return answer(config, folder, "added", request)


def change(request: Request) -> Json:
    """Change a folder's name, permissions or quota. Of a personal folder, only the quota can be changed."""
    with store.change() as config:
        only_quota = request.fields.keys() == {"name", "quota"}
        folder = config.find(request.text("name")) if only_quota else find_ordinary(config, request)
        if (name := request.text("new_name", folder.name)) != folder.name:
            folder.name = checked_name(name, other_names(config, folder), "new_name")
        set_rights(config, folder, request)
        set_quota(config, folder, request)
    return answer(config, folder, "changed", request)


def change_quota(request: Request) -> Json:
    """Change only a folder's quota."""
    return change(Request({"name": request.text("name"), "quota": request.fields.get("quota")}))


def change_home_quota(request: Request) -> Json:
    """Set the quota of all personal folders that have none of their own, including future ones."""
    with store.change() as config:
        config.home_quota = quota.parse(request.text("quota"))
        homes = [folder for folder in config.folders if folder.person and not folder.quota]
        for folder in homes:
            apply_quota(config, folder)

    full = ", ".join(folder.name for folder in homes if folder.restriction and not folder.removed)
    return {"message": f"The default size limit for personal folders was {'set' if config.home_quota else 'removed'}."
                       + (f" These folders have already reached it: {full}." if full else "")}


def remove(request: Request) -> Json:
    """Stop sharing a folder. Its files stay where they are."""
    with store.change() as config:
        folder = find_ordinary(config, request)
        config.remove(folder, int(time.time()))
    return {"message": f'The folder is no longer shared. Its files stay in the removed folder "{folder.name}", '
            "which you can restore.", "name": folder.name}


def restore(request: Request) -> Json:
    """Share a removed folder again. The personal folder of someone who has left becomes an ordinary one."""
    with store.change() as config:
        folder = config.find(request.text("name"), removed=True)
        folder.name = checked_name(request.text("new_name", folder.name), other_names(config), "new_name")
        folder.removed, folder.person = 0, ""
        set_rights(config, folder, request)
        apply_quota(config, folder)
    return answer(config, folder, "shared again", request)


def delete(request: Request) -> Json:
    """Delete the files of a removed folder."""
    common.need_volume()
    with store.change() as config:
        folder = config.find(request.text("name"), removed=True)
        config.folders.remove(folder)
        config.deleted.append(folder.directory)
        store.write(config)  # If the power fails now, the directory is listed as removed again.
        recycle.discard([DATA / folder.directory])
    return {"message": f'The folder "{folder.name}" was deleted. {recycle.SPACE_NOTE}'}


def entry(config: Config, folder: Folder, size: int | None) -> Json:
    """Describe a folder. The permissions of people who have left are kept for their return, but not shown."""
    facts = sizes.facts(config, folder, size)
    if folder.removed:
        return {"kind": "removed", "name": folder.name, "actions": ["folder-restore", "folder-delete"],
                "facts": [fact("removed", "Removed", "time", folder.removed), *facts]}

    if scanners := [login.user for login in config.logins.values() if login.scans_to == folder.directory]:
        facts.append(fact("scanners", "Scanners with access", "text", ", ".join(scanners)))
    # "rights" has what the owner granted. "overrides" has what applies instead, wherever the two differ.
    rights = {folder.person: "write"} if folder.person else {
        key: right for key, right in folder.rights.items() if key in config.logins or key in config.teams}
    overrides = {person: right for person in config.people()
                 if (right := config.access(folder, person)) != rights.get(person, folder.everyone)}
    shared = {"name": folder.name, "everyone": folder.everyone, "rights": rights, "overrides": overrides,
              "facts": facts}

    if folder.person:
        return {"kind": "home", **shared, "person": folder.person, "actions": ["folder-quota"]}
    return {"kind": "folder", **shared, "actions": ["folder-change", "folder-remove"]}


def forms() -> list[Json]:
    """Describe the actions."""
    labels = ("No access", "Read", "Read and write")
    choices = [{"value": right, "label": label} for right, label in zip(RIGHTS, labels)]
    everyone = field("everyone", "Everyone", "choice", choices=choices,
                     help="The minimum access for everyone, including people you add later.")
    rights = field("rights", "People", "rights", teams=True, help='The login "owner" can always read and write.')
    new_name = field("new_name", "Name")
    limit = field("quota", "Size limit", help='For example 20G, or "none". The recycle bin counts towards it.')
    return [
        {"name": "folder-add", "label": "Add a folder", "kind": "folder",
         "fields": [field("name", "Name", required=True), {**everyone, "default": "none"}, rights, limit]},
        {"name": "folder-change", "label": "Change", "kind": "folder", "entry": True,
         "help": "People whose access changes are disconnected for a moment, so they should save their files first.",
         "fields": [new_name, everyone, rights, limit]},
        {"name": "folder-quota", "label": "Limit the size", "kind": "folder", "entry": True, "fields": [limit],
         "help": "A personal folder without its own limit uses the default limit, if you have set one."},
        {"name": "home-quota", "label": "Set a default limit", "kind": "home", "fields": [{**limit, "required": True}],
         "help": "It applies to each personal folder without its own limit, including those of people you add later."},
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
    config, known = store.read(), sizes.known()
    host = os.uname().nodename.partition(".")[0]
    return {"entries": [entry(config, folder, known.get(folder.directory)) for folder in config.folders],
            "actions": forms(),
            "facts": [fact("windows-name", "Name for Windows", "text", host.upper()[:NETBIOS_NAME_LENGTH]),
                      fact("mdns-name", "Name for Macs and phones", "text", f"{host}.local"),
                      fact("flushes-writes", "Saves files immediately", "text",
                           "yes" if common.load("sync") else "no")]}


def problems() -> list[Json]:
    """Finish an interrupted change, and report if that fails."""
    try:
        store.catch_up()
    except (OSError, subprocess.SubprocessError):
        return [{"code": "rights-not-applied", "severity": "error",
                 "message": "The last change to folders or logins is not applied yet. If the disk is full, grow it."}]
    return []


ACTIONS: dict[str, Action] = {"folder-add": add, "folder-change": change, "folder-remove": remove,
                              "folder-restore": restore, "folder-delete": delete, "folder-quota": change_quota,
                              "home-quota": change_home_quota}
