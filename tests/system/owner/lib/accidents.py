# SPDX-License-Identifier: ISC
"""What goes wrong: short accidents, which strike during a command, and long ones, which last for several steps."""
from dataclasses import dataclass
from typing import Callable

from draw import Event, Needs, action
from failover import await_absence, lose_power, promises
from machines import RELAY
from model import MIB, NODES, keeps_replicas, nothing, power_cut
from rewind import is_restored, is_saved
from waiting import need, until

GIB = 1024 * MIB
LARGE_DISK, SMALL_DISK = 100 * GIB, 768 * MIB


# ---- short accidents ----

@dataclass
class Strike:
    text: str  # {node} is the victim, {other} another node, and {vm} the VM of the command
    begin: Callable  # gets the Lab, and those three
    effect: Callable = lambda node, busy: nothing  # gives the effect on the model


STRIKES = {
    "crash": Strike("the daemon of {node} is killed", lambda lab, node, other, vm: lab.machines.kill_daemon(node)),
    "power": Strike("{node} loses power", lambda lab, node, other, vm: lab.machines.cut_power(node), power_cut),
    "network": Strike("{node} loses its network", lambda lab, node, other, vm: lab.machines.isolate(node)),
    "link": Strike("the link from {node} to {other} is cut", lambda lab, node, other,
                   vm: lab.machines.cut_link(node, other)),
    # This is refused if it comes too early or too late.
    "cancel": Strike("somebody runs ppn tasks cancel {vm}",
                     lambda lab, node, other, vm: lab.ppn(node, f"tasks cancel {vm} --detach")),
}


@dataclass
class Interruption:
    strike: Strike
    node: str
    other: str
    after_s: float
    lasts_s: float


def other_node(draw, name, node):
    """The VM's own machine, or else its replica's."""
    return next(other for other in draw.nodes_by_role(name).values() if other != node)


@action("tasks cancel", weight=0)
def strike(draw):
    name, _ = draw.vm(even_held_up=True)
    kind, node = draw.one("kind", STRIKES), draw.node(name, ["home", "home", "home", "replica", "replica", "third"])
    return Interruption(STRIKES[kind], node, other_node(draw, name, node),
                        draw.one("after", [0, 0.01, 0.03, 0.1, 0.2, 0.4, 0.8]), draw.one("lasts", [0.1, 0.1, 1, 3]))


@action(alone=True, slow=True)
def brief_power_cut(draw):
    node = draw.node(draw.vm(even_held_up=True)[0], ["home", "home", "replica"])

    def play(game):
        game.lab.machines.cut_power(node)
        game.repair([], power_cut(node))
    return Event(f"{node} loses power, and starts again", play)


# ---- long accidents ----

@dataclass
class Trouble:
    """A long accident that has begun."""
    kind: str
    node: str
    other: str
    vm: str
    free_share: float  # of the disk, for the accidents that fill it
    saved: tuple = ()  # when the disk's snapshot began and ended, and the World then


def dies(game, trouble):
    game.lab.machines.kill_daemon(trouble.node)
    await_absence(game, trouble.node, {})
    game.conclude([])


def is_isolated(game, trouble):
    promised = promises(game, trouble.node)
    game.lab.machines.isolate(trouble.node)
    await_absence(game, trouble.node, promised)
    game.conclude([])


def loses_link(game, trouble):
    game.lab.machines.cut_link(trouble.node, trouble.other)
    game.conclude([])


def is_relayed(game, trouble):
    """The other two machines lose their direct path, as on a Wi-Fi network that isolates its clients."""
    one, other = game.lab.machines.relayed = tuple(node for node in NODES if node != RELAY)
    game.lab.machines.heal()
    until(lambda: need(all("relay" in game.lab.get(node, f"nodes/{peer}/path") for node, peer in
                           ((one, other), (other, one))), f"{one} and {other} do not use the relay"))
    game.repair()


def is_direct(game, trouble):
    game.lab.machines.relayed = ()
    game.lab.machines.heal()
    game.repair()


def turns_read_only(game, trouble):
    """The guests rest, so that no failing write tells PPN."""
    lab = game.lab
    lab.guests.resting = True
    game.settle()
    game.check_protection()
    replicas = {vm["id"] for vm in game.view.vms.values() if vm.get("copy_node") == trouble.node}
    lab.machines.make_read_only(trouble.node)

    def is_noticed(node):
        safe = [one["name"] for home in NODES for one in lab.get(node, f"what-if/{home}")["vms"]
                if one["node"] == trouble.node and not one["blocks"]]
        need(not safe, f"the disk of {trouble.node} is read-only, and {node} counts on its replicas of {safe}")
        code = "node-problem" if node == trouble.node else "disk-failed"
        need(any(one["code"] == code and one["subject"]["name"] == trouble.node for one in lab.problems(node)),
             f"the disk of {trouble.node} is read-only, and no problem on {node} says so")
    for node in NODES:
        until(lambda: is_noticed(node))
    game.conclude([[keeps_replicas(trouble.node, replicas)]])


