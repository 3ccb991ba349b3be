# SPDX-License-Identifier: ISC
"""Machines are renamed, replaced and revoked. A new member takes the place, so the model always has three."""
from draw import Event, Needs, action
from failover import await_absence, promises, survivor, take_over
from machines import run
from waiting import Failure, need, until

MEMBERS = {"feature": "members", "alone": True, "slow": True}


def signs(game, node, line):
    game.must(node, f"{line} --key {game.lab.admin_key} --yes")


def join(game, node, options=""):
    """The new member in this place asks to join, and is admitted. The first place has the relay."""
    lab, asked = game.lab, survivor(game, node)
    lab.machines.start(node, "--seed", f"10.99.0.{asked[1]}")
    until(lambda: need(any(one["name"] == node for one in lab.get(asked, "joins")["joins"]), f"{node} does not ask"))
    signs(game, asked, f"admit {node} --own {options}{' --relay' * (node == 'n1')}")


def hand_over_disks(game, node, member):
    """The backup disks of this place now belong to that member."""
    homes = game.schedule.homes
    homes.update({disk: member for disk, home in homes.items() if home == node})


def tidy_up(game, asked, former, is_replaced):
    """As the manual asks. A revoked machine's signature of a VM's name is void."""
    if is_replaced:
        game.replaced.add(former)
    for vm in until(lambda: game.lab.listed(asked)):
        if vm.get("by_id_only"):
            game.must(vm["node"], f"rename {vm['id']} {vm['name']}")
        game.choose_replica_again(vm)


@action("admit", "revoke", **MEMBERS)
def rename_machine(draw):
    """The manual's steps. The machine keeps its VMs, which run on, and its trash and backup disks."""
    node = draw.node(draw.vm(even_held_up=True)[0])
    if draw.game.is_troubled():
        raise Needs
    for name, vm in sorted(draw.world.vms.items()):
        if vm.nodes == {node} and vm.settings["restart_elsewhere"]:
            raise Needs("restart_elsewhere", vm=name, on="False")

    def play(game):
        lab, asked = game.lab, survivor(game, node)
        lab.machines.stop_daemon(node)
        former = lab.machines.names.renew(node)
        run(lab.folder / "bin/ppn-node", "--rejoin", "--state-dir", lab.machines.state(node))
        join(game, node, f"--replaces {former}")
        if former in until(lambda: lab.states(asked)):
            signs(game, asked, f"revoke {former} --vms keep --ports keep")
        lab.end_suspicion()
        tidy_up(game, asked, former, is_replaced=True)
        game.conclude([])
    return Event(f"{node} is renamed", play)


def inventory(lab, node):
    """What this machine knows the pool to have, in the terms of `only_there`."""
    gone = lab.machines.down
    return ({("vm", vm["name"]) for vm in lab.listed(node) if vm["node"] not in gone and vm["state"] != "lost"}
            | {("trash", vm["name"]) for vm in lab.get(node, "trash")["vms"] if vm["node"] not in gone}
            | {("image", one["name"]) for one in lab.get(node, "images")["images"] if "name" in one})


def check_replicas_and_disks(game, node, listed):
    """The machine takes these along too, although the pool goes on without them."""
    replicas = {name for name, vm in game.view.vms.items() if vm.get("copy_node") == node and vm["protected"]}
    disks = {f"ppn-{disk}" for disk, home in game.schedule.homes.items() if home == node}
    named = {name.rpartition("/")[2] for kind, name in listed if kind == "backups"}
    if not replicas <= {name for kind, name in listed if kind == "replica"} or named - {"backups"} != disks:
        raise Failure(f"{node} has the replicas {replicas} and the disks {disks}, but ppn what-if lists {listed}")


def loses(node, vm_ids, ports):
    def effect(world):
        world.vms = {name: vm for name, vm in world.vms.items() if vm.id not in vm_ids}
        world.trash = {name: vm for name, vm in world.trash.items() if vm.nodes != {node}}
        for vm in [*world.vms.values(), *world.trash.values()]:
            vm.ports -= ports
            vm.stale_snapshots.pop(node, None)
    return effect


@action("revoke", "admit", weight=1.5, **MEMBERS)
def retire_machine(draw):
    """A machine is gone for good. The pool must lose exactly what `ppn what-if` has listed."""
    node = draw.node(draw.vm(even_held_up=True)[0])
    how = draw.one("how", ["revoked-while-on", "revoked-first", "revoked-later", "replaced"])
    if draw.game.is_troubled() or draw.game.has_small_disks() or not draw.lab.machines.disk_bytes:
        raise Needs

    def play(game):
        lab, asked = game.lab, survivor(game, node)
        game.check_protection()
        before, promised = until(lambda: inventory(lab, asked)), promises(game, node)
        listed = {(one["kind"], one["name"]) for one in until(lambda: lab.get(asked, f"what-if/{node}"))["only_there"]}
        check_replicas_and_disks(game, node, listed)
        homes = {name: vm for name, vm in game.view.vms.items() if vm["node"] == node}
        bare = {vm["id"] for name, vm in homes.items() if ("vm", name) in listed}
        ports = {one["port"] for one in until(lambda: lab.get(asked, "ports"))["ports"]
                 if one["node"] == node and one["vm"] not in homes}

        if how == "revoked-while-on":
            # A guest that runs on there is no longer the pool's, but the history has one line for each VM.
            lab.guests.resting = True
            game.settle()
            signs(game, asked, f"revoke {node} --vms keep --ports close")
        else:
            lab.machines.cut_power(node)
        await_absence(game, node, promised)
        if how == "revoked-while-on":
            lab.machines.cut_power(node)
            lab.guests.resting = False
        if how == "revoked-first":
            signs(game, asked, f"revoke {node} --vms kill --ports close")
        required = [vm["id"] for vm in homes.values() if vm["id"] not in bare
                    and promised.get(vm["id"], {}).get("fate") != "restarts"]
        effects = take_over(game, node, required, simply_died=True)
        if how == "revoked-later":
            signs(game, asked, f"revoke {node} --vms kill --ports close")

        def is_as_listed():
            after = inventory(lab, asked)
            shared = {one for one in listed if one[0] == "trash"} & after  # Two entries can have one name.
            expected = {one for one in listed - shared if one[0] in ("vm", "trash", "image")}
            need(before - after == expected, f"ppn what-if listed {listed}, but the pool has lost {before - after}")
        until(is_as_listed)

        former = lab.machines.names.renew(node)
        lab.machines.install_empty_disk(node)
        join(game, node, f"--replaces {former}" * (how == "replaced"))
        game.forget_disks_on(node)
        if how != "replaced":
            hand_over_disks(game, node, former)
        lab.end_suspicion()
        tidy_up(game, asked, former, is_replaced=how == "replaced")
        if ("image", "guest") in listed:
            game.must(node, f"image add {lab.folder}/guest.raw --name guest")
        if node == "n1" and lab.backups and how != "replaced":
            lab.add_destination_again()
        game.conclude(effects, loses(node, bare, ports if how != "replaced" else set()))
        game.forget_disks_on(node)
    return Event(f"{node} is lost for good, and {how.replace('-', ' ')}", play)
