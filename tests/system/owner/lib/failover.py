# SPDX-License-Identifier: ISC
"""Loses a machine, and holds PPN to what it has promised for that case."""
import time

import clock
from draw import Event, Needs, action
from machines import RELAY
from model import NODES, goes_back, power_cut
from waiting import need, until

LEASE_CHANGE_S = 2


def survivor(game, node):
    machines = game.lab.machines
    return min((other for other in machines.connected() if other != node), key=lambda one: one == machines.read_only)


def promises(game, node):
    """The VMs that would survive the loss of this machine, by their IDs, according to the machine's own verdict."""
    if game.lab.machines.relayed and node == RELAY:  # A path counts once it has been relayed for 10 to 20 seconds.
        until(lambda: need(any(one["kind"] == "relay" for one in game.lab.get(node, f"what-if/{node}")["effects"]),
                           f"the others depend on {node} as their relay, but its verdict does not say so"))

    def is_steady():
        """A lease ends and begins again when a replica gets in sync. No verdict can predict a loss in between."""
        first = game.lab.get(node, f"what-if/{node}")["vms"]
        time.sleep(LEASE_CHANGE_S * any(one["fate"] == "restarts" and game.view.vms[one["name"]]["sync"]
                                        and not one.get("in_step") for one in first))
        asked, second = clock.now(), game.lab.get(node, f"what-if/{node}")["vms"]
        need([one["fate"] for one in first] == [one["fate"] for one in second], f"the verdict changes: {second}")
        return asked, second
    asked, effects = until(is_steady)
    promised = {one["id"]: one for one in effects if not one["blocks"] and one["fate"] in ("takeover", "restarts")}
    with game.lab.guests.lock:
        for vm_id, one in promised.items():
            disk = game.lab.guests.history.disk(vm_id)
            disk.replicated = max(disk.replicated, asked - (0 if one.get("in_step") else one["data_age_ms"] / 1000))
    return promised


def await_absence(game, node, promised):
    """Waits until the others have noticed, and until they have started the VMs that fail over automatically."""
    for other in set(game.lab.machines.connected()) - {node}:
        until(lambda: need(game.lab.states(other).get(node) not in ("alive", "suspect"),
                           f"{other} does not miss {node}"))

    for one in promised.values():
        if one["fate"] == "restarts":
            until(lambda: need(game.lab.vm(one["node"], one["id"])["node"] != node,
                               f"the verdict was false: {one['text']}, but it stays on {node}"))


def lose_power(game, node):
    promised = promises(game, node) if game.lab.machines.are_all_there() else {}
    game.note(f"{node} loses power")
    game.lab.machines.cut_power(node)
    await_absence(game, node, promised)
    game.conclude([[power_cut(node)]])
    return promised


def note_verdicts(game, asked, node, since):
    """After the verdict "interrupted", the old disk must be kept."""
    for task in until(lambda: game.lab.get(asked, "tasks"))["tasks"]:
        if task["kind"] == "takeover" and task["created_unix_ms"] >= since * 1000 \
                and task.get("result", {}).get("verdict") == "interrupted":
            game.may_diverge.add(task["vm_id"])
            game.kept_disks.add((task["vm_id"], node))


def take_over(game, node, required=(), only_required=False, simply_died=False):
    """Fails over the VMs of a dead machine that its plan accepts, and returns the effects.

    The plan must accept the required IDs.
    """
    lab, machines = game.lab, game.lab.machines
    # If the others have lost each other too, the owner asks each of them.
    terminals = machines.cut or [survivor(game, node)]

    def plan():
        began = clock.now()
        entries = [dict(one, asked=asked) for asked in terminals
                   for one in lab.get(asked, f"nodes/{node}/takeover", {"dry_run": True})["vms"]]
        ready = [one for one in entries if not one["problem"] and (one["id"] in required or not only_required)]
        need(set(required) <= {one["id"] for one in ready},
             f"the verdict was false, because the takeover says {entries}")
        return began, ready
    began, ready = until(plan)
    if not ready:
        return []

    effects = []
    with lab.guests.lock:
        for one in ready:
            disk = lab.guests.history.disk(one["id"])
            is_in_sync = one.get("in_step") and one["id"] not in game.thawed
            certain = max(disk.replicated, began - one["data_age_ms"] / 1000)
            content = disk.last() if is_in_sync else disk.since(certain)
            effects.append([goes_back(one["id"], set(NODES) - {node}, content)])
            game.keep_old_disk(one["id"], node, simply_died)

    for asked in terminals:
        if names := [one["name"] for one in ready if one["asked"] == asked]:
            game.must(asked, f"takeover {node} {' '.join(names)} --yes")
            note_verdicts(game, asked, node, began)
    return effects


@action("takeover", weight=0.5, alone=True)
def lose_machine(draw):
    """Tests the verdict: each VM that it calls safe must come back, with the data that it has promised."""
    name, _ = draw.vm(even_held_up=True)
    node = draw.node(name, ["home", "home", "home", "replica"])

    def play(game):
        promised = lose_power(game, node)
        game.check_problems()
        required = [vm_id for vm_id, one in promised.items() if one["fate"] == "takeover"]
        # Beside a read-only disk, the plan may offer an older replica, whose settings the model has forgotten.
        only_required = bool(game.lab.machines.read_only)
        game.conclude(take_over(game, node, required, only_required, simply_died=not game.trouble))
        game.repair()
    return Event(f"the verdict on {node} is tested", play)


@action("takeover", weight=0, alone=True, anytime=True)
def takeover(draw):
    """A machine that is cut off loses power first, so the changes that were made on it are lost."""
    machines = draw.lab.machines
    node = min(machines.off, default=machines.isolated)
    if node is None or all(vm["node"] != node for vm in draw.view.vms.values()):
        raise Needs

    def play(game):
        if node not in machines.off:
            lose_power(game, node)
        game.conclude(take_over(game, node))
    return Event(f"the owner gives up on {node}", play)


@action("takeover", weight=0.3, alone=True, slow=True)
def runs_on(draw):
    """A VM fails over while its old guest runs. The guests rest, because the history has one line for each VM."""
    def has_no_lease(vm):
        return vm.protected and vm.running == {True} and not (vm.settings["sync"] or vm.settings["restart_elsewhere"])
    if draw.game.trouble:
        raise Needs
    name, vm = draw.vm(has_no_lease, None)
    node, = vm.nodes

    def play(game):
        lab = game.lab
        lab.guests.resting = True
        game.check_protection()
        promised = promises(game, node)
        if vm.id in promised:
            lab.machines.isolate(node)
            await_absence(game, node, promised)
            effects = take_over(game, node, [vm.id], only_required=True)
            game.kept_disks.add((vm.id, node))
            lab.machines.repair()
            until(lambda: need((node, vm.id) not in lab.guests.connected, f"the old guest of {name} keeps running"))
            until(lambda: game.check_kept_disks("n1", lab.problems("n1")))
            game.repair(effects)
        lab.guests.resting = False
    return Event(f"{node} is cut off, and {name} fails over while it runs there", play)
