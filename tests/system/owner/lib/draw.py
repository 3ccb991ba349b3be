# SPDX-License-Identifier: ISC
"""How an action is declared, and how it makes its choices.

An action is a function that gets a Draw, and returns a Command or an Event. It makes every choice through the Draw,
which records it. A step can therefore be written as a line such as "resize vm=vm1 grow=8", and played again from that.
"""
from dataclasses import dataclass, field
from typing import Callable

from model import NODES, nothing

ACTIONS = {}
ROLES = ("home", "replica", "third")
MAIN_VM_SHARE = 0.7


@dataclass
class Action:
    function: Callable
    commands: tuple  # the commands of ppn that it runs
    weight: float = 1  # how often it is drawn. With 0, only when the plan or another action asks for it
    feature: str = ""  # it is drawn only in runs that have this feature
    alone: bool = False  # no second command is typed meanwhile
    anytime: bool = False  # it is also drawn while a machine is away, or before one is restored
    slow: bool = False  # it is left out of --quick


def action(*commands, **traits):
    def add(function):
        ACTIONS[function.__name__.strip("_")] = Action(function, commands, **traits)
        return function
    return add


class Needs(Exception):
    """The pool has nothing to apply the action to. The arguments are an action that helps, if any, and its choices."""

    def __init__(self, helper=None, **choices):
        self.helper, self.choices = helper, choices


@dataclass
class Command:
    line: str  # the arguments of ppn
    effect: Callable  # what it does to a World, if it succeeds
    vms: list  # the names that it is about
    partly: list = field(default_factory=list)  # other effects that it may have if it fails
    destroys: list = field(default_factory=list)  # (VM, snapshot or None): these disks are read first
    before: Callable = nothing  # These two get the Game.
    afterwards: Callable = nothing
    says: str = ""  # text that it must print if it succeeds
    refusal: str = ""  # a pattern for the failures that the manual describes
    has_plan: bool = False  # it takes --dry-run, and must succeed if that does
    is_promised: bool = False  # it must succeed even while an accident lasts
    on_own_machine: bool = False  # it is typed on the machine of its first VM
    undisturbed: bool = False  # no accident may happen meanwhile
    if_interrupted: list = field(default_factory=list)  # like `partly`, but only if an accident happens meanwhile


@dataclass
class Event:
    """A step that is more than one command. `play` gets the Game, and must leave it settled."""
    text: str
    play: Callable


class Draw:
    def __init__(self, game, random, given, prefer=()):
        self.game, self.random, self.given, self.prefer = game, random, given, prefer
        self.world, self.view, self.lab = game.worlds[0], game.view, game.lab
        self.chosen = {}

    def one(self, key, options, helper=None, **choices):
        options = list(options)
        if key in self.given:
            options = [option for option in options if str(option) == self.given[key]]
        if not options:
            raise Needs(helper, **choices)
        self.chosen[key] = self.random.choice(options)
        return self.chosen[key]

    def name(self, prefix):
        self.chosen["name"] = self.given.get("name", f"{prefix}{self.game.step}")
        return self.chosen["name"]

    def has(self, feature):
        """The first VM has all features of the run, and most others do."""
        if feature not in self.game.profile.features:
            return False
        return self.one(feature, [True, True, True, False] if self.world.vms or feature in self.given else [True])

    def vm(self, suits=lambda vm: True, helper="run", even_held_up=False):
        """Returns a name and its Vm. A run concentrates on its oldest VM, so that features meet there."""
        names = [name for name, vm in sorted(self.world.vms.items(), key=lambda pair: pair[1].id)
                 if name not in self.view.away and (even_held_up or not self.game.is_held_up(name))]
        main = [name for name in names if name in self.prefer] or names[:1]
        if "vm" in self.given:
            main = [name for name in names if name == self.given["vm"]]
        suitable = [name for name in names if suits(self.world.vms[name])]

        if main and ("vm" in self.given or self.prefer or self.random.random() < MAIN_VM_SHARE):
            if main[0] not in suitable and helper not in ("run", None) and not self.prefer:
                raise Needs(helper, vm=main[0])
            suitable = [name for name in main if name in suitable] or suitable
        name = self.one("vm", suitable, helper)
        return name, self.world.vms[name]

    def running_vm(self, **options):
        return self.vm(lambda vm: True in vm.running, "start" if self.world.vms else "run", **options)

    def protected_vm(self):
        return self.vm(lambda vm: vm.protected, "protect" if self.world.vms else "run")

    def snapshot(self):
        name, vm = self.vm(lambda vm: vm.snapshots, "snapshot")
        return name, self.one("snapshot", sorted(vm.snapshots))

    def source(self, vm):
        """A snapshot or None, and the option that chooses it."""
        snapshot = self.one("snapshot", [None, *sorted(vm.snapshots)])
        return snapshot, f" --snapshot {snapshot}" if snapshot else ""

    def nodes_by_role(self, name):
        seen = self.view.vms[name]
        others = sorted(set(NODES) - {seen["node"]}, key=lambda node: (node != seen.get("copy_node"), node))
        return dict(zip(ROLES, [seen["node"], *others]))

    def node(self, name, roles=ROLES, suits=lambda node: True):
        """Chooses a node by its role for this VM, because the pool places VMs differently in each run."""
        nodes = self.nodes_by_role(name)
        return nodes[self.one("node", [role for role in roles if suits(nodes[role])])]

    def target(self, name, roles=ROLES[1:]):
        """Another node that the VM's machine can reach."""
        return self.node(name, roles, lambda node: self.lab.machines.reach(self.view.vms[name]["node"], node))


def sets(name, **values):
    return lambda world: vars(world.vms[name]).update(values)


def configures(name, **values):
    return lambda world: world.vms[name].settings.update(values)


def adds(name, make):
    return lambda world: world.vms.update({name: make(world)})
