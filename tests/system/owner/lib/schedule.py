# SPDX-License-Identifier: ISC
"""The backup schedule, its disks, and the days that pass. If Home is green, the next night must back up every VM."""
import json
import re
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import clock
from draw import Command, Event, Needs, action, configures
from machines import run
from model import NODES
from waiting import Failure, need, until

ROTATION, SECOND = ("a", "b"), "c"  # the names of the disks
ZONES = ("Europe/Berlin", "America/Los_Angeles", "Australia/Lord_Howe", "Asia/Kathmandu")
GRACE_DAYS = 7  # until a new pool is expected to have a schedule
WARNINGS = ("no-backups", "backups-stopped", "backup-failed", "backups-locked")  # A lab always has some others.


@dataclass
class Schedule:
    """The model. It changes only when a command has succeeded, and those commands are never interrupted."""
    homes: dict = field(default_factory=dict)  # disk: the machine that it was added on, until it is forgotten
    media: dict = field(default_factory=dict)  # disk: where its file system is mounted for good
    plugged: set = field(default_factory=set)
    rotation: tuple = ()  # one disk or two, which count as one. Empty without a schedule
    second: tuple = ()
    zone: str = "UTC"

    def groups(self):
        return [group for group in (self.rotation, self.second) if group]

    def usable(self, group):
        return [disk for disk in group if self.homes.get(disk) in NODES and disk in self.plugged]


def folder(lab, disk):
    return lab.folder / "usb" / disk


def location(game, disk):
    return f"{game.schedule.homes[disk]}:{folder(game.lab, disk)}/ppn-{disk}"


def office_event(draw, text, play):
    """The schedule begins its backups at any moment, so each of these steps ends when they have finished."""
    def plays(game):
        play(game)
        game.conclude([])

    if draw.game.is_troubled():
        raise Needs
    return Event(text, plays)


def set_plugged(game, disk, is_in):
    if is_in == (disk in game.schedule.plugged):
        return
    game.note(f"disk {disk} is {'plugged in' if is_in else 'unplugged'}")
    until(game.lab.is_idle)
    if is_in:
        folder(game.lab, disk).mkdir(exist_ok=True)
        run("mount", "--bind", game.schedule.media[disk], folder(game.lab, disk))
    else:
        run("umount", "--lazy", folder(game.lab, disk))
    game.schedule.plugged ^= {disk}


def add_disk(game, disk, node, line):
    """Unless the pool knows this disk on that machine, it is a new one."""
    schedule = game.schedule
    if schedule.homes.get(disk) != node:
        if disk in schedule.homes:
            forget_disk(game, disk)
        set_plugged(game, disk, False)
        schedule.media[disk] = game.lab.folder / f"disk-{disk}-{game.step}"
        run("mount", "--mkdir", "-t", "tmpfs", "none", schedule.media[disk])
    set_plugged(game, disk, True)
    schedule.homes[disk] = node
    game.must(node, f"backup {line.format(location(game, disk))} --yes")


def leave_schedule(game, disk):
    schedule = game.schedule
    if disk in schedule.second:
        game.must("n1", "backup --also none --yes")
        schedule.second = ()
    elif disk in schedule.rotation:
        game.must("n1", "backup --off --yes")
        schedule.rotation = schedule.second = ()


def forget_disk(game, disk):
    """PPN may refuse this for a disk in the schedule. If it does not, the night's check sees what happens."""
    line = f"backups --forget {location(game, disk)} --yes"
    game.say(f"     n1: ppn {line}")
    code, said = game.lab.type("n1", line)
    if code != 0:
        if not any(disk in group for group in game.schedule.groups()):
            raise Failure(f"ppn {line} ends with {code}: {said}")
        game.note(f"it is refused: {said.strip()}")
        leave_schedule(game, disk)
        game.must("n1", line)
    del game.schedule.homes[disk]


OFFICE = {"feature": "office", "alone": True}


