# SPDX-License-Identifier: ISC
"""What the owner does with a VM, its snapshots and its backups. draw.py explains how to add an action."""
import json
from copy import deepcopy

from draw import Command, Event, Needs, action, adds, configures, sets
from history import DISKS
from model import MIB, NODES, SETTINGS, has_firewall, new_vm, nothing, only_saves, power_cut
from waiting import need, until

VMS_MAX = 3
PORTS_MAX = 8  # of one VM
TRASH_MAX = 3  # PPN may delete older ones automatically
RULES = ["10.99.0.8:9100", "10.99.7.0/24"]  # in the order in which the API lists them


def has_space_for_vm(draw):
    if len(draw.world.vms) >= VMS_MAX:
        raise Needs("rm", vm=max(draw.world.vms, key=lambda name: draw.world.vms[name].id))


# ---- power ----

@action("run", anytime=True)
def run(draw):
    has_space_for_vm(draw)
    name, every_s = draw.name("vm"), draw.one("every", [0, 5, 600])
    encrypted, thin, data_disk = draw.has("encryption"), draw.has("thin"), draw.has("data-disks")
    sync, automatic = draw.has("sync"), draw.has("failover")
    # On a small machine, a thin disk is larger than the machine's.
    disk = 1024 if thin and draw.game.has_small_disks() else 32

    options = [f"--{'' if encrypted else 'no-'}encrypt"]
    options += [option for option, wanted in (("--thin", thin), ("--data-disk 16M", data_disk), ("--sync", sync),
                                              ("--restart-elsewhere", automatic),
                                              (f"--replica-every {every_s}s", every_s))
                if wanted]
    if draw.has("windows"):  # The guest has a driver only for virtio.
        options.append("--windows --virtio --no-tpm --cpus 1")
    vm = new_vm(name, encrypted=encrypted, thin=thin, disk_bytes=disk * MIB, data_disks=[16 * MIB] * data_disk,
                sync=sync, restart_elsewhere=automatic, copy_every_s=every_s)
    if draw.has("tuning"):  # Only a QEMU that is started with a minimum has its balloon managed.
        options.append("--min-memory 24M --priority 5")
        vm.settings.update(min_memory_bytes=24 * MIB, priority=5)
    if draw.has("firewall"):
        options.append(f"--no-internet --outbound {RULES[0]}")
        vm.settings.update(no_internet=True, outbound=RULES[:1], private=True)
    return Command(f"run guest --name {name} --memory 32M --disk {disk}M --allow-emulation {' '.join(options)}",
                   adds(name, lambda world: deepcopy(vm)), [name])


@action("stop", anytime=True)
def stop(draw):
    name, _ = draw.running_vm()
    return Command(f"stop {name}", sets(name, running={False}), [name])


@action("kill", anytime=True)
def kill(draw):
    name, _ = draw.running_vm(even_held_up=True)
    return Command(f"kill {name}", sets(name, running={False}), [name])


@action("kill", alone=True, slow=True)
def qemu_crash(draw):
    name, _ = draw.running_vm()
    return Command(f"kill {name}", sets(name, running={False}), [name], undisturbed=True,
                   before=lambda game: game.lab.machines.freeze_qemu(game.view.vms[name]["id"]))


@action("start", weight=0.3, anytime=True)
def start(draw):
    is_any_stopped = any(False in vm.running for vm in draw.world.vms.values())
    name, _ = draw.vm(lambda vm: False in vm.running, None if is_any_stopped else "stop")
    return Command(f"start {name}", sets(name, running={True}), [name])


@action("restart", anytime=True)
def restart(draw):
    name, _ = draw.running_vm()
    return Command(f"restart {name}", sets(name, running={True}), [name], partly=[sets(name, running={False})])


@action(alone=True, anytime=True, slow=True)
def write(draw):
    """The guest writes single sectors all the time. These writes make its disk file grow."""
    name, vm = draw.running_vm()
    first, mib = draw.one("first", [0, 4, 8]), draw.one("mib", [1, 4])
    return Event(f"the guest of {name} writes {mib} MiB", lambda game: game.fill(name, first, mib))


# ---- settings ----

@action("rename", anytime=True)
def rename(draw):
    (name, _), new = draw.vm(), draw.name("renamed")
    return Command(f"rename {name} {new}", adds(new, lambda world: world.vms.pop(name)), [name, new])


