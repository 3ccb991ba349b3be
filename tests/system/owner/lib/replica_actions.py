# SPDX-License-Identifier: ISC
"""What the owner does with replicas, recovery points and old disks, and the decay that a replica must repair."""
import clock
from decay import damage, disk_file, stored_byte
from draw import Command, Event, Needs, action, configures, sets
from model import nothing, only_saves
from waiting import need, until

POINT_S = 7 * clock.DAY_S - 60  # how long a recovery point lasts, less the time of one step
SYNC_REFUSAL = "too slow|too far|slower than|takes .* ms|disk space"  # A busy computer can be too slow for --sync.


def protects(draw, name, options, **settings):
    """While an accident lasts, the owner does not wait for the replica."""
    def effect(world):
        world.vms[name].protected = True
        world.vms[name].settings.update(settings)
    named = draw.view.vms[name].get("copy_on", "")
    if named.startswith("former") and named not in draw.game.replaced and not options.startswith(("--on", "--any")):
        options += " --anywhere"  # The VM had no replica when that machine left.
    waiting = " --no-wait" if draw.game.is_troubled() else ""
    return Command(f"protect {name} {options}{waiting}", effect, [name], partly=[effect],
                   refusal=SYNC_REFUSAL if settings.get("sync", draw.world.vms[name].settings["sync"]) else "")


@action("protect", weight=1.5, anytime=True)
def protect(draw):
    name, _ = draw.vm()
    every_s = draw.one("every", [5, 600])
    return protects(draw, name, f"--every {every_s}s", copy_every_s=every_s)


@action("protect", slow=True)
def protect_on(draw):
    name, _ = draw.vm()
    return protects(draw, name, f"--on {draw.target(name)}")


@action("protect", weight=0.5, slow=True)
def protect_anywhere(draw):
    return protects(draw, draw.vm()[0], "--anywhere")


@action("protect", feature="sync", anytime=True, slow=True)
def sync(draw):
    name, _ = draw.protected_vm()
    wanted = draw.one("on", [True, True, False])
    return protects(draw, name, f"--{'' if wanted else 'no-'}sync", sync=wanted)


@action("protect", feature="failover", slow=True)
def restart_elsewhere(draw):
    name, _ = draw.running_vm()
    wanted = draw.one("on", [True, True, False])
    return protects(draw, name, f"--{'' if wanted else 'no-'}restart-elsewhere", restart_elsewhere=wanted)


@action("protect", weight=0.3, anytime=True)
def protect_off(draw):
    name, _ = draw.protected_vm()

    def effect(world):
        world.vms[name].protected = False
        configures(name, sync=False, restart_elsewhere=False)(world)
    return Command(f"protect {name} --off", effect, [name])


@action("copies rm", weight=0.3, slow=True)
def copies_rm(draw):
    """The VM still exists, so PPN refuses, or else creates the replica again."""
    name, _ = draw.protected_vm()
    return Command(f"copies rm {name} --node {draw.target(name, ['replica'])} --yes", nothing, [name], refusal=".")


@action("thaw", feature="sync", anytime=True, slow=True)
def thaw(draw):
    """With automatic failover the VM would then run twice, as the manual warns."""
    def is_frozen(vm):
        return vm.nodes == {draw.lab.machines.isolated} and vm.settings["sync"] and not vm.settings["restart_elsewhere"]
    name, vm = draw.vm(is_frozen, None, even_held_up=True)
    return Command(f"thaw {name} --yes", nothing, [name], before=lambda game: game.thawed.add(vm.id))


# ---- recovery points and old disks ----

def point_content(draw, vm, unix_ms):
    """A point has everything that was written before its time. One of an old disk has that disk's last state."""
    old_disks = draw.game.old_disks.get(vm.id, {}).values()
    with draw.lab.guests.lock:
        return draw.lab.guests.history.disk(vm.id).between(unix_ms / 1000).union(*old_disks)


def recovery_point(draw):
    name, vm = draw.protected_vm()
    points = until(lambda: draw.lab.get(draw.view.vms[name]["node"], f"vms/{name}/recovery-points"))["recovery_points"]
    return name, vm, points[-1 - draw.one("age", range(len(points)))]


def restores_point(draw, line, name, content):
    """After a change of key, the earlier points are listed until the new replica is complete."""
    has_key = draw.world.vms[name].settings["encrypted"]
    return Command(line, lambda world: world.vms[name].save_and_replace_disk("before-restore-", content), [name],
                   if_interrupted=[only_saves(name, "before-restore-")],
                   refusal="larger|more than the VM" + "|current encryption key" * has_key
                   + "|the recovery point is damaged" * (draw.world.vms[name].id in draw.game.decayed))


@action("recovery-points", slow=True)
def restore_point(draw):
    name, vm, point = recovery_point(draw)
    return restores_point(draw, f"recovery-points {name} --restore {point['name']} --yes", name,
                          point_content(draw, vm, point["data_unix_ms"]))


@action("recovery-points", weight=0.5, slow=True)
def remove_point(draw):
    name, _, point = recovery_point(draw)
    return Command(f"recovery-points {name} --remove {point['name']} --yes", nothing, [name], refusal="trash")


def has_expired(lab, vm, point):
    """PPN may remove such a snapshot at any moment. That of an old disk lasts only where the trash shares it."""
    created_s = int(point["id"].replace("-", "")[:12], 16) / 1000
    is_shared = any(lab.disk_file(vm).parents[1].glob(f"*/shared-{point['id']}.qcow2"))
    return clock.now() - created_s > POINT_S and not is_shared


