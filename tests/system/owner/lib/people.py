# SPDX-License-Identifier: ISC
"""The owner changes people, also on machines that are cut off. Nobody may regain access that was withdrawn."""
from dataclasses import dataclass, field

from draw import Event, Needs, action
from model import NODES
from waiting import Failure, need, until

PEOPLE_MAX = 3


@dataclass
class Access:
    """Sets of (the ID of a person, the ID of a VM)."""
    granted: set = field(default_factory=set)  # and not withdrawn since
    certain: set = field(default_factory=set)  # granted while all machines were there, so no conflict can end it
    removed: set = field(default_factory=set)  # the IDs of people


def people_on(lab, node):
    return {person["name"]: person for person in lab.get(node, "people")["people"]}


def check_access(game):
    """A machine may be behind for a moment. One that never learns of a withdrawal, or undoes it, is not."""
    access, vm_ids = game.access, {vm["id"] for vm in game.view.vms.values()}
    access.certain = {pair for pair in access.certain if pair[1] in vm_ids}

    def holds():
        for node in NODES:
            people = people_on(game.lab, node).values()
            listed = {(person["id"], vm["id"]) for person in people for vm in person["vms"]}
            need(listed <= access.granted and not access.removed & {person["id"] for person in people},
                 f"{node} lists access that was withdrawn, {listed - access.granted or access.removed}: {people}")
            need(access.certain <= listed, f"{node} has lost the access {access.certain - listed}: {people}")

    if (access.granted or access.removed or "person" in game.succeeded) and game.lab.machines.are_all_there() \
            and not game.lab.machines.read_only:
        until(holds)


@action("person", "person add", "person change", "person rm", weight=1.5, alone=True, anytime=True)
def person(draw):
    """The owner changes what one machine lists, which may be out of date."""
    lab, access = draw.lab, draw.game.access
    name, vm = draw.vm(even_held_up=True)
    node = draw.node(name, suits=lambda one: one in lab.machines.up() and one != lab.machines.read_only)
    people = until(lambda: people_on(lab, node))
    who = draw.one("who", sorted(people) + ["new"] * (len(people) < PEOPLE_MAX))
    if who == "new":
        who, kind = draw.name("person"), "grant"
        line = f"person add {who} --vms {name}"
    else:
        has_it = any(one["id"] == vm.id for one in people[who]["vms"])
        kind = draw.one("kind", ["withdraw" if has_it else "grant"] * 3 + ["rename", "rename", "remove"])
        line = {"grant": f"person change {who} --add-vm {name}", "withdraw": f"person change {who} --remove-vm {name}",
                "rename": f"person change {who} --name person{draw.game.step}", "remove": f"person rm {who}"}[kind]
    if not any(one["id"] == vm.id and one["name"] == name for one in until(lambda: lab.listed(node))):
        raise Needs

    def play(game):
        code, said = lab.type(node, f"{line} --yes", not game.is_troubled())
        if code != 0 and not game.is_troubled():
            raise Failure(f"ppn {line} ends with {code}: {said}")
        if code != 0:
            return game.note(f"person ends with {code}: {said.strip()}")

        person_id = (people.get(who) or until(lambda: people_on(lab, node))[who])["id"]
        pair = {(person_id, vm.id)}
        if kind == "grant":
            access.granted |= pair
            access.certain |= pair if lab.machines.are_all_there() else set()
        elif kind != "rename":
            ended = pair if kind == "withdraw" else {one for one in access.granted if one[0] == person_id}
            access.granted -= ended
            access.certain -= ended
            access.removed |= {person_id} if kind == "remove" else set()
        return game.conclude([])
    return Event(f"{node}: ppn {line}", play)