@action("resize", anytime=True)
def resize(draw):
    name, vm = draw.vm()
    memory, cpus = draw.one("memory", [32, 40]), draw.one("cpus", [1, 1, 2])
    disk = vm.settings["disk_bytes"] // MIB + draw.one("grow", [1, 8])
    return Command(f"resize {name} --memory {memory}M --cpus {cpus} --disk {disk}M",
                   configures(name, memory_bytes=memory * MIB, vcpus=cpus, disk_bytes=disk * MIB), [name])


@action("resize", feature="data-disks", anytime=True)
def data_disk(draw):
    name, vm = draw.vm()
    disks = vm.settings["data_disks"]
    number = draw.one("number", range(1, min(len(disks) + 2, DISKS)))
    if number > len(disks):
        return Command(f"resize {name} --data-disk 16M", configures(name, data_disks=[*disks, 16 * MIB]), [name])

    grown = [size + 4 * MIB * (index == number) for index, size in enumerate(disks, 1)]
    return Command(f"resize {name} --data-disk {number}={grown[number - 1] // MIB}M",
                   configures(name, data_disks=grown),
                   [name])


@action("change", feature="thin", anytime=True, slow=True)
def thin(draw):
    name, vm = draw.vm(lambda vm: vm.settings["disk_bytes"] < 1024 * MIB, None)
    wanted = not vm.settings["thin"]
    return Command(f"change {name} --{'' if wanted else 'no-'}thin", configures(name, thin=wanted), [name])


@action("change", anytime=True)
def change(draw):
    name, vm = draw.vm()
    group, private = draw.one("group", ["", "office", "shop"]), not vm.settings["private"] or has_firewall(vm.settings)
    rule = draw.one("restart", ["always"] if "failover" in draw.game.profile.features else ["always", "never"])
    return Command(f"change {name} {'--group ' + group if group else '--no-group'} "
                   f"--{'' if private else 'no-'}private --restart {rule} --no-tag --tag {rule}",
                   configures(name, group=group, private=private, restart=rule, tags=[rule]), [name])


@action("change", feature="firewall", alone=True, anytime=True)
def firewall(draw):
    (name, _), no_internet = draw.vm(), draw.one("no_internet", [False, True])
    rules = RULES[:draw.one("rules", range(len(RULES) + 1))]
    options = " ".join(f"--outbound {rule}" for rule in rules) or "--no-outbound"
    return Command(f"change {name} --private --{'no-' if no_internet else ''}internet {options}",
                   configures(name, no_internet=no_internet, outbound=rules, private=True), [name])


@action("change", anytime=True)
def priority(draw):
    (name, _), wanted = draw.vm(), draw.one("priority", [0, 1, 100])
    return Command(f"change {name} --priority {wanted}", configures(name, priority=wanted), [name])


@action("change", anytime=True)
def min_memory(draw):
    """The guests have no balloon driver, but their QEMUs get a different device, which moves must keep."""
    (name, _), mib = draw.vm(), draw.one("mib", [0, 16, 24, 32])
    return Command(f"change {name} --min-memory {mib}M", configures(name, min_memory_bytes=mib * MIB), [name])


@action("change", anytime=True)
def io_limits(draw):
    """The limits delay the guest's large writes, so that other actions meet requests that wait in QEMU."""
    name, _ = draw.vm()
    mib, operations = draw.one("mib", [0, 2, 50]), draw.one("operations", [0, 200])
    return Command(f"change {name} --io-limit {mib}M --iops-limit {operations}",
                   configures(name, io_limit_bytes_per_s=mib * MIB, iops_limit=operations), [name])


@action("change", feature="windows", alone=True, slow=True)
def virtio(draw):
    """The VM does not restart in between, because its guest cannot use SATA. Its later boots show the result."""
    name, _ = draw.running_vm()
    seen = draw.view.vms[name]

    def play(game):
        for option, stage in (("--no-virtio", "off"), ("--virtio", "prepare"), ("--virtio", "on")):
            game.must(seen["node"], f"change {name} {option}")
            until(lambda: need(game.lab.vm(seen["node"], name)["virtio"] == stage, f"{name} is not at stage {stage}"))
        game.conclude([])

    if draw.game.is_troubled() or not seen["saw_virtio"]:
        raise Needs
    return Event(f"{name} leaves virtio, and takes both stages again", play)


@action("apply", weight=0.5, alone=True, slow=True)
def apply(draw):
    name, _ = draw.vm()
    tag, file = draw.name("tag"), draw.lab.folder / "pool.yaml"
    file.write_text(json.dumps({"vms": {name: {"tags": [tag]}}}))
    return Command(f"apply {file}", configures(name, tags=[tag]), [name], has_plan=True)