def is_restarted(game, trouble):
    game.lab.machines.cut_power(trouble.node)
    game.repair([], power_cut(trouble.node))
    game.lab.guests.resting = False


def fills_up(game, trouble):
    """Another program fills the disk. A thin VM on it then writes, and may pause."""
    machines = game.lab.machines
    machines.leave_free(trouble.node, int(machines.disk_bytes * trouble.free_share))
    until(lambda: game.lab.knows_space_of(trouble.node))
    for world in game.worlds:
        world.evictable = True

    vm = game.view.vms[trouble.vm]
    if game.has_small_disks() and vm["thin"] and vm["state"] == "running":
        game.fill(trouble.vm, 16, 160)
    else:
        game.conclude([])


def is_freed(game, trouble):
    game.lab.machines.remove_filler(trouble.node)
    until(lambda: game.lab.knows_space_of(trouble.node))
    game.conclude([])


@dataclass
class Accident:
    text: str  # {node} is the victim, and {other} another node
    begin: Callable  # These two get the Game and the Trouble, and leave the Game settled.
    end: Callable = lambda game, trouble: game.repair()
    meanwhile: tuple = ()  # actions that are drawn more often while it lasts
    afterwards: tuple = ()  # and after it
    only: tuple = ()  # if set, no other action is drawn while it lasts
    features: tuple = ()  # that the run needs
    disk_bytes: int = LARGE_DISK  # of each machine. With None, they have the worn disks of decay.sh
    free_shares: tuple = (1,)
    victims: tuple = ("home", "home", "home", "replica")  # their roles for a VM


CHANGES = ("resize", "data_disk", "restart", "snapshot", "revert", "write", "change", "person", "team")
RETURNS = ("return_to_old_disk", "return_to_old_disk", "open_old_disk", "restore_point", "move")
ESCAPES = ("move", "move", "brief_power_cut", "write", "kill", "protect", "snapshot", "advice", "lose_machine")
ACCIDENTS = {
    "power-cut": Accident("{node} is off", lambda game, trouble: lose_power(game, trouble.node),
                          meanwhile=CHANGES + ("takeover", "advice"), afterwards=RETURNS),
    "dead-daemon": Accident("the daemon of {node} is dead", dies, meanwhile=CHANGES,
                            afterwards=("lose_machine", "move")),
    "isolation": Accident("{node} has no network", is_isolated,
                          meanwhile=CHANGES + ("resize", "thaw"),
                          afterwards=RETURNS),
    "cut-link": Accident("the link from {node} to {other} is cut", loses_link, meanwhile=CHANGES,
                         afterwards=("lose_machine", "move")),
    "relayed": Accident("two machines reach each other only through the relay", is_relayed, is_direct,
                        ("lose_machine", "lose_machine", "move", "restart_elsewhere"), features=("wireguard",)),
    "read-only": Accident("the disk of {node} is read-only", turns_read_only, is_restarted, ("lose_machine",),
                          ("lose_machine",), only=("lose_machine", "person", "team"), features=("vm-disk",),
                          victims=("replica", "replica", "third", "home")),
    # That is twice the free space that the manual asks for.
    "nearly-full": Accident("another program leaves 4 GiB free on {node}", fills_up, is_freed, ESCAPES,
                            free_shares=(0.04,)),
    "full": Accident("another program fills the disk of {node}", fills_up, is_freed, ESCAPES, features=("thin",),
                     disk_bytes=SMALL_DISK, free_shares=(0, 0.02, 0.04, 0.07)),
    "outgrown": Accident("a thin VM takes the last free space of {node}", fills_up, is_freed, ESCAPES,
                         features=("thin",),
                         disk_bytes=SMALL_DISK, free_shares=(0.3,)),
    "restored": Accident("the disk of {node} is saved, and will be restored", is_saved, is_restored,
                         only=CHANGES + ("stop", "start", "kill", "rename", "protect", "snapshot_rm", "move", "run",
                                         "rm"),
                         afterwards=("advice", "advice", "lose_machine", "move")),
    "decay": Accident("the disks are worn", lambda game, trouble: game.conclude([]), features=("decay",),
                      disk_bytes=None,
                      meanwhile=("flipped_bit", "bad_sector", "decayed_replica", "corrupt_table")),
}


@action(weight=0, alone=True)
def begin(draw):
    kind = draw.game.profile.accident
    name, _ = draw.running_vm()
    node = draw.node(name, ACCIDENTS[kind].victims)
    trouble = Trouble(kind, node, other_node(draw, name, node), name, draw.one("free", ACCIDENTS[kind].free_shares))
    if draw.game.trouble:
        raise Needs

    def play(game):
        game.trouble = trouble
        ACCIDENTS[kind].begin(game, trouble)
    return Event(ACCIDENTS[kind].text.format(**vars(trouble)), play)


@action(weight=0, alone=True, anytime=True)
def end(draw):
    trouble = draw.game.trouble
    if not trouble:
        raise Needs

    def play(game):
        ACCIDENTS[trouble.kind].end(game, trouble)
        game.trouble = None
        game.conclude([])
    return Event(f"{trouble.node} is {'restored' if trouble.saved else 'repaired'}", play)
