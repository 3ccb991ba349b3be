# SPDX-License-Identifier: ISC
"""What the owner may expect of a pool. This file does no I/O.

A World is one state of the pool. A command that was interrupted, or two that ran at once, can leave several. The test
keeps all that are possible, and drops those that an observation contradicts. It fails when none is left.

The content of a disk is a set of states from history.py, because a guest writes while it is being copied.
"""
from copy import deepcopy
from dataclasses import dataclass, field, replace
from itertools import permutations

from history import EMPTY, FOREVER

NODES = ("n1", "n2", "n3")
MIB = 1 << 20
# The fields of a VM in the API that the model follows, with their values after `ppn run`.
SETTINGS = {"memory_bytes": 32 * MIB, "vcpus": 1, "disk_bytes": 32 * MIB, "data_disks": [], "thin": False, "group": "",
            "private": False, "restart": "always", "encrypted": False, "copy_every_s": 0, "sync": False,
            "restart_elsewhere": False, "update": "off", "tags": [], "priority": 0, "io_limit_bytes_per_s": 0,
            "iops_limit": 0, "min_memory_bytes": 0, "no_internet": False, "outbound": [], "no_backup": False}
DISK_SIZES = ("disk_bytes", "data_disks")
VERSIONED = ("running", "settings", "protected", "ports")


@dataclass
class Vm:
    origin: str  # its first name, which no other VM ever has
    nodes: set  # it is on one of these
    id: str = ""
    running: set = field(default_factory=lambda: {True})  # both values, if both are right
    settings: dict = field(default_factory=SETTINGS.copy)
    protected: bool = True
    ports: set = field(default_factory=set)
    snapshots: dict = field(default_factory=dict)  # name: content

    # What a failover may undo:
    versions: list = field(default_factory=list)  # (name, its VERSIONED fields, until when)
    removed_snapshots: dict = field(default_factory=dict)
    copied_snapshots: set = field(default_factory=set)
    stale_snapshots: dict = field(default_factory=dict)  # node: those of the replica that its read-only disk has kept
    replica_restored: float = 0  # until a later update, PPN does not know which snapshots the replica has lost
    unsure_snapshots: set = field(default_factory=set)  # these may be missing from the next view

    # Its disk in the current step:
    during: frozenset = frozenset()  # the states that it went through
    last: frozenset = frozenset()  # those after the guest's last write
    put: frozenset = None  # the content that a command has given it, which the guest must find
    passed: frozenset = frozenset()  # contents that were replaced again
    may_grow: bool = False  # the new content may bring larger or more disks with it

    def content(self):
        return self.during | (self.put or frozenset())

    def replace_disk(self, content):
        self.passed, self.put = self.passed | (self.put or frozenset()), content

    def save_disk(self, prefix):
        taken = [int(one.rpartition("-")[2]) for one in self.snapshots if one.startswith(prefix)]
        self.snapshots[f"{prefix}{max(taken, default=0) + 1}"] = self.last | (self.put or frozenset())

    def save_and_replace_disk(self, prefix, content):
        self.save_disk(prefix)
        self.replace_disk(content)

    def version(self):
        return deepcopy({key: getattr(self, key) for key in VERSIONED})

    def duplicate(self, name, snapshot=None):
        """The VM that a clone, an export or a backup of this one gives. It is protected as a new VM is."""
        return Vm(name, set(NODES), put=self.snapshots[snapshot] if snapshot else self.content(),
                  settings=dict(self.settings, copy_every_s=0, sync=False, restart_elsewhere=False))

    def differences(self, name, seen):
        allowed = {key: [value] for key, value in self.settings.items()}
        if self.may_grow:
            for key in DISK_SIZES:
                allowed[key].append(max(seen[key], self.settings[key]))
        allowed.update(protected=[self.protected], ports=[sorted(self.ports)], node=sorted(self.nodes),
                       running=sorted(self.running),
                       snapshots=[sorted(self.snapshots.keys() - (self.unsure_snapshots - set(seen["snapshots"])))])
        return [f"{key} of {name}: expected {' or '.join(map(repr, values))}, found {seen[key]!r}"
                for key, values in allowed.items() if seen[key] not in values]

    def misreading(self, readings, has_read):
        """(what the guest found, what it should have found), or None if this VM explains all readings."""
        for reading in readings:
            if reading.is_jump and reading.state not in self.passed | (self.put or frozenset()):
                return reading.state, self.put or reading.expected
        if self.put and has_read and not any(reading.state in self.put for reading in readings):
            return readings[0].state, self.put
        return None


