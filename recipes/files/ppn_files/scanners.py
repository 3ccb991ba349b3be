# SPDX-License-Identifier: ISC
"""Logins for scanners. Each can open one folder, has no personal folder, and does not count as one of "everyone"."""

import os
import pwd

from . import common, folders, people, store
from .common import Action, Json, Refused, Request, Status, field
from .model import Config, Folder, Login, name_key, user_name

MAX_SCANNERS = 32
NEW_FOLDER = "Scans"


def _has_usual_folder(config: Config) -> bool:
    return any(name_key(folder.name) == name_key(NEW_FOLDER) for folder in config.shared())


def _destination(config: Config, name: str) -> Folder:
    if name_key(name) == name_key(NEW_FOLDER) and not _has_usual_folder(config):
        return folders.add_to(config, NEW_FOLDER)

    folder = config.find(name, field="folder")
    if folder.person:
        raise Refused("invalid", f'"{folder.name}" is a personal folder. Choose a shared folder.', "folder")
    return folder


def add(request: Request) -> Json:
    """Add a scanner's login."""
    common.need_volume()
    with store.change() as config:
        if sum(bool(login.scans_to) for login in config.logins.values()) >= MAX_SCANNERS:
            raise Refused("conflict", f"You have reached the limit of {MAX_SCANNERS} scanner logins. "
                          "Remove one, or use the same login for several scanners.")

        # Debian's own accounts only cause a number to be added. An existing login is more likely a repeated request.
        users = [login.user for login in config.logins.values()]
        system = [account.pw_name for account in pwd.getpwall() if account.pw_name not in users]
        user = user_name(request.text("name", "scanner"), system)
        if user in users:
            raise Refused("conflict", f'The login "{user}" already exists. Choose another name.', "name")

        folder = _destination(config, request.text("folder"))
        config.logins[f"scanner-{os.urandom(8).hex()}"] = Login(user, people.new_password(), scans_to=folder.directory)

    is_private = all(config.access(folder, person) == "none" for person in config.people())
    note = " Give people access to that folder so that they can collect their scans." if is_private else ""
    return {"message": f'The login "{user}" can open only the folder "{folder.name}".{note}', "name": user}


def remove(request: Request) -> Json:
    """Remove a scanner's login, and close its connections."""
    user = request.text("name")
    with store.change() as config:
        if not config.logins.pop(config.login_named(user)).scans_to:
            raise Refused("invalid", f'"{user}" is not a scanner. Choose one from the list of scanners.', "name")
    return {"message": f'The login "{user}" was removed. Its scans were kept.'}


def set_protocols(request: Request) -> Json:
    """Accept or refuse SMB1 and NTLMv1."""
    allow = request.fields.get("allow")
    if not isinstance(allow, bool):
        raise Refused("invalid", 'The field "allow" must be true or false.', "allow")

    with store.change(rewrite=True) as config:
        config.old_scanners = allow
    return {"message": f"SMB1 and NTLMv1 are now {'accepted' if allow else 'refused'} for new connections."}


def status() -> Status:
    """Describe the actions. people.py lists the logins."""
    config = store.read()
    names = sorted((folder.name for folder in config.shared() if not folder.person),
                   key=lambda name: name_key(name) != name_key(NEW_FOLDER))
    choices = [{"value": name, "label": name} for name in names]
    if not _has_usual_folder(config):
        choices.insert(0, {"value": NEW_FOLDER, "label": f"{NEW_FOLDER} (a new folder)"})

    return {"actions": [
        {"name": "scanner-add", "label": "Add a scanner", "kind": "scanner",
         "help": "The scanner gets its own login, which can read and write in one folder and cannot open any other.",
         "fields": [field("name", "Username", default="scanner"),
                    field("folder", "Folder", "choice", required=True, choices=choices)]},
        {"name": "scanner-remove", "label": "Remove", "kind": "scanner", "entry": True, "danger": True, "fields": [],
         "help": "The scanner will no longer be able to connect. Its scans are kept."},
        {"name": "scanner-protocols", "label": "Set compatibility", "kind": "scanner",
         "help": "Some older scanners support only SMB1 or NTLMv1. These protocols make it easier for someone on your "
                 "network to steal passwords, and the setting applies to all logins. Try a firmware update first.",
         "fields": [field("allow", "Accept SMB1 and NTLMv1", "flag", default=config.old_scanners)]}]}


ACTIONS: dict[str, Action] = {"scanner-add": add, "scanner-remove": remove, "scanner-protocols": set_protocols}
