# SPDX-License-Identifier: ISC
"""Plays one step on the lab and on the model, and has checks.py compare the two."""
import re
import time
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from random import Random

import clock
from accidents import ACCIDENTS, SMALL_DISK, Interruption
from backup_secrets import check_backup_secrets
from checks import NO_SPACE, Checks
from draw import ACTIONS, Draw, Event, Needs
from lab import HELD_UP, Lab, View
from model import World, nothing, outcomes
from people import Access, check_access
from schedule import Schedule
from waiting import Failure, need, until

IN_FLIGHT_S = 3  # A request that was on its way when its command failed may still arrive.
UNKNOWN = 6  # the exit code for "it may still finish"
COPY_WARNING = re.compile("a (takeover|failover) (could|may) ")
HELPERS_MAX = 4  # steps that prepare one step


def part_text(name, choices):
    return " ".join([name, *(f"{key}={value}" for key, value in choices.items())])


class Game(Checks):
    def __init__(self, profile):
        self.profile, self.lab = profile, Lab(ACCIDENTS[profile.accident].disk_bytes)
        self.lab.machines.has_vm_disks = "vm-disk" in profile.features
        self.worlds, self.view = [World()], View({}, set(), [], [], [], [])
        self.start = self.step_began = clock.now()
        self.played = []  # the lines of the steps so far
        self.succeeded = set()  # actions
        self.trouble = None  # the long accident, while it lasts
        self.is_disturbed = False  # an accident may have caused an automatic failover
        self.schedule, self.access = Schedule(), Access()
        self.replaced = set()  # the former machines that have a successor
        self.has_damaged_backups = False
        self.backup_password = None  # read from the recovery sheet, in runs with encryption
        self.handled = []  # the names of the VMs that this step is about
        self.ids = {}  # by every name that a VM has had

        # By the ID of a VM:
        self.sizes = {}  # the sizes of its disks, and since when
        self.old_disks = {}  # {node: the contents of the disks that failovers left there}
        self.rewound = {}  # the content that its replica had when its machine was restored
        self.left_full = {}  # the full machine that it has moved away from
        self.arrived = {}  # when it came to its machine
        self.decayed = set()  # the test has damaged its disk or replica
        self.thawed = set()
        self.may_diverge = set()  # a failover may have left a disk whose guest ran alone
        self.kept_disks = set()  # (ID, node) of the old disks that must stay until the owner decides

    @property
    def step(self):
        return len(self.played) + 1

    def random(self, purpose):
        """Each step has numbers of its own, so one that goes differently does not shift all later ones."""
        return Random(f"{self.profile.seed} {self.step} {purpose}")

    def say(self, text):
        print(f"{time.time() - self.start:6.1f}s {text}", flush=True)

    def note(self, text):
        self.say(f"     # {text}")

    def must(self, node, line):
        self.say(f"     {node}: ppn {line}")
        self.lab.must(node, line)

    # ---- the circumstances ----

    def has_small_disks(self):
        return self.lab.machines.disk_bytes == SMALL_DISK

    def full_node(self):
        return self.trouble.node if self.trouble and self.trouble.free_share < 1 else None

    def has_space_for(self, name, nodes):
        """Whether one of these nodes certainly has: a small disk keeps a quarter free, and an eighth for each VM."""
        vm = self.view.vms[name]
        needed = self.lab.disk_file(vm).stat().st_size + SMALL_DISK * 0.5
        return any(until(lambda: self.lab.unreserved_bytes(vm["node"]))[node] > needed for node in nodes)

    def is_troubled(self):
        return bool(self.full_node() or self.lab.machines.read_only) or not self.lab.machines.are_all_there()

    def is_held_up(self, name, view=None):
        """Whether its guest is paused, or may be waiting for a flush that needs another machine."""
        vm = (view or self.view).vms[name]
        needs_peers = vm["sync"] or vm["restart_elsewhere"]
        return vm["state"] in HELD_UP or (needs_peers and vm["node"] == self.lab.machines.isolated)

    def allows(self, name):
        action, only = ACTIONS[name], ACCIDENTS[self.trouble.kind].only if self.trouble else ()
        if only:
            return name in (*only, "end", "check")
        return (action.anytime or self.lab.machines.are_all_there()) and action.feature in ("", *self.profile.features)

    def keep_old_disk(self, vm_id, node, simply_died=False):
        if not simply_died:
            self.may_diverge.add(vm_id)
        kept = self.old_disks.setdefault(vm_id, {})
        kept[node] = kept.get(node, frozenset()) | self.lab.guests.history.disk(vm_id).without_loss()

    def forget_disks_on(self, node):
        for kept in self.old_disks.values():
            kept.pop(node, None)
        self.kept_disks = {one for one in self.kept_disks if one[1] != node}

    # ---- the parts of a step ----

    def conclude(self, events, last=nothing):
        """Applies the events, in any order, and then the last effect to the model. The pool must then agree with it."""
        until(self.lab.is_idle)
        with self.lab.guests.lock:
            for world in self.worlds:
                world.begin_step(self.lab.guests.history, self.step_began)
        self.worlds = outcomes(outcomes(self.worlds, events), [[last]])
        if not self.worlds:
            raise Failure("no order of the commands explains their results")
        self.settle()

    def repair(self, events=(), last=nothing):
        self.lab.machines.repair()
        self.lab.end_suspicion()
        self.conclude(events, last)

    def fill(self, name, first_mib, mib):
        """The guest writes until it is done, or paused. A slow guest is no fault, but one that stops writing is."""
        vm, guests = self.view.vms[name], self.lab.guests

        def is_paused_or_advances(left):
            is_paused = self.lab.vm(vm["node"], name)["state"] == "paused"
            need(is_paused or len(guests.to_fill[vm["id"]]) < left, f"the guest of {name} has stopped writing")
            return is_paused

        guests.fill(vm["id"], first_mib, mib)
        while (left := len(guests.to_fill[vm["id"]])) and not until(partial(is_paused_or_advances, left)):
            time.sleep(0.3)
        guests.fill(vm["id"], 0, 0)
        self.conclude([])

    def interrupt(self, interruption, busy, running):
        """Lets a short accident happen while the commands run, and ends it. Returns its effect."""
        strike, names = interruption.strike, (interruption.node, interruption.other, busy[0])
        is_late = not wait(running, interruption.after_s).not_done
        strike.begin(self.lab, *names)
        self.note(f"{'right afterwards' if is_late else 'meanwhile'} "
                  + strike.text.format(**dict(zip(("node", "other", "vm"), names))))
        time.sleep(interruption.lasts_s)
        self.lab.machines.repair()
        return strike.effect(interruption.node, busy)

    def terminal(self, command):
        """The node to type on. While a machine is away, that is the VM's own."""
        machines = self.lab.machines
        homes = [self.view.vms[name]["node"] for name in command.vms if name in self.view.vms]
        if homes and (command.on_own_machine or not machines.are_all_there()):
            return homes[0]
        return self.random(command.line).choice(machines.connected())

    def is_planned(self, node, command):
        """The plan of a drain succeeds even if it names VMs that must stay."""
        if not command.has_plan:
            return False
        code, said = self.lab.type(node, f"{command.line} --dry-run", not self.is_troubled())
        return code == 0 and "cannot move" not in said

    def check_failure(self, node, command, code, said, was_planned):
        """Nothing has interrupted this command, so it needs another reason to fail."""
        failure = f"ppn {command.line} ends with {code}:\n{said}"
        # The repair of a replica keeps its bad sector in a recovery point, and a plan reads no data.
        if self.decayed and re.search(r"of the snapshot recovery-\S+ cannot be read", said):
            return
        if was_planned and self.lab.machines.are_all_there() and until(self.lab.is_idle) is None \
                and self.is_planned(node, command):
            raise Failure(f"its plan was accepted, and still is, but {failure}")

        is_described = command.refusal and re.search(command.refusal, said)
        does_not_fit = self.has_small_disks() and NO_SPACE.search(said)
        if command.is_promised or not (is_described or does_not_fit or self.is_troubled()):
            raise Failure(failure)

    def events(self, commands, results, is_interrupted):
        """The effects that each command may have had."""
        events = []
        for command, (code, said) in zip(commands, results):
            if code == 0 and command.says not in said:
                raise Failure(f'ppn {command.line} does not say "{command.says}":\n{said}')
            if code == 0:
                events.append([command.effect])
                continue
            self.note(f"{command.line.split()[0]} ends with {code}: {said.strip().rpartition(chr(10))[2]}")
            unknown = [*command.if_interrupted, command.effect] if is_interrupted or code == UNKNOWN else []
            events.append([nothing, *command.partly, *unknown])
        return events

    def confirm(self, commands, results, before):
        """A change that was acknowledged without a warning must survive a failover."""
        for command, (code, said) in zip(commands, results):
            for name in set(command.vms) & self.view.vms.keys():
                seen = self.view.vms[name]
                old = next((vm for vm in before.vms.values() if vm["id"] == seen["id"]), seen)
                if old["node"] == self.full_node() != seen["node"]:
                    self.left_full[seen["id"]] = old["node"]
                elif seen.get("copy_node") and seen["copy_node"] != self.left_full.get(seen["id"]):
                    self.left_full.pop(seen["id"], None)  # If the replica returns there, no move has left it.
                if code == 0 and not COPY_WARNING.search(said) and old["copy_state"] == seen["copy_state"] == "current":
                    for vm in (world.vms[name] for world in self.worlds):
                        vm.versions = [version for version in vm.versions if version[2] < self.step_began]

    def await_request(self, node, command, said):
        """A request outlives its command. Repeating it as advised waits for its outcome."""
        if advised := re.search(r"repeat the command with (--request-id \S+)", said):
            self.say(f"     {node}: ppn {command.line} {advised[1]}")
            self.lab.type(node, f"{command.line} {advised[1]}", False)

    def type(self, commands, interruption):
        nodes = [self.terminal(command) for command in commands]
        for node, command in zip(nodes, commands):
            self.say(f"     {node}: ppn {command.line}")
            command.before(self)
        planned = [self.is_planned(node, command) for node, command in zip(nodes, commands)]

        before, damage, is_calm = self.view, nothing, not interruption and self.lab.machines.are_all_there()
        with ThreadPoolExecutor() as pool:
            running = [pool.submit(self.lab.type, node, command.line, is_calm)
                       for node, command in zip(nodes, commands)]
            if interruption:
                damage = self.interrupt(interruption, self.handled, running)
            results = [one.result() for one in running]

        are_rivals = len(commands) == 2 and set(commands[0].vms) & set(commands[1].vms)
        if not interruption and not (are_rivals and any(code in (0, UNKNOWN) for code, _ in results)):
            for node, command, (code, said), was_planned in zip(nodes, commands, results, planned):
                if code != 0:
                    self.check_failure(node, command, code, said, was_planned)

        events = self.events(commands, results, bool(interruption))
        if interruption:
            time.sleep(IN_FLIGHT_S * any(code != 0 for code, _ in results))
            self.lab.end_suspicion()
            for node, command, (_, said) in zip(nodes, commands, results):
                self.await_request(node, command, said)
        for command in commands:
            command.afterwards(self)
        self.conclude(events, damage)
        if not interruption:
            self.confirm(commands, results, before)
        return all(code == 0 for code, _ in results)

    # ---- one step ----

    def draw(self, name, given, prefer=()):
        """Returns what the action does, and the line for it."""
        if not self.allows(name):
            raise Needs
        draw = Draw(self, self.random(name), given, prefer)
        return ACTIONS[name].function(draw), part_text(name, draw.chosen)

    def companions(self, first, parts):
        """A second command and an interruption join the step if they can."""
        drawn = []
        for name, given in parts:
            try:
                if not isinstance(first, Event) and first.vms and not first.undisturbed and not ACTIONS[name].alone:
                    drawn.append(self.draw(name, given, first.vms))
            except Needs:
                pass
        return drawn

    def play(self, parts, helpers_left=HELPERS_MAX):
        """Plays a step of (action, choices) parts, after those that it needs.

        Returns whether its commands succeeded, or None if it is impossible now.
        """
        (name, given), *others = parts
        try:
            first, line = self.draw(name, given)
        except Needs as needs:
            can_help = needs.helper and helpers_left > 0
            has_helped = self.play([(needs.helper, needs.choices)], helpers_left - 1) if can_help else None
            return has_helped and self.play(parts, helpers_left - 1)

        drawn = [(first, line), *self.companions(first, others)]
        commands = [one for one, _ in drawn if not isinstance(one, (Event, Interruption))]
        interruption = next((one for one, _ in drawn if isinstance(one, Interruption)), None)
        for disk in (disk for command in commands for disk in command.destroys if not self.trouble):
            self.inspect_vm(*disk)

        self.say(f"{self.step:3}. " + " & ".join(text for _, text in drawn))
        self.played.append(" & ".join(text for _, text in drawn))
        self.step_began, self.handled = clock.now(), [name for command in commands for name in command.vms]
        self.is_disturbed = bool(interruption or self.trouble or isinstance(first, Event))
        if isinstance(first, Event):
            self.note(first.text)
            first.play(self)
        succeeded = isinstance(first, Event) or self.type(commands, interruption)
        self.check_problems()
        check_access(self)
        if self.is_disturbed or not self.backup_password or name == "backup":
            check_backup_secrets(self)
        if succeeded:
            self.succeeded.update(text.split()[0] for _, text in drawn)
        return succeeded