@dataclass
class World:
    vms: dict = field(default_factory=dict)  # name: Vm
    trash: dict = field(default_factory=dict)  # name: Vm
    exports: dict = field(default_factory=dict)  # file: Vm
    backups: list = field(default_factory=list)  # Vm, the oldest first
    evictable: bool = False  # a disk has been full, so PPN may have emptied the trash

    def begin_step(self, history, began):
        for name, vm in [*self.vms.items(), *self.trash.items()]:
            vm.during, vm.last = history.disk(vm.id).between(began), history.disk(vm.id).without_loss()
            vm.versions.append((name, vm.version(), FOREVER))

    def differences(self, view):
        """Compares this with a View of lab.py."""
        trash = sorted(name for name in self.trash if not self.evictable or name in (view.trash or ()))
        found = [f"{what}: expected {expected}, found {seen}" for what, expected, seen in (
            ("VMs", sorted(self.vms), sorted(view.vms)),
            ("trash", trash, trash if view.trash is None else sorted(view.trash)),
            ("exports", sorted(self.exports), sorted(view.exports)),
            ("backups", len(self.backups), len(view.backups))) if expected != seen]

        for name in sorted(self.vms.keys() & view.vms.keys() - view.away):
            found += self.vms[name].differences(name, view.vms[name])
        return found

    def learn(self, view, now):
        """Takes from a view that fits what was the pool's choice, and ends the step."""
        if view.trash is not None:
            self.trash = {name: self.trash[name] for name in view.trash}
        for vm in [*self.vms.values(), *self.trash.values()]:
            vm.during = vm.last = vm.passed = frozenset()
            vm.put, vm.may_grow = None, False

        for name, vm in self.vms.items():
            seen = view.vms[name]
            if name not in view.away:
                vm.id, vm.nodes, vm.running = seen["id"], {seen["node"]}, {seen["running"]}
                vm.stale_snapshots.pop(seen["node"], None)
                vm.settings.update({key: seen[key] for key in DISK_SIZES})
                vm.snapshots = {one: vm.snapshots[one] for one in seen["snapshots"]}
                is_current = seen["copy_unix_ms"] / 1000 >= vm.replica_restored
                vm.copied_snapshots, vm.unsure_snapshots = seen["copied_snapshots"] if is_current else set(), set()
            vm.versions = [(old_name, version, min(until, now)) for old_name, version, until in vm.versions
                           if until > seen["copy_unix_ms"] / 1000 and (old_name, version) != (name, vm.version())]


def new_vm(name, **settings):
    return Vm(name, set(NODES), settings=dict(SETTINGS, **settings), put=EMPTY)


def nothing(world):
    pass


def only_saves(name, prefix):
    """A revert or a restore that is cancelled keeps the snapshot that it has already taken."""
    return lambda world: world.vms[name].save_disk(prefix)


def after(world, effect):
    """The worlds that an effect leaves. An effect changes its argument, or returns a list of worlds."""
    world = deepcopy(world)
    try:
        return effect(world) or [world]
    except KeyError:  # It needs a VM or a snapshot that this world does not have.
        return []


def distinct(worlds):
    return [world for index, world in enumerate(worlds) if world not in worlds[:index]]


def outcomes(worlds, events):
    """The worlds after events that came in any order. An event is the list of the effects that it may have had."""
    found = []
    for order in permutations(events):
        reached = worlds
        for effects in order:
            reached = [new for world in reached for effect in effects for new in after(world, effect)]
        found += reached
    return distinct(found)


def power_cut(node, busy=()):
    """The VMs in `busy` were being handled, so the cut may have met them elsewhere, or while they were off."""
    def effect(world):
        for name, vm in world.vms.items():
            if vm.settings["restart"] == "always":
                continue
            if name in busy or vm.origin in busy:
                vm.running = {True, False}
            elif vm.nodes == {node}:
                vm.versions.append((name, vm.version(), FOREVER))
                vm.running = {False}
    return effect


def keeps_replicas(node, vm_ids):
    """These replicas keep their present snapshots, because PPN can neither update nor delete them."""
    def effect(world):
        for vm in (vm for vm in world.vms.values() if vm.id in vm_ids):
            vm.stale_snapshots[node] = united(vm.stale_snapshots.get(node, {}), vm.removed_snapshots, vm.snapshots)
    return effect


def united(*lists):
    """The snapshots of all lists. One may have several contents, because its name may have been used again."""
    return {name: frozenset().union(*(one.get(name, ()) for one in lists)) for name in set().union(*lists)}


def on_stale_replicas(vm):
    """The VM on each of its possible nodes that has a stale replica. Only there can it regain lost snapshots."""
    for node in sorted(vm.nodes & vm.stale_snapshots.keys()):
        stale = {name: one for name, one in vm.stale_snapshots[node].items() if name not in vm.copied_snapshots}
        yield replace(vm, nodes={node}, snapshots=united(vm.snapshots, stale),
                      unsure_snapshots=vm.unsure_snapshots | stale.keys())


def restricted(settings, newer):
    """A failover keeps the restrictions of newer settings that it knows of. No rule of a run covers another one."""
    result = dict(settings, no_internet=settings["no_internet"] or newer["no_internet"],
                  outbound=[rule for rule in settings["outbound"] if rule in newer["outbound"]])
    return dict(result, private=result["private"] or has_firewall(result))


def has_firewall(settings):
    return settings["no_internet"] or bool(settings["outbound"])


def goes_back(vm_id, nodes, content):
    """The VM continues on one of these nodes with this content, and may lose the changes that were not confirmed."""
    def effect(world):
        name = {vm.id: name for name, vm in world.vms.items()}[vm_id]
        vm = world.vms.pop(name)
        versions = [(name, vm.version(), FOREVER), *vm.versions]

        vm.snapshots = united(vm.snapshots, vm.removed_snapshots)
        vm.unsure_snapshots = (vm.snapshots.keys() - vm.copied_snapshots) | vm.removed_snapshots.keys()
        vm.nodes, vm.versions, vm.removed_snapshots = set(nodes), [], {}
        vm.replace_disk(content)

        # Whether the VM should run also spreads by gossip, so it can be newer than the replica's settings.
        worlds, running = [], vm.running
        for old_name, version, _ in versions:
            for settings in distinct([restricted(version["settings"], known["settings"]) for _, known, _ in versions]):
                vars(vm).update(version, running=version["running"] | running, settings=settings)
                for placed in (vm, *on_stale_replicas(vm)):
                    worlds.append(deepcopy(world))
                    worlds[-1].vms[old_name] = deepcopy(placed)
        return distinct(worlds)
    return effect