@action("backup", weight=1.5, **OFFICE)
def schedule(draw):
    model = draw.game.schedule
    kind = draw.one("kind", ["rotation", "second", "second", "first", "off"] if model.rotation else ["first"])
    name, _ = draw.vm(even_held_up=True)
    node = model.homes.get(ROTATION[0]) if kind == "rotation" else draw.node(name)
    if node not in NODES:
        raise Needs

    def play(game):
        # No night begins while the run lasts, except when days pass.
        at = (datetime.now(ZoneInfo(model.zone)) + timedelta(hours=12)).strftime("%H:%M")
        if kind == "first":
            leave_schedule(game, ROTATION[0])
            add_disk(game, ROTATION[0], node, f"--to {{}} --every day --at {at} --prove-every never")
            model.rotation = ROTATION[:1]
        elif kind == "rotation":
            add_disk(game, ROTATION[1], node, "--or {}")
            set_plugged(game, ROTATION[0], False)
            model.rotation = ROTATION
        elif kind == "second":
            add_disk(game, SECOND, node, "--also {}")
            model.second = (SECOND,)
        else:
            leave_schedule(game, ROTATION[0])
    return office_event(draw, f"the owner changes the schedule: {kind}", play)


@action("backups", weight=0.7, slow=True, **OFFICE)
def forget(draw):
    disk = draw.one("disk", sorted(draw.game.schedule.homes), "schedule")
    return office_event(draw, f"the owner forgets disk {disk}", lambda game: forget_disk(game, disk))


@action(slow=True, **OFFICE)
def unplug(draw):
    """Or plugs it in again. Of two disks in rotation, only one is ever plugged in."""
    model = draw.game.schedule
    disk = draw.one("disk", sorted(model.homes), "schedule")
    is_in = disk not in model.plugged

    def play(game):
        for other in set(ROTATION) - {disk} if is_in and disk in ROTATION else ():
            set_plugged(game, other, False)
        set_plugged(game, disk, is_in)
    return office_event(draw, f"the owner handles disk {disk}", play)


@action("backup", weight=0.5, feature="office", anytime=True, slow=True)
def exclude(draw):
    name, vm = draw.vm()
    wanted = not vm.settings["no_backup"]
    return Command(f"backup {name} --{'off' if wanted else 'on'} --yes", configures(name, no_backup=wanted), [name])


def set_zone(game, zone):
    game.must("n1", f"time-zone {zone}")
    game.schedule.zone = zone
    until(lambda: need(all(zone in game.lab.ppn(node, "time-zone")[1] for node in NODES), f"{zone} does not spread"))


# ---- days and nights ----

def pass_days(game, days):
    """The trash does not expire, because a daemon counts its hours one by one."""
    until(game.lab.is_idle)
    game.note(f"{days} x 24 hours pass")
    with game.lab.guests.lock:
        clock.pass_days(game.lab.folder, days)
    game.lab.end_suspicion()
    game.conclude([])


def covered(game):
    return {name: vm["id"] for name, vm in game.view.vms.items() if not vm["no_backup"]}


def warnings(game, node):
    return [one for one in game.lab.problems(node)
            if one["severity"] in ("error", "warning") and one["code"] in WARNINGS]


def check_warned(game):
    """Each machine must name each destination that cannot be used. Returns whether the schedule can do its work."""
    schedule = game.schedule
    stopped = [group for group in schedule.groups() if not schedule.usable(group)]
    needs_schedule = not schedule.rotation and (schedule.media or clock.ahead_s >= GRACE_DAYS * clock.DAY_S)

    def has_warned(node):
        found = warnings(game, node)
        need(not needs_schedule or any(one["code"] == "no-backups" for one in found),
             f"nothing will be backed up again, and {node} does not warn: {found}")
        for group in stopped:
            need(any(one["values"].get("place", "").endswith(f"/ppn-{disk}") for one in found for disk in group),
                 f"nothing will be backed up to the disks {group} again, and {node} does not warn: {found}")

    for node in NODES:
        until(lambda: has_warned(node))
    return bool(schedule.rotation) and not stopped


