# SPDX-License-Identifier: ISC
"""Gives each person a login and a personal folder."""

import os
import pwd
import sys
import time

from . import common, samba, store, withdrawals
from .common import Action, Command, Json, Refused, Request, Status
from .model import OWNER, RESERVED, Config, Login, free_name, user_name

CHECK_LOGIN = common.STATE / "check-login"  # as smbclient -A reads it
MIN_PASSWORD_LENGTH = 12
MAX_PASSWORD_BYTES = 250  # smbpasswd cuts a line at 255


def new_password() -> str:
    """Return a password like all others that PPN gives out."""
    return common.run("ppn-app", "secret").strip()


def match_homes(config: Config) -> None:
    """Share a personal folder as long as its owner has a login. If they return, so does their folder."""
    homes = {folder.person: folder for folder in config.folders if folder.person}
    now = int(time.time())
    for person, home in homes.items():
        if person not in config.logins and not home.removed:
            config.remove(home, now)
    reserved = [*RESERVED, *samba.local_shares()]
    for person in config.people():
        if person not in homes or homes[person].removed:
            name = free_name(config.logins[person].user, reserved + [folder.name for folder in config.shared()])
            home = homes.get(person) or config.add(name, person)
            home.name, home.removed = name, 0


def take_people(_: list[str]) -> None:
    """Read lines of ID, TAB and name. These people have logins, and keep them when they are renamed.

    Each line of PPN_TEAMS has the id of a team, and then those of its members.
    """
    teams = [line.split() for line in os.environ.get("PPN_TEAMS", "").splitlines() if line.strip()]
    names = dict(line.rstrip("\n").split("\t", 1) for line in sys.stdin if line.strip())
    with store.change() as config:
        taken = [account.pw_name for account in pwd.getpwall()] + [login.user for login in config.logins.values()]
        for person in set(config.people()) - names.keys():
            del config.logins[person]
        for person, name in names.items():
            if person not in config.logins:
                taken.append(user_name(name, taken))
                config.logins[person] = Login(taken[-1], new_password(),
                                              suspended=withdrawals.was_suspended(store.counters(), person))
        config.teams = {team: members for team, *members in teams}
        match_homes(config)


def set_up_owner(config: Config) -> None:
    """Apply the setting PASSWORD if it is new. Otherwise keep the password that the owner has chosen."""
    password = os.environ.get("PASSWORD", config.password_setting).rstrip("\n")
    if not password or "\n" in password or "\r" in password:
        raise Refused("invalid", "PASSWORD must be one line of text. Set another one.")
    if password != config.password_setting:
        config.password_setting = password
        owner = config.logins.setdefault(OWNER, Login("owner", password))
        owner.password, owner.pending = password, True


def set_up_check() -> None:
    """Make the login and the directory of the health check."""
    store.make_directory(common.VOLUME / "check")
    if not CHECK_LOGIN.exists() or common.ACCOUNT not in samba.password_hashes():
        password = new_password()
        samba.set_password(common.ACCOUNT, password)
        common.write_file(CHECK_LOGIN, f"username = {common.ACCOUNT}\npassword = {password}\n")


def requested_login(config: Config, request: Request) -> Login:
    """Return the login that the request names. A person can name only their own."""
    user = request.text("name")
    own = config.logins.get(request.person)
    if request.person and (own is None or own.user != user.lower()):
        raise Refused("denied", "You can only get a new password for your own login.", "name")
    return config.logins[config.login_named(user)]


def reset_password(request: Request) -> Json:
    """Give a login a new password, and end its sessions."""
    with store.change() as config:
        login = requested_login(config, request)
        login.password, login.pending = new_password(), True
    return {"message": f"{login.user} has a new password. The old one no longer works."}


def checked_password(request: Request) -> str:
    """Return the password in the request, or refuse it. No message quotes it."""
    password = request.text("password")
    if not password.isprintable():
        raise Refused("invalid", "A password cannot contain line breaks or invisible characters. Choose another one.",
                      "password")
    if len(password) < MIN_PASSWORD_LENGTH:
        raise Refused("invalid", f"A password needs at least {MIN_PASSWORD_LENGTH} characters. Choose a longer one.",
                      "password")
    if len(password.encode()) > MAX_PASSWORD_BYTES:
        raise Refused("invalid", f"A password can have at most {MAX_PASSWORD_BYTES} bytes. Choose a shorter one.",
                      "password")
    return password


def choose_password(request: Request) -> Json:
    """Set a password that the user has chosen, and end the login's sessions.

    It goes only to Samba, which keeps its hash. From then on it counts as a password that was changed over SMB.
    """
    password = checked_password(request)
    with store.change() as config:
        login = requested_login(config, request)
        # Samba gets the stored password again if it loses the account, so that must not be the one that was given up.
        login.password, login.pending = new_password(), False
        samba.set_password(login.user, password)
        samba.disconnect(lambda user, _: user == login.user)
    return {"message": f"The password of {login.user} was changed. The old one no longer works."}


def problems() -> list[Json]:
    """Tell if all people have lost their logins at once, as in a backup that was restored as a new VM."""
    try:
        left = [folder.removed for folder in store.read().folders if folder.person]
    except (Refused, OSError):  # A damaged volume must still get its own problem into the report.
        return []
    if not left or not all(left) or left.count(max(left)) < 2:
        return []
    return [{"code": "people-locked-out", "severity": "warning",
             "message": "People have lost their logins, which happens after a restore or in a clone. "
                        "Give them access again under People. They will get new passwords."}]


def entry(config: Config, login_id: str) -> Json:
    """Describe a login, without its password."""
    login = config.logins[login_id]
    described: Json = {"kind": "login", "name": login.user, "actions": ["password-reset"], "facts": []}
    if not login.scans_to:
        described["actions"].append("password-choose")
    described["actions"].append("login-resume" if login.suspended else "login-suspend")
    if login.suspended:
        described["facts"].append(common.fact("suspended", "Suspended", "text", "yes"))
    if login.scans_to:
        folder = next((each.name for each in config.shared() if each.directory == login.scans_to), "a removed folder")
        described["facts"].append(common.fact("scans-to", "Scans to", "text", folder))
        described["actions"].append("scanner-remove")
    elif login_id != OWNER:
        described["person"] = login_id
    return described


def status() -> Status:
    """List the logins."""
    config = store.read()
    return {
        "entries": [entry(config, login_id) for login_id in config.logins],
        "actions": [{"name": "password-reset", "label": "New password", "kind": "login", "entry": True, "people": True,
                     "help": "Save open files first. Each device with this login will ask for the new password.",
                     "fields": []},
                    {"name": "password-choose", "label": "Choose a password", "kind": "login", "entry": True,
                     "people": True,
                     "help": "Save open files first. Each device with this login will ask for the new password.",
                     "fields": [common.field("password", "Password", "secret", required=True,
                                             help=f"At least {MIN_PASSWORD_LENGTH} characters. Nobody can display it "
                                                  "later, so make sure that you remember it.")]}],
    }


ACTIONS: dict[str, Action] = {"password-reset": reset_password, "password-choose": choose_password}
COMMANDS: dict[str, Command] = {"people": take_people}
