# SPDX-License-Identifier: ISC
"""Lets one login change many files in one folder without an alarm, as a PC's backup does.

An exemption refers to the login's id and the folder's directory. It therefore follows a renamed folder, and nobody who
reuses one of the two names inherits it. It ends for good when either is removed (store.py).
"""

import contextlib

from .. import common, store
from ..common import Action, Json, Refused, Request, Status, fact, field
from . import alarms

EXEMPTIONS_MAX = 200


def active() -> set[tuple[str, str]]:
    """Return the exempt pairs of a user name and a directory. If they cannot be read, every change counts."""
    with contextlib.suppress(Refused, OSError, ValueError):
        config = store.read()
        return {(config.logins[key].user, folder.directory) for key, folder in store.exemptions(config)}
    return set()


def set_exempt(request: Request, exempt: bool) -> tuple[str, str]:
    """Add or remove an exemption, and return the names of its login and its folder."""
    with common.lock("folders"):
        config = store.read()
        key, folder = config.login_named(request.text("name")), config.find(request.text("folder"), field="folder")
        user, pair = config.logins[key].user, (key, folder.directory)
        pairs = {(other, each.directory) for other, each in store.exemptions(config)}
        if not exempt and pair not in pairs:
            raise Refused("not_found", f'The login "{user}" has no exemption in "{folder.name}". '
                          "Check the list of exemptions.", "name")

        pairs = pairs | {pair} if exempt else pairs - {pair}
        if len(pairs) > EXEMPTIONS_MAX:
            raise Refused("conflict", f"You have reached the limit of {EXEMPTIONS_MAX} exemptions. Remove one first.")
        common.save("exemptions", {"exemptions": sorted(pairs)})
    return user, folder.name


def add(request: Request) -> Json:
    """Stop counting a login's changes in a folder."""
    user, folder = set_exempt(request, True)
    note = " Its current alarm stays until you dismiss it." if user in alarms.read() else ""
    return {"message": f'Changes by "{user}" in "{folder}" no longer raise the alarm.{note}'}


def remove(request: Request) -> Json:
    """Count a login's changes in a folder again."""
    user, folder = set_exempt(request, False)
    return {"message": f'Changes by "{user}" in "{folder}" count towards the alarm again.'}


def choice(name: str, label: str, values: list[str]) -> Json:
    """Describe a field in which the owner must choose."""
    return field(name, label, "choice", required=True, choose=True, choices=[{"value": value} for value in values])


def status() -> Status:
    """List the exemptions."""
    config = store.read()
    login = choice("name", "Login", [login.user for login in config.logins.values()])
    folder = choice("folder", "Folder", [folder.name for folder in config.shared()])
    return {
        "entries": [{"kind": "exemption", "name": config.logins[key].user, "actions": ["alarm-unexempt"],
                     "facts": [fact("folder", "Folder", "text", each.name)]}
                    for key, each in store.exemptions(config)],
        "actions": [
            {"name": "alarm-exempt", "label": "Add an exemption", "kind": "exemption", "fields": [login, folder],
             "help": "Use this for a PC's backups or a nightly export. Ransomware that uses this login will not be "
                     "noticed in this folder. The changes are still logged, and previous versions are still saved."},
            {"name": "alarm-unexempt", "label": "Remove the exemption", "kind": "exemption", "entry": True,
             "help": "The login's changes in this folder will count towards the alarm again.", "fields": [folder]}]}


ACTIONS: dict[str, Action] = {"alarm-exempt": add, "alarm-unexempt": remove}
