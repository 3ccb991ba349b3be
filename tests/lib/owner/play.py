# SPDX-License-Identifier: ISC
"""Plays the owner: draws commands and accidents, and compares the pool with the model after each step.

A round has each action once, in a shuffled order. The seed decides all that is drawn. It cannot decide where the pool
places a VM, or how far a command has come when an accident meets it.
"""
import argparse
import os
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from random import Random

from accidents import ACCIDENTS
from actions import ACTIONS, ALONE, SLOW, Draw, Lacks
from lab import Failure, Lab, NotYet, need, until
from model import NODES, PLACES, World, nothing, outcomes
from problems import DAMAGE_CODES, agreed_problems

VMS_MAX = 4
PAIR_SHARE = 0.3
ACCIDENT_AFTER_S = (0, 0.01, 0.03, 0.1, 0.2, 0.4, 0.8)
ACCIDENT_LASTS_S = (0.1, 1, 3)
# A request that was on its way when its command failed may still arrive.
IN_FLIGHT_S = 3
UNKNOWN = 6  # the exit code for "it may still finish"
COPY_WARNING = re.compile("a takeover (could|may) ")
BEGAN = time.monotonic()


def say(text):
    print(f"{time.monotonic() - BEGAN:4.0f}s {text}", flush=True)


class Game:
    def __init__(self, seed):
        self.seed, self.lab, self.worlds = seed, Lab(), [World(step=1)]
        self.view = None
        self.step_ends_ms = {}
        self.markers = 0
        self.last_handled = []  # names of VMs
        self.unconfirmed = set()  # the ids of VMs with a change that their copy may lack
        self.decayed = set()  # the ids of VMs whose disk or replica the test has damaged

    @property
    def step(self):
        return self.worlds[0].step

    def random(self, purpose):
        """Each step has numbers of its own, so one that goes differently does not shift all later ones."""
        return Random(f"{self.seed} {self.step} {purpose}")

    # ---- checks ----

    def settle(self):
        """Waits until the pool is at rest, in a state that the model allows."""
        def fits():
            self.view = self.lab.view()
            differences = [world.differences(self.view) for world in self.worlds]
            need([] in differences, "; ".join(min(differences, key=len)))
            return [world for world, found in zip(self.worlds, differences) if not found]
        self.worlds = until(fits)
        for world in self.worlds:
            world.learn(self.view)
            for name, vm in world.vms.items():
                copied_ms = self.view.vms[name]["copy_unix_ms"]
                vm.copy_has(max((step for step, ms in self.step_ends_ms.items() if ms < copied_ms), default=0))

    def check_problems(self, dead=None):
        """One machine's status, alerts and doctor must agree with each other, and with what is so."""
        node = self.random("problems").choice([one for one in NODES if one != dead])
        bare = sum(not vm["protected"] and vm["node"] != dead for vm in self.view.vms.values())

        def fits():
            found = agreed_problems(self.lab, node)
            silent = {one["subject"]["name"] for one in found if one["code"] == "node-not-alive"}
            counted = sum(one["values"]["count"] for one in found if one["code"] == "no-copy")
            need(silent == {dead} - {None} and counted == bare, f"{node} finds {found}")
            self.check_no_damage(found)
        until(fits)

    def check_no_damage(self, problems):
        """Real damage must be gone after its step. A report or repair of any other damage is a false alarm."""
        healthy = {name: vm for name, vm in self.view.vms.items() if vm["id"] not in self.decayed}
        alarms = [one for one in problems if one["code"] in DAMAGE_CODES]
        false = [one for one in alarms if one["subject"]["name"] not in self.view.vms.keys() - healthy.keys()]
        false += [f"{name} was repaired" for name, vm in healthy.items() if vm.get("repairs")]
        if false:
            raise Failure(f"a false alarm: {false}")
        need(not alarms, f"damage remains: {alarms}")

    def scrubs_clean(self, name):
        code, said = self.lab.type("n1", f"scrub {name}")
        if code != 0 or "No damage was found" not in said:
            raise Failure(f"{name} is intact, but its scrub ends with {code}: {said}")

    def expect(self, what, disk, expected):
        """Keeps the worlds for which `expected` gives this disk."""
        fitting = [world for world in self.worlds if expected(world) == disk]
        if not fitting:
            allowed = sorted({" ".join(expected(world)) for world in self.worlds})
            raise Failure(f"{what} has\n  {' '.join(disk)}\nand should have\n  " + "\nor\n  ".join(allowed))
        self.worlds = fitting

    def use_disks(self):
        """Each guest that runs reads its disk, and writes a new marker. So no two states of a disk are equal."""
        random = self.random("markers")
        for name, seen in sorted(self.view.vms.items()):
            if not seen["running"]:
                continue
            self.markers += 1
            node, place, marker = random.choice(NODES), random.randrange(PLACES), f"s{self.step:03}m{self.markers:03x}"
            self.expect(name, until(lambda: self.lab.ask_guest(node, name)), lambda world: world.vms[name].disk)
            for world in self.worlds:
                world.vms[name].write(place, marker, self.step)
            disk = until(lambda: self.lab.ask_guest(node, name, place, marker))
            self.expect(name, disk, lambda world: world.vms[name].disk)
            if self.lab.has_in_clear(seen, marker) == seen["encrypted"]:
                raise Failure(f"{name} has encrypted={seen['encrypted']}, but a search of its files says otherwise")

    def inspect(self, what, lines, expected, node="n1"):
        """Reads a disk that no guest has now. The lines make the VM "probe" of it."""
        say(f"     reading {what}")
        for line in lines:
            self.lab.must(node, line)
        self.expect(what, until(lambda: self.lab.ask_guest(node, "probe")), expected)
        self.lab.must(node, "rm probe --yes")
        until(lambda: need("probe" in [vm["name"] for vm in self.lab.get(node, "trash")["vms"]], "no trashed probe"))
        self.lab.must(node, "trash empty probe --yes")
        self.settle()

    def inspect_vm(self, name, snapshot):
        if snapshot:
            self.inspect(f"{snapshot} of {name}", [f"clone {name} probe --snapshot {snapshot}"],
                         lambda world: world.vms[name].snapshots[snapshot])
        elif not self.view.vms[name]["running"]:
            self.inspect(name, [f"clone {name} probe"], lambda world: world.vms[name].disk)

    def inspect_all(self):
        world = self.worlds[0]
        for name, vm in sorted(world.vms.items()):
            for snapshot in [None, *sorted(vm.snapshots)]:
                self.inspect_vm(name, snapshot)
        for file in sorted(world.exports):
            self.inspect(file, [f"import {file} --name probe --allow-emulation"],
                         lambda world: world.exports[file].disk)
        until(self.lab.list_backups)
        for index in range(len(world.backups)):
            self.inspect(f"backup {index + 1}", [self.lab.restore_line(index, "probe")],
                         lambda world: world.backups[index].disk)

    def thin_backups(self):
        """Even the shortest retention keeps all backups for 48 hours. This comes last: the model has no schedule."""
        say("     a schedule that keeps one backup a day")
        name = min(self.view.vms)
        self.lab.must("n1", "backup --every day --keep 1d --prove-every never --yes")
        for _ in range(2):
            self.lab.must("n1", f"backup {name}")
            until(self.lab.is_idle)
            until(self.lab.list_backups)

    # ---- one step ----

    def perform(self, node, command, undisturbed):
        """Returns the exit code and what was said."""
        if not command.perform:
            return self.lab.type(node, command.line, undisturbed)
        try:
            command.perform(self.lab, node)
            return 0, ""
        except NotYet as reason:
            return UNKNOWN, str(reason)

    def strike(self, accident, typed_on, commands, running):
        """Lets the accident happen while the commands run, and ends it. Returns its effect."""
        random = self.random("accident")
        busy = [name for command in commands for name in command.vms]
        hosts = [self.view.vms[name]["node"] for name in busy if name in self.view.vms]
        node = random.choice([*hosts, *hosts, *typed_on, *NODES])
        names = {"node": node, "other": random.choice([other for other in NODES if other != node]), "vm": busy[0]}
        late = not wait(running, random.choice(ACCIDENT_AFTER_S)).not_done
        begin = accident.begin.format(**names)
        if begin.startswith("ppn "):
            self.lab.ppn(node, begin.removeprefix("ppn "))  # It is refused if it comes too early or too late.
        else:
            self.lab.tool(begin)
        say(f"     {'right afterwards' if late else 'meanwhile'} {accident.text.format(**names)}")
        if accident.end:
            time.sleep(random.choice(ACCIDENT_LASTS_S))
            self.lab.tool(accident.end.format(**names))
        return accident.effect(node, busy)

    def judge(self, commands, results, accident):
        """The effects that each command may have had. Only an accident or a rival for its VM excuses a failure."""
        rivals = len(commands) == 2 and set(commands[0].vms) & set(commands[1].vms)
        excused = accident or (rivals and any(code in (0, UNKNOWN) for code, _ in results))
        events = []
        for command, (code, said) in zip(commands, results):
            if code == 0:
                if command.says not in said:
                    raise Failure(f'ppn {command.line} does not say "{command.says}":\n{said}')
                events.append([command.effect])
                continue
            if not excused and not command.perform:
                raise Failure(f"ppn {command.line} ends with {code}:\n{said}")
            say(f"     {command.line.split()[0]} ends with {code}: {said.strip().rpartition(chr(10))[2]}")
            events.append([nothing, *command.partly] + ([command.effect] if accident or code == UNKNOWN else []))
        return events

    def note_unconfirmed(self, commands, results, accident):
        """Only a change that was acknowledged without a warning must survive a takeover. A power cut is none."""
        names = [name for command, (code, said) in zip(commands, results) if code != 0 or COPY_WARNING.search(said)
                 for name in command.vms]
        cut = accident or commands[0].dead
        self.unconfirmed |= {vm["id"] for name, vm in self.view.vms.items()
                             if name in names or (cut and vm["restart"] == "never")}

    def play(self, commands, accident=None):
        random = self.random("nodes")
        typed_on = [random.choice([node for node in NODES if node != command.dead]) for command in commands]
        for command in commands:
            for name, snapshot in command.destroys:
                self.inspect_vm(name, snapshot)
        say(f"{self.step:3}. " + "  &  ".join(f"{node}: ppn {one.line}" for node, one in zip(typed_on, commands)))
        for command in commands:
            command.before(self)
            if command.dead and command.line.startswith("takeover"):
                self.check_problems(command.dead)
        with ThreadPoolExecutor() as pool:
            running = [pool.submit(self.perform, node, command, not accident)
                       for node, command in zip(typed_on, commands)]
            damage = self.strike(accident, typed_on, commands, running) if accident else nothing
            results = [one.result() for one in running]
        self.worlds = outcomes(outcomes(self.worlds, self.judge(commands, results, accident)), [[damage]])
        if not self.worlds:
            raise Failure(f"no order of the commands explains their results: {results}")
        if accident and any(code != 0 for code, _ in results):
            time.sleep(IN_FLIGHT_S)
        for command in commands:
            command.afterwards(self)
        self.settle()
        if accident:
            self.lab.end_suspicion()
            self.settle()
        self.check_problems()
        self.note_unconfirmed(commands, results, accident)
        self.last_handled = [name for command in commands for name in command.vms]
        self.use_disks()
        self.step_ends_ms[self.step] = time.time() * 1000
        for world in self.worlds:
            world.step += 1
        return [code == 0 for code, _ in results]

    # ---- rounds ----

    def draw(self, action, prefer=()):
        return ACTIONS[action](Draw(self.random(action), self.worlds[0], self.lab, prefer))

    def prepare(self, action, waiting):
        """Plays what the action needs first, and returns its command."""
        while True:
            try:
                # A machine's death is worst right after a change.
                return self.draw(action, prefer=self.last_handled if action in ALONE else ())
            except Lacks as lack:
                first, = lack.args
                if first in waiting:
                    waiting.remove(first)
                self.play([self.prepare(first, waiting)])

    def partner(self, command, waiting):
        """Takes a second command from the round, if possible one for the same VM."""
        for action in waiting:
            try:
                if action not in ALONE:
                    second = self.draw(action, prefer=command.vms)
                    waiting.remove(action)
                    return {action: second}
            except Lacks:
                pass
        return {}

    def round(self, actions, accidents):
        random = self.random("round")
        waiting, accidents = random.sample(actions, len(actions)), random.sample(accidents, len(accidents))
        failed = []
        while waiting:
            while len(self.view.vms) > VMS_MAX:
                self.play([self.draw("rm")])
            action = waiting.pop(0)
            commands = {action: self.prepare(action, waiting)}
            random = self.random("step")
            if action not in ALONE and random.random() < PAIR_SHARE:
                commands.update(self.partner(commands[action], waiting))
            # The chance grows as the round runs out, so that its accidents do happen.
            spared = commands[action].dead or commands[action].undisturbed
            strikes = not spared and random.random() * len(waiting) * 0.6 < len(accidents)
            succeeded = self.play(list(commands.values()), accidents.pop() if strikes and accidents else None)
            failed += [action for action, done in zip(commands, succeeded) if not done]
        while failed:  # So each action succeeds in each round.
            self.play([self.prepare(failed.pop(0), failed)])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seed")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--quick", action="store_true", help="without the slow actions, and with three accidents")
    parser.add_argument("--only", nargs="+", choices=sorted(ACTIONS), help="these actions, and those that they need")
    options = parser.parse_args()
    game = Game(options.seed)
    actions = sorted(options.only or ACTIONS.keys() - (SLOW if options.quick else set()))
    try:
        game.settle()
        for _ in range(2):
            game.play([game.draw("run")])
        for _ in range(options.rounds):
            game.round(actions, ACCIDENTS[:3] if options.quick else ACCIDENTS * 2)
        game.inspect_all()
        if not options.quick:
            for name in sorted(game.view.vms):
                game.scrubs_clean(name)
            game.play([game.prepare("backup", [])])
            game.thin_backups()
    except Failure as failure:
        say(f"in step {game.step}: {failure}")
        return 1
    if os.environ.get("PPN_COMMANDS"):  # as note_command of tests/lib/lab.sh
        with open(os.environ["PPN_COMMANDS"], "a") as notes:
            notes.write("".join(f"{command}\n" for command in game.lab.succeeded))
    say(f"{game.step - 1} steps and {game.markers} markers agree with the model")
    return 0


if __name__ == "__main__":
    sys.exit(main())
