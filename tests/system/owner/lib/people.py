# SPDX-License-Identifier: ISC
"""The owner changes people and teams, also on machines that are cut off. Withdrawn access must never return."""
from dataclasses import dataclass, field

from draw import Event, Needs, action
from model import NODES
from waiting import Failure, need, until

PEOPLE_MAX = 3
TEAMS_MAX = 2


@dataclass
class Access:
    """Sets of grants, as pairs of IDs: (a person or a team, a VM), or (a person, a team)."""
    granted: set = field(default_factory=set)  # and not withdrawn since
    certain: set = field(default_factory=set)  # granted while all machines were there, so no conflict can end it
    removed: set = field(default_factory=set)  # the IDs of people and teams
    teams: set = field(default_factory=set)  # the IDs of all teams that were added

    def grant(self, lab, pair):
        self.granted.add(pair)
        if lab.machines.are_all_there():
            self.certain.add(pair)

    def withdraw(self, *pairs):
        self.granted -= set(pairs)
        self.certain -= set(pairs)

    def remove(self, grantee):
        self.withdraw(*(pair for pair in self.granted if grantee in pair))
        self.removed.add(grantee)

    def reached(self, grants):
        """The pairs (a person, a VM) that follow from these grants."""
        of_people = {pair for pair in grants if pair[0] not in self.teams}
        through_teams = {(person, vm) for person, team in of_people for grantee, vm in grants
                         if grantee == team and team not in self.removed}
        return {pair for pair in of_people if pair[1] not in self.teams} | through_teams


def people_on(lab, node, kind="people"):
    return {one["name"]: one for one in lab.get(node, "people").get(kind, [])}


def pairs(grantees, key):
    return {(grantee["id"], item["id"]) for grantee in grantees for item in grantee.get(key, [])}


def check_access(game):
    """A machine may be behind for a moment. One that never learns of a withdrawal, or undoes it, is not."""
    access, vm_ids = game.access, {vm["id"] for vm in game.view.vms.values()}
    access.certain = {pair for pair in access.certain if pair[1] in vm_ids | access.teams}

    def holds():
        for node in NODES:
            answer = game.lab.get(node, "people")
            people = answer["people"]
            grantees = people + answer.get("teams", [])
            listed = pairs(grantees, "vms") | pairs(people, "teams")
            need(listed <= access.granted and not access.removed & {grantee["id"] for grantee in grantees},
                 f"{node} lists access that was withdrawn, {listed - access.granted or access.removed}: {answer}")
            need(access.certain <= listed, f"{node} has lost the access {access.certain - listed}: {answer}")

            reached = pairs(people, "vms") | pairs(people, "access")
            need(reached == access.reached(listed), f"{node} lets people reach {reached}, not what it lists: {answer}")

    if (access.granted or access.removed or "person" in game.succeeded) and game.lab.machines.are_all_there() \
            and not game.lab.machines.read_only:
        until(holds)


def changes(game, node, line):
    """Types the command, and tells whether it succeeded. Only an accident explains a failure."""
    code, said = game.lab.type(node, f"{line} --yes", not game.is_troubled())
    if code != 0 and not game.is_troubled():
        raise Failure(f"ppn {line} ends with {code}: {said}")
    if code != 0:
        game.note(f"person ends with {code}: {said.strip()}")
    return code == 0


def choose_node(draw, name):
    machines = draw.lab.machines
    return draw.node(name, suits=lambda one: one in machines.up() and one != machines.read_only)


def need_vm(lab, node, name, vm):
    if not any(one["id"] == vm.id and one["name"] == name for one in until(lambda: lab.listed(node))):
        raise Needs


@action("person", "person add", "person change", "person rm", weight=1.5, alone=True, anytime=True)
def person(draw):
    """The owner changes what one machine lists, which may be out of date."""
    lab, access = draw.lab, draw.game.access
    name, vm = draw.vm(even_held_up=True)
    node = choose_node(draw, name)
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
    need_vm(lab, node, name, vm)

    def play(game):
        if not changes(game, node, line):
            return None

        person_id = (people.get(who) or until(lambda: people_on(lab, node))[who])["id"]
        if kind == "grant":
            access.grant(lab, (person_id, vm.id))
        elif kind == "withdraw":
            access.withdraw((person_id, vm.id))
        elif kind == "remove":
            access.remove(person_id)
        return game.conclude([])
    return Event(f"{node}: ppn {line}", play)


@action("person add-team", "person change-team", "person rm-team", weight=1.5, alone=True, anytime=True)
def team(draw):
    """Like person. A new team gets a VM and a member at once, so that the next step can withdraw something."""
    lab, access = draw.lab, draw.game.access
    name, vm = draw.vm(even_held_up=True)
    node = choose_node(draw, name)
    people, teams = until(lambda: (people_on(lab, node), people_on(lab, node, "teams")))
    who = draw.one("who", sorted(people), "person")
    which = draw.one("team", sorted(teams) + ["new"] * (len(teams) < TEAMS_MAX))
    if which == "new":
        which, kinds = draw.name("team"), ["add", "join"]
    else:
        has_it = any(one["id"] == vm.id for one in teams[which]["vms"])
        is_member = any(one["id"] == teams[which]["id"] for one in people[who]["teams"])
        kinds = [draw.one("kind", ["withdraw" if has_it else "grant", "leave" if is_member else "join"] * 3
                          + ["rename", "remove"])]
    lines = {"add": f"add-team {which} --vms {name}", "remove": f"rm-team {which}",
             "grant": f"change-team {which} --add-vm {name}", "withdraw": f"change-team {which} --remove-vm {name}",
             "join": f"change {who} --team {which}", "leave": f"change {who} --remove-team {which}",
             "rename": f"change-team {which} --name team{draw.game.step}"}
    need_vm(lab, node, name, vm)

    def play(game):
        for kind in kinds:
            if not changes(game, node, f"person {lines[kind]}"):
                return None

            team_id = (teams.get(which) or until(lambda: people_on(lab, node, "teams"))[which])["id"]
            access.teams.add(team_id)
            pair = (people[who]["id"], team_id) if kind in ("join", "leave") else (team_id, vm.id)
            if kind in ("add", "grant", "join"):
                access.grant(lab, pair)
            elif kind in ("withdraw", "leave"):
                access.withdraw(pair)
            elif kind == "remove":
                access.remove(team_id)
        return game.conclude([])
    return Event(f"{node}: " + "; ".join(f"ppn person {lines[kind]}" for kind in kinds), play)
