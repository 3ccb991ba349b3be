# SPDX-License-Identifier: ISC
"""The long accident in which a machine's disk is saved, and restored some steps later."""
from copy import deepcopy

import clock
from history import FOREVER
from model import NODES, goes_back, outcomes, power_cut
from waiting import Failure, need, until


def is_saved(game, trouble):
    began = clock.now()
    game.lab.machines.save_disk(trouble.node)
    trouble.saved = (began, clock.now(), deepcopy(game.worlds[0]))
    game.conclude([])


def remembers(saved):
    """The restored machine has its VMs and replicas as they were then."""
    def effect(world):
        for old_name, old in saved.vms.items():
            for vm in (vm for vm in world.vms.values() if vm.id == old.id):
                vm.versions += [*old.versions, (old_name, old.version(), FOREVER)]
                vm.removed_snapshots.update({name: one for name, one in old.snapshots.items()
                                             if name not in vm.snapshots})
                vm.copied_snapshots = set()
    return effect


def replicas_go_back(vm_ids, now):
    def effect(world):
        for vm in (vm for vm in world.vms.values() if vm.id in vm_ids):
            vm.replica_restored = now
    return effect


def may_return(newer):
    """Until its next update, a replica has the settings and snapshots that its VM has lost."""
    def effect(world):
        for new_name, new in newer.vms.items():
            for vm in (vm for vm in world.vms.values() if vm.id == new.id):
                vm.versions.append((new_name, new.version(), FOREVER))
                vm.removed_snapshots.update({name: one for name, one in new.snapshots.items()
                                             if name not in vm.snapshots})
    return effect


def is_lost(name):
    def effect(world):
        del world.vms[name]
    return effect


def loses_trash(node, saved):
    """What was removed on this node since is either gone, or back as an entry that PPN itself has made."""
    def effect(world):
        world.trash = {name: vm for name, vm in world.trash.items() if vm.nodes != {node} or name in saved.trash}
    return effect


def removed_since(game, node, began, saved):
    """The VMs that were on the node when it was saved, and were removed there."""
    return [vm for name, vm in game.worlds[0].trash.items()
            if vm.nodes == {node} and name not in saved.trash and game.arrived[vm.id] <= began]


def returns_from_trash(game, node, vm, began, ended):
    """A removed VM that reappears is in the trash with a problem, and can be restored from there."""
    until(lambda: need(any(one["code"] == "vm-reappeared" and one["subject"]["id"] == vm.id
                           for one in game.lab.problems(node)), f"{vm.id} has reappeared, and no problem says so"))
    with game.lab.guests.lock:
        disk = game.lab.guests.history.disk(vm.id)
        content = disk.between(began, ended)
        if disk.readings:
            raise Failure(f"{vm.id} had been removed, and has run again")
    game.inspect("a VM that reappeared", [f"trash restore {vm.id} --node {node} --name probe", "start probe"],
                 lambda world: content)


def expectations(game, node, began, ended):
    """Returns the effects on the VMs of the node, what a replica that is ahead has, and the missing VMs with and
    without a replica."""
    effects, ahead, missing, vanished = [], {}, [], []
    for name, vm in game.worlds[0].vms.items():
        disk = game.lab.guests.history.disk(vm.id)
        old, newer = disk.between(began, ended), disk.since(disk.replicated)
        if game.view.vms[name].get("copy_node") == node:
            disk.replicated = 0
        if vm.nodes != {node}:
            continue

        if game.arrived[vm.id] > began:
            effects.append([goes_back(vm.id, set(NODES) - {node}, newer) if vm.protected else is_lost(name)])
            (missing if vm.protected else vanished).append(vm.id)
        else:
            effects.append([goes_back(vm.id, {node}, old)])
            if vm.protected and max(old) < min(newer):
                ahead[vm.id] = newer
    return effects, ahead, missing, vanished


def blocks_its_target(game, node, problem, replica_node):
    """The verdict must not allow the loss of a machine that has the only copy of the newer data."""
    effects = game.lab.get(node, f"what-if/{replica_node}")["effects"]
    need(any(one["kind"] == problem["code"] and one["blocks"] for one in effects),
         f"{node} reports {problem['code']}, but its verdict on {replica_node} does not")


def missing_problems(game, asked, node, with_replica):
    return [one for one in game.lab.problems(asked) if one["code"] == "vm-missing" and one["subject"]["name"] == node
            and ("holder" in one["values"]) == with_replica]


