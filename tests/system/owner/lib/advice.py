# SPDX-License-Identifier: ISC
"""The checks of a quiet point that are steps: every VM is protected or has a problem, and PPN's advice works."""
import re

from draw import Command, Event, Needs, action, sets
from model import NODES, nothing
from replica_actions import restores_point
from waiting import Failure, until

ONLY_SHOWS = re.compile("show-|list-|logs$|why$")
ABOUT_SPACE = ("show-space", "empty-trash")


@action(weight=0.5, alone=True, anytime=True, slow=True)
def check(draw):
    return Event("each VM must be protected, or have a problem", lambda game: game.check_protection())


def empties_trash(draw, problem, step):
    def effect(world):
        world.evictable = True
    return Command(f"{step['command']} --yes", effect, [])


def protects(draw, problem, step):
    name = step["arguments"]["vm"]
    if draw.game.is_troubled() or not draw.game.has_space_for(name, set(NODES) - {draw.view.vms[name]["node"]}):
        raise Needs
    return Command(step["command"], sets(name, protected=True), [name])


def moves_away(draw, problem, step):
    node = problem["values"].get("node", problem["subject"]["name"])
    name, _ = draw.vm(lambda vm: vm.nodes == {node}, None, even_held_up=True)
    if not draw.game.has_space_for(name, set(NODES) - {node}):
        raise Needs
    return Command(f"move {name} --yes", sets(name, nodes=set(NODES) - {node}), [name])


def restores_newer_state(draw, problem, step):
    name, vm_id = problem["subject"]["name"], problem["subject"]["id"]
    if vm_id not in draw.game.rewound or "point" not in problem["values"] or draw.one("keep", [False, False, True]):
        return Command(f"recovery-points {name} --keep-current --yes", nothing, [name])
    return restores_point(draw, f"{step['command']} --yes", name, draw.game.rewound[vm_id])


# By the code of a problem, or else by the action of its step.
REMEDIES = {"disk-rewound": restores_newer_state, "empty-trash": empties_trash, "protect": protects,
            "move-away": moves_away}


def check_machine(game, problem, step):
    full, named = game.full_node(), step["arguments"].get("node")
    if step["action"] in ABOUT_SPACE and full and named not in (full, None) and not game.has_small_disks():
        raise Failure(f"the disk of {full} is full, but {problem['code']} advises {step['command']}")


@action("trash empty", "recovery-points", weight=0.5, alone=True, anytime=True, slow=True)
def advice(draw):
    """Follows one step that a problem advises. It must succeed, even while an accident lasts."""
    node = draw.game.full_node() or draw.lab.machines.connected()[0]
    steps = {}
    for problem in until(lambda: draw.lab.problems(node)):
        for step in (problem[key] for key in ("other", "next") if "command" in problem.get(key, {})):
            if problem["severity"] in ("error", "warning") and step["command"].startswith("ppn "):
                check_machine(draw.game, problem, step)
                # The newer state of a removed VM has the same code, but no VM to return to it.
                has_remedy = problem["code"] in REMEDIES and problem["subject"]["name"] in draw.view.vms
                kind = problem["code"] if has_remedy else step["action"]
                steps[kind] = problem, dict(step, command=step["command"].removeprefix("ppn "))

    if "takeover" in steps and draw.lab.machines.off and "kind" not in draw.given:
        raise Needs("takeover")
    kinds = [kind for kind in sorted(steps) if kind in REMEDIES or ONLY_SHOWS.match(kind)]
    kind = draw.one("kind", kinds)
    problem, step = steps[kind]
    command = REMEDIES[kind](draw, problem, step) if kind in REMEDIES else Command(step["command"], nothing, [])
    # The list of backups ends with an error if it cannot read one of the destinations.
    command.is_promised, command.undisturbed = kind != "list-backups", True
    command.refusal = "" if command.is_promised else "usb/"
    return command