@action("update", weight=0.5, anytime=True)
def update(draw):
    """These guests have no login, so only the schedule is played. tests/system/app plays the updates."""
    name, vm = draw.vm()
    every, word = ("night", "nightly") if vm.settings["update"] == "off" else ("never", "off")
    return Command(f"update {name} --every {every}", configures(name, update=word), [name])


@action("keyboard", weight=0.3, anytime=True, slow=True)
def keyboard(draw):
    name, _ = draw.vm()
    return Command(f"keyboard {name} {draw.one('layout', ['de', 'us'])}", nothing, [name])


@action("notes", weight=0.3, anytime=True, slow=True)
def notes(draw):
    (name, _), text = draw.vm(), draw.name("note")
    return Command(f"notes {name} {text}", nothing, [name])


@action("publish", weight=0.5)
def publish(draw):
    (name, _), port = draw.vm(), 8000 + draw.game.step
    # In the plain mesh, a machine has no address of its own, so the port needs --on.
    is_elsewhere = draw.one("elsewhere", [True, "encryption" not in draw.game.profile.features])
    where = f" --on {draw.node(name)}" if is_elsewhere else ""
    return Command(f"publish {name} {port}:80{where}", lambda world: world.vms[name].ports.add(port), [name])


@action("unpublish", weight=0.5)
def unpublish(draw):
    name, vm = draw.vm(lambda vm: vm.ports, "publish")
    port = min(vm.ports)
    return Command(f"unpublish {name} {port}", lambda world: world.vms[name].ports.remove(port), [name])