def delete_old_replicas(game, node, vm_ids):
    """The restore brings back the replica of a VM that has moved here since. The owner does not want that old state."""
    for one in game.lab.get(node, f"copies?node={node}")["copies"]:
        if one["id"] in vm_ids:
            game.must(node, f"copies rm {one['id']} --node {node} --yes")


def give_up_vanished(game, node, vm_ids):
    """Every machine must report each VM without a replica, until the owner gives it up as advised."""
    left = set(vm_ids)

    def advice():
        for asked in NODES:
            found = missing_problems(game, asked, node, with_replica=False)
            need(found and found[0]["values"]["vm_id"] in left and found[0]["values"].get("count", 1) == len(left),
                 f"{node} has lost {left}, and {asked} reports {found}")
        step = next(one for one in (found[0]["next"], found[0].get("other")) if one["action"] == "remove-lost")
        return found[0]["values"]["vm_id"], step["command"].removeprefix("ppn ")

    while left:
        vm_id, line = until(advice)
        game.must(node, f"{line} --yes")
        left.remove(vm_id)
    until(lambda: need(not any(missing_problems(game, asked, node, with_replica=False) for asked in NODES),
                       f"{node} has lost no other VM, but one is reported"))


def recover_missing(game, node, vm_ids):
    """Each VM must fail over automatically, or be reported with a step that brings it back."""
    def advice():
        # Each machine is asked for its own VMs, because the restored one starts with old lists of the others.
        missing = set(vm_ids) - {vm["id"] for other in NODES if other != node
                                 for vm in game.lab.listed(other) if vm["node"] == other}
        found = [one for one in missing_problems(game, node, node, with_replica=True)
                 if one["values"].get("count", 1) == len(missing)]
        need(found or not missing, f"{node} has lost {missing}, and no problem says so")
        for one in found if missing else []:
            blocks_its_target(game, node, one, one["values"]["holder"])
        return found[0]["next"]["command"].removeprefix("ppn ") if missing else None

    if line := until(advice):
        game.must(node, f"{line} --yes")


def counts_on_no_lost_replica(game, node):
    """The other machines must soon learn which replicas the restored one no longer has."""
    held = {one["id"] for one in game.lab.get(node, f"copies?node={node}")["copies"]}
    lost = [vm["name"] for other in NODES for vm in game.lab.listed(other)
            if vm["node"] == other and vm.get("copy_node") == node and vm.get("copy_unix_ms") and vm["id"] not in held]
    need(not lost, f"{node} has lost the replicas of {lost}, but their machines still count on them")


def is_restored(game, trouble):
    """A VM may start with its old disk, or be missing. But if its replica has more, that must be reported."""
    node, (began, ended, saved), machines = trouble.node, trouble.saved, game.lab.machines
    game.check_protection()
    machines.cut_power(node)
    machines.restore_disk(node)
    replicas = {vm["id"] for vm in game.view.vms.values() if vm.get("copy_node") == node}
    game.worlds = outcomes(game.worlds, [[replicas_go_back(replicas, clock.now())]])
    with game.lab.guests.lock:
        effects, ahead, missing, vanished = expectations(game, node, began, ended)
        removed = removed_since(game, node, began, saved)
        for vm in removed:
            game.lab.guests.history.disk(vm.id).readings.clear()
    effects.append([loses_trash(node, saved)])

    machines.repair()
    game.lab.end_suspicion()
    until(lambda: counts_on_no_lost_replica(game, node))
    delete_old_replicas(game, node, vanished)
    recover_missing(game, node, missing)
    give_up_vanished(game, node, vanished)
    newer = deepcopy(game.worlds[0])
    game.worlds = outcomes(game.worlds, [[remembers(saved)]])
    game.conclude(effects, power_cut(node, [vm.origin for vm in game.worlds[0].vms.values() if vm.nodes == {node}]))
    game.worlds = outcomes(game.worlds, [[may_return(newer)]])
    game.rewound.update(ahead)

    def are_reported():
        found = [one for one in game.lab.problems(node) if one["code"] == "disk-rewound"]
        for one in found:
            blocks_its_target(game, node, one, one["values"]["node"])

        reported = {one["subject"]["id"] for one in found}
        silent = [name for name, vm in game.view.vms.items()
                  if vm["id"] in ahead.keys() - reported and vm["node"] == node]
        need(not silent, f"{silent} went back in time and lost acknowledged writes, and no problem says so")
    until(are_reported)
    for vm in removed:
        returns_from_trash(game, node, vm, began, ended)