def listed_backups(game, disk):
    code, output, messages = game.lab.ppn("n1", f"backups --from {location(game, disk)} --json")
    need(code == 0, f"ppn backups ends with {code} for disk {disk}: {messages}")
    return json.loads(output)["backups"]


def await_backups(game, group, since):
    """Returns (disk, backup) for the new backup of each VM. Only the last question starts restic."""
    field_name = "backup_unix_ms" if group == game.schedule.rotation else "second_backup_unix_ms"
    wanted = set(covered(game).values())

    def are_stored():
        states = game.lab.get("n1", "backup-schedule")["vms"]
        late = [vm for vm in states if vm["id"] in wanted and vm.get(field_name, 0) < since * 1000]
        need(not late, f"the night brings no backup to the disks {group}: {late}; {warnings(game, 'n1')}")
        game.lab.is_idle()
        found = {one["vm"]: (disk, one) for disk in game.schedule.usable(group) for one in listed_backups(game, disk)
                 if one["vm"] in wanted and one["time_unix_ms"] >= since * 1000}
        need(found.keys() == wanted, f"the schedule reports new backups, but the disks {group} have only {found}")
        return [found[vm_id] for vm_id in sorted(found)]
    return until(are_stored)


@action(weight=2, **OFFICE)
def night(draw):
    """Each usable destination gets each VM's backup, also when another one fails. If one does not, PPN has warned."""
    days = draw.one("days", [1, 1, 1, 2, 8])
    if not covered(draw.game):
        raise Needs("exclude" if draw.world.vms else "run")

    def play(game):
        check_warned(game)
        since = clock.now() + days * clock.DAY_S
        pass_days(game, days)
        stored = [one for group in game.schedule.groups() if game.schedule.usable(group)
                  for one in await_backups(game, group, since)]

        if check_warned(game):
            until(lambda: need(not (found := warnings(game, "n1")), f"all VMs have backups, but n1 warns: {found}"))
        if stored:
            disk, backup = game.random("night").choice(stored)
            with game.lab.guests.lock:
                content = game.lab.guests.history.disk(backup["vm"]).between(since)
            game.inspect(f"the scheduled backup on disk {disk}",
                         [f"restore {backup['vm']} --from {location(game, disk)} --at {backup['id'][:8]} "
                          "--name probe --yes"], lambda world: content)
    return office_event(draw, "the night comes", play)


@action("restore", "time-zone", **OFFICE)
def restore_by_time(draw):
    """The time that `ppn backups` prints must select that backup, in a zone that is not the machines'."""
    vms = [one["vm"] for one in draw.lab.backups]  # A time that is read as too late needs a later backup to show.
    index = draw.one("backup", [index for index, vm in enumerate(vms) if vm in vms[index + 1:]], "backup")
    zone = draw.one("zone", ZONES) if draw.game.schedule.zone == "UTC" else None
    backup, lab = draw.lab.backups[index], draw.lab

    def play(game):
        if zone:
            set_zone(game, zone)
        _, listing = lab.type("n1", f"backups {backup['vm']} --from {lab.destination}")
        listed = re.search(rf"^(?=.*{backup['id'][:8]}).*?(\d{{4}}-\d\d-\d\d \d\d:\d\d(:\d\d)?)", listing, re.MULTILINE)
        expected = datetime.fromtimestamp(backup["time_unix_ms"] / 1000, ZoneInfo(game.schedule.zone))
        if not listed or not expected.strftime("%F %T").startswith(listed[1]):
            raise Failure(f"the backup {backup['id'][:8]} is from {expected}, but is listed so:\n{listing}")

        line = f"restore {backup['vm']} --from {lab.destination} --at '{listed[1]}' --name probe --yes"
        game.say(f"     n1: ppn {line}")
        game.inspect(f"backup {index + 1}", [line], lambda world: world.backups[index].put, says=backup["id"][:8])
    return office_event(draw, f"backup {index + 1} is restored by its time", play)