@action("publish", "unpublish", weight=0.3, feature="encryption", alone=True, slow=True)
def internal_domain(draw):
    """The domain stays internal when each machine repeats the command without the option. Its port in the office needs
    the real mesh, which the runs with encryption have."""
    name, _ = draw.vm(lambda vm: len(vm.ports) <= PORTS_MAX - 2)
    public, domain = draw.node(name), f"{draw.name('app')}.test"

    def is_listed_as_internal(game, node):
        found = [one["internal"] for one in game.lab.get(node, "ports")["ports"] if one["domain"] == domain]
        need(found == [True], f"for {domain}, {node} lists internal={found}")

    def play(game):
        for node in NODES:
            (game.lab.folder / "nodes" / node / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        game.must("n1", f"publish {name} --domain {domain} --internal --on {public}")
        for node in NODES:
            until(lambda node=node: is_listed_as_internal(game, node))
            game.must(node, f"publish {name} --domain {domain}")
            is_listed_as_internal(game, node)
        for what in (domain, 443):
            game.must("n1", f"unpublish {name} {what}")
        game.conclude([])

    if draw.game.is_troubled():
        raise Needs
    return Event(f"{name} has the internal domain {domain} for a while", play)


@action("encrypt", feature="encryption", slow=True)
def encrypt(draw):
    name, vm = draw.vm()
    option = " --new-key" if vm.settings["encrypted"] else ""
    return Command(f"encrypt {name}{option} --yes", configures(name, encrypted=True), [name],
                   refusal="larger|ppn resize" + "|its snapshot recovery-.* cannot be copied" * bool(draw.game.decayed))


@action("encryption rotate", weight=0.3, feature="encryption", alone=True, slow=True)
def rotate_key(draw):
    """Every VM and replica gets its key wrapped again."""
    def is_rewrapped(game):
        state = game.lab.get("n1", "encryption")
        need(not state["old_key_vms"] and not state.get("next_key_id")
             and not any(one["behind"] for one in state["nodes"]),
             f"something keeps the old key: {state}")

    def play(game):
        game.lab.with_recovery_phrase("n1", "encryption rotate --yes")
        until(lambda: is_rewrapped(game))
        game.conclude([])

    if draw.game.is_troubled():
        raise Needs
    return Event("n1: ppn encryption rotate", play)


# ---- snapshots, clones and files ----

@action("image rm", weight=0.2, slow=True)
def image_rm(draw):
    """A machine must keep an image that a VM is built on. The later steps show whether it has."""
    name, _ = draw.vm(lambda vm: vm.origin.startswith("vm") and not vm.settings["encrypted"], None)
    return Command("image rm guest", nothing, [name], refusal=".", on_own_machine=True)


@action("snapshot", anytime=True)
def snapshot(draw):
    (name, _), new = draw.vm(lambda vm: len(vm.snapshots) < 4, "snapshot_rm"), draw.name("snapshot")
    return Command(f"snapshot {name} {new}",
                   lambda world: world.vms[name].snapshots.update({new: world.vms[name].content()}), [name])


@action("revert", anytime=True)
def revert(draw):
    name, target = draw.snapshot()

    def reverts(world):
        world.vms[name].save_and_replace_disk("before-revert-", world.vms[name].snapshots[target])
    return Command(f"revert {name} {target}", reverts, [name], if_interrupted=[only_saves(name, "before-revert-")])


@action("snapshot rm", anytime=True)
def snapshot_rm(draw):
    name, target = draw.snapshot()

    def removes(world):
        vm = world.vms[name]
        vm.removed_snapshots[target] = vm.removed_snapshots.get(target, frozenset()) | vm.snapshots.pop(target)
    return Command(f"snapshot rm {name} {target} --yes", removes, [name], destroys=[(name, target)])


@action("clone", weight=0.7)
def clone(draw):
    has_space_for_vm(draw)
    (name, vm), new = draw.vm(), draw.name("clone")
    source, option = draw.source(vm)
    return Command(f"clone {name} {new}{option}", adds(new, lambda world: world.vms[name].duplicate(new, source)),
                   [name, new])


@action("export", weight=0.4)
def export(draw):
    (name, vm), file = draw.vm(), draw.name("export")
    source, option = draw.source(vm)
    return Command(f"export {name} {file}{option}",
                   lambda world: world.exports.update({file: world.vms[name].duplicate(file, source)}), [name])


@action("import", weight=0.5)
def import_(draw):
    file, new = draw.one("file", sorted(draw.world.exports), "export"), draw.name("imported")
    has_space_for_vm(draw)

    def make(world):
        vm = world.exports[file].duplicate(new)
        vm.settings.update(group=SETTINGS["group"], outbound=[])
        return vm
    return Command(f"import {file} --name {new} --allow-emulation", adds(new, make), [new])


# ---- backups ----

def lists_backups(game):
    until(game.lab.is_idle)
    until(game.lab.list_backups)


def backups_of(draw, vm):
    return [index for index, stored in enumerate(draw.world.backups) if stored.id == vm.id]


@action("backup", feature="backups")
def backup(draw):
    name, _ = draw.vm()

    def stores(world):
        vm = world.vms[name]
        world.backups.append(vm.duplicate(vm.origin))
        vars(world.backups[-1]).update(id=vm.id, ports=set(vm.ports), settings=dict(vm.settings))
    return Command(f"backup {name} --to {draw.lab.destination} --system-disk --yes", stores, [name],
                   afterwards=lists_backups)


@action("restore", feature="backups")
def restore(draw):
    index, new = draw.one("backup", range(len(draw.world.backups)), "backup"), draw.name("restored")
    has_space_for_vm(draw)

    def make(world):
        stored = world.backups[index]
        vm = stored.duplicate(new)
        vm.settings = dict(stored.settings)  # Unlike a clone, it keeps the settings of its replica.
        if all(other.origin != stored.origin for other in world.vms.values()):
            vm.ports = stored.ports.difference(*(other.ports for other in world.vms.values()))
        return vm
    return Command(draw.lab.restore_line(index, new), adds(new, make), [new])


@action("restore", feature="backups", slow=True)
def restore_in_place(draw):
    name, vm = draw.vm(lambda vm: backups_of(draw, vm), "backup")
    index = draw.one("backup", backups_of(draw, vm))
    return Command(f"restore {name} --from {draw.lab.destination} --at {draw.lab.backups[index]['id'][:8]} "
                   "--in-place --yes",
                   lambda world: world.vms[name].save_and_replace_disk("before-restore-", world.backups[index].put),
                   [name], if_interrupted=[only_saves(name, "before-restore-")], refusal="key|encrypted|larger")


@action("prove", weight=0.5, feature="backups", slow=True)
def prove(draw):
    name, _ = draw.vm(lambda vm: backups_of(draw, vm), "backup")
    return Command(f"prove {name} --from {draw.lab.destination}", nothing, [name])


@action("backups", weight=0.3, feature="backups", alone=True, slow=True)
def verify_backups(draw):
    draw.one("backup", range(len(draw.world.backups)), "backup")
    return Command(f"backups --from {draw.lab.destination} --verify", nothing, [], afterwards=lists_backups)


# ---- the trash ----

def disks_of(name, vm):
    return [(name, one) for one in [None, *sorted(vm.snapshots)]]


@action("rm", weight=0.3)
def rm(draw):
    if len(draw.world.trash) >= TRASH_MAX:
        raise Needs("trash_empty")
    name, vm = draw.vm()

    def removes(world):
        world.trash[name] = world.vms.pop(name)
    return Command(f"rm {name} --yes", removes, [name], partly=[sets(name, running={False})],
                   destroys=disks_of(name, vm))


@action("rm", weight=0.1, slow=True)
def purge(draw):
    name, vm = draw.vm()

    def deletes(world):
        del world.vms[name]

    def only_removes(world):
        world.trash[name] = world.vms.pop(name)
    return Command(f"rm {name} --purge --yes", deletes, [name], partly=[sets(name, running={False}), only_removes],
                   destroys=disks_of(name, vm))


def trashed(draw):
    """Returns a name, and the arguments that choose that entry, although an old disk may have the same name."""
    name = draw.one("entry", sorted(draw.world.trash), "rm")
    node, = draw.world.trash[name].nodes
    return name, f"{draw.world.trash[name].id} --node {node}"


@action("trash restore", weight=0.5)
def trash_restore(draw):
    name, entry = trashed(draw)
    has_space_for_vm(draw)

    def restores(world):
        world.vms[name] = world.trash.pop(name)
        world.vms[name].running = {False}
    return Command(f"trash restore {entry}", restores, [name])


@action("trash empty", weight=0.3)
def trash_empty(draw):
    name, entry = trashed(draw)

    def deletes(world):
        del world.trash[name]
    return Command(f"trash empty {entry} --yes", deletes, [name])


# ---- other machines ----

@action("move", weight=2, anytime=True)
def move(draw):
    name, vm = draw.vm(even_held_up=draw.lab.machines.are_all_there())
    home, = vm.nodes
    if draw.one("choice", ["ppn", "owner", "owner"]) == "ppn":
        nodes, target = set(NODES) - {home}, ""
    else:
        nodes = {draw.target(name)}
        target = f" {min(nodes)}"

    # If another machine has space, there is always a way off a full one.
    escapes = draw.game.full_node() == home and draw.game.has_space_for(name, nodes)
    option = " --restart" if draw.one("restart", [False, False, True]) else ""

    def hears_voters():
        """A machine that has just started refuses a move for a moment."""
        cause = draw.lab.vm(home, name).get("reason_advice", {}).get("cause_code")
        need(cause != "unconfirmed", f"{name} keeps waiting for its voters")
    return Command(f"move {name}{target} --yes{option}", sets(name, nodes=nodes), [name], has_plan=True,
                   is_promised=escapes, before=lambda game: escapes and until(hears_voters))


def uncordon(game, node):
    until(game.lab.is_idle)
    game.must(node, f"uncordon {node}")
    until(lambda: need(not any(one["cordoned"] for asked in NODES for one in game.lab.get(asked, "nodes")["nodes"]),
                       f"{node} stays cordoned"))


@action("drain", "uncordon", weight=0.5, alone=True, slow=True)
def drain(draw):
    node, = draw.vm()[1].nodes
    names = [name for name, vm in draw.world.vms.items() if vm.nodes == {node}]

    def spreads(nodes):
        def effect(world):
            for name in names:
                world.vms[name].nodes = nodes
        return effect
    return Command(f"drain {node} --yes", spreads(set(NODES) - {node}), names, partly=[spreads(set(NODES))],
                   afterwards=lambda game: uncordon(game, node), has_plan=True)


@action("vms-off", weight=0.3, alone=True, slow=True)
def reboot(draw):
    """The machine shuts down as it does for a reboot. Its VMs then run again, except those with --restart never."""
    node, = draw.vm()[1].nodes

    def play(game):
        game.must(node, "vms-off")
        game.lab.machines.shut_down(node)
        game.repair(last=power_cut(node))

    if draw.game.is_troubled():
        raise Needs
    return Event(f"{node} reboots", play)


@action("cordon", "uncordon", weight=0.2, alone=True, slow=True)
def cordon(draw):
    """A cordoned machine keeps its VMs and replicas."""
    node = draw.node(draw.vm()[0])

    def play(game):
        game.must(node, f"cordon {node}")
        game.check_protection()
        uncordon(game, node)
    return Event(f"{node} is cordoned for a while", play)