@action("revert", slow=True)
def revert_to_point(draw):
    """After a failover or a move, the recovery points and the old disk on the VM's new machine are snapshots."""
    name, vm = draw.vm()
    listed = draw.view.vms[name]
    points = [one for one in listed["recovery_snapshots"] if not has_expired(draw.lab, listed, one)]
    point = points[-1 - draw.one("age", range(len(points)))]
    content = point_content(draw, vm, point["created_unix_ms"])

    def reverts(world):
        world.vms[name].save_and_replace_disk("before-revert-", content)
        world.vms[name].may_grow = True
    return Command(f"revert {name} {point['name']}", reverts, [name], refusal="larger|more than the VM|ppn resize",
                   if_interrupted=[only_saves(name, "before-revert-")])


def old_disk(draw):
    """Returns the name of a VM, the trash entry with its disk from before a failover, and that disk's content."""
    def entries(vm):
        return [entry for entry in draw.view.kept
                if draw.game.ids.get(entry["name"]) == vm.id and entry["node"] in draw.game.old_disks.get(vm.id, {})
                and not entry["reason"].startswith(("a recovery point", "a snapshot"))]
    name, vm = draw.vm(entries, None)
    entry = max(entries(vm), key=lambda one: one["id"])
    # A restored machine leaves an old disk too, and the model does not know which one it is.
    if draw.game.profile.accident == "restored" and sum(one["node"] == entry["node"] for one in entries(vm)) > 1:
        raise Needs
    return name, entry, draw.game.old_disks[vm.id][entry["node"]]


@action("trash restore", alone=True, slow=True)
def open_old_disk(draw):
    """The old disk must have even the last write."""
    name, entry, content = old_disk(draw)
    lines = [f"trash restore {entry['id']} --name probe --node {entry['node']}", "start probe"]
    if draw.game.is_troubled():
        raise Needs

    def play(game):
        game.kept_disks.discard((game.ids[name], entry["node"]))
        game.inspect("the old disk", lines, lambda world: content)
    return Event(f"the old disk of {name} is opened", play)


@action("revert", slow=True)
def return_to_old_disk(draw):
    """The manual's way: the old machine gets the replica, and then the VM, which is reverted there."""
    name, entry, _ = old_disk(draw)
    role = {node: role for role, node in draw.nodes_by_role(name).items()}[entry["node"]]
    if role != "home" and draw.view.vms[name].get("copy_on") != entry["node"]:
        raise Needs("protect_on", vm=name, node=role)
    if role == "replica":
        raise Needs("move", vm=name, choice="owner", node=role)
    draw.given = dict(draw.given, vm=name, age="0")
    return revert_to_point(draw)


# ---- decay ----

@action("scrub", slow=True)
def scrub(draw):
    name, _ = draw.vm()
    return Command(f"scrub {name}", nothing, [name])


def rest(game, resting):
    game.lab.guests.resting = resting


def has_all_snapshots(game, name):
    """While a snapshot arrives, the replica's tables may point to its data, which no scrub of a replica reads."""
    snapshots = game.lab.get("n1", f"vms/{name}/snapshots")["snapshots"]
    need(all(one["copied"] for one in snapshots), f"the replica of {name} lacks a snapshot")


def repairs(draw, function, replica=False):
    """Data decays, and a scrub must restore it. A write or a crash meanwhile would hide the decay."""
    name, vm = draw.protected_vm()
    # Earlier decay may have damaged a recovery point. As a snapshot it is never replicated, and each scrub reports it.
    if vm.id in draw.game.decayed and draw.view.vms[name]["recovery_snapshots"]:
        raise Needs

    def decays(game):
        rest(game, True)
        game.settle()
        game.lab.must("n1", f"protect {name}")
        until(lambda: has_all_snapshots(game, name))
        game.scrubs_clean(name)
        game.decayed.add(vm.id)
        disk = disk_file(game.lab, name, replica)
        damage(game.lab, function, disk, f"guest:{stored_byte(disk, draw.random)}")

    def is_repaired(game):
        game.scrubs_clean(name)
        rest(game, False)
    return Command(f"scrub {name}", nothing, [name], before=decays, afterwards=is_repaired,
                   says="Repaired the replica" if replica else "from the replica", undisturbed=True)


DECAY = {"feature": "decay", "alone": True, "slow": True}


@action("scrub", **DECAY)
def flipped_bit(draw):
    return repairs(draw, "flip_bit")


@action("scrub", **DECAY)
def bad_sector(draw):
    return repairs(draw, "bad_sector")


@action("scrub", **DECAY)
def decayed_replica(draw):
    return repairs(draw, draw.one("damage", ["flip_bit", "bad_sector"]), replica=True)


@action("start", **DECAY)
def corrupt_table(draw):
    """A bit flips in the L1 table, and the VM crashes. Starting it anyway must lose nothing."""
    name, vm = draw.running_vm()

    def decays(game):
        game.decayed.add(vm.id)
        damage(game.lab, "flip_bit", disk_file(game.lab, name), "l1:0+3")
        game.lab.machines.freeze_qemu(game.view.vms[name]["id"])
        game.lab.must("n1", f"kill {name}")
        until(lambda: need(game.lab.vm("n1", name).get("disk_corrupt"), f"the damage to {name} is not found"))
    return Command(f"start {name} --accept-damage --yes", sets(name, running={True}), [name], before=decays,
                   undisturbed=True)
