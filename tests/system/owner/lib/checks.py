# SPDX-License-Identifier: ISC
"""What must hold after every step, and at quiet points, whatever the steps were."""
import json
import os
import re
import struct
import time
from contextlib import suppress

import clock
from model import MIB, NODES, distinct, goes_back, outcomes
from problems import DAMAGE_CODES, agreed_problems
from waiting import Failure, need, until

REPLICA_CODES = {"copy-old", "copy-missing", "copy-damaged"}
ID_TIME_LENGTH = 13
NO_SPACE = re.compile("space|not fit|room|is full|too full|too small")
NEEDED_BYTES, NEEDED_SHARE = 2048 * MIB, 0.1  # the manual's figure for the free space that a machine needs
DAMAGED_POINT = re.compile(r"snapshot recovery-\S+ of \S+ is damaged, but the current disk is intact")
STAMP_MARK = b"Z" * 256  # as in src/services/selftest/guest.s
SNAPSHOT_ENTRY_MAX = 256  # bytes in a qcow2 snapshot table, with a name that PPN has chosen


class Checks:
    """The half of the Game (game.py) that checks the results."""

    # ---- after every step ----

    def with_automatic_failovers(self, view):
        """Such a failover is not a step. If a VM has left its machine, it may have lost what was not replicated."""
        worlds = self.worlds
        for name, old in self.view.vms.items():
            new = next((vm for vm in view.vms.values() if vm["id"] == old["id"]), old)
            is_automatic = old["restart_elsewhere"] or new["restart_elsewhere"]
            if self.is_disturbed and is_automatic and new["node"] != old["node"]:
                disk = self.lab.guests.history.disk(old["id"])
                content = disk.without_loss() if new["taken_in_step"] else disk.since(disk.replicated)
                unmoved = [world for world in worlds
                           if any(vm.id == old["id"] and new["node"] not in vm.nodes for vm in world.vms.values())]
                worlds = worlds + outcomes(unmoved, [[goes_back(old["id"], {new["node"]}, content)]])
                if unmoved:
                    self.keep_old_disk(old["id"], old["node"])
        return worlds

    def fit(self, began):
        """Raises NotYet until the pool is at rest as the model allows, and its guests have read their disks."""
        self.check_guests()
        view = self.lab.view(self.view, self.is_troubled() or self.has_small_disks())
        readers = [name for name, vm in view.vms.items()
                   if vm["state"] == "running" and name not in view.away and not self.is_held_up(name, view)]
        silent = [name for name in readers
                  if not self.lab.guests.has_read(view.vms[name]["node"], view.vms[name]["id"], began)]

        with self.lab.guests.lock:
            worlds = self.with_automatic_failovers(view)
            differences = [world.differences(view) for world in worlds]
            need([] in differences, "; ".join(min(differences, key=len)))
            need(not silent, f"the guests of {silent} do not answer")

            homes = {vm["id"]: vm["node"] for vm in self.view.vms.values()}
            self.arrived.update({vm["id"]: began for vm in view.vms.values() if homes.get(vm["id"]) != vm["node"]})
            self.view, self.worlds = view, [world for world, found in zip(worlds, differences) if not found]
            self.check_readings(readers)
            self.end_step(readers)
        return readers

    def settle(self):
        began = clock.now()
        self.await_guests(began)
        for name in until(lambda: self.fit(began)):
            self.check_guest_sizes(name)
        for name in self.view.vms.keys() - self.view.away:
            self.check_file(name)
            if name in self.handled:
                self.check_encryption(name)
        until(self.check_shared_disks)
        if "firewall" in self.profile.features:
            until(self.check_firewalls)

    def await_guests(self, began):
        """Only saves views: most guests answer sooner than a view is taken."""
        for _ in range(20):
            if all([self.lab.guests.has_read(*key, began) for key in list(self.lab.guests.connected)]):
                return
            time.sleep(0.05)

    def check_guests(self):
        if self.lab.guests.faults:
            raise Failure(self.lab.guests.faults[0])
        # A VM cannot know that its whole machine was restored.
        if self.lab.guests.stale_ids and self.profile.accident != "restored":
            raise Failure(self.lab.guests.stale_ids[0])

    def check_readings(self, readers):
        """Keeps the worlds that explain what each guest has found on its disks."""
        history = self.lab.guests.history
        for name, seen in self.view.vms.items():
            readings = history.disk(seen["id"]).readings
            misreadings = [world.vms[name].misreading(readings, name in readers) for world in self.worlds]
            if None not in misreadings:
                self.fail_to_find(name, misreadings[0][0], frozenset().union(*(allowed for _, allowed in misreadings)))
            self.worlds = [world for world, wrong in zip(self.worlds, misreadings) if wrong is None]

    def fail_to_find(self, what, state, allowed):
        history = self.lab.guests.history
        raise Failure(f"{what} has {history.describe({state}, self.start)},\n"
                      f"and should have {history.describe(allowed, self.start)}")

    def end_step(self, readers):
        now = clock.now()
        for name, seen in self.view.vms.items():
            disk = self.lab.guests.history.disk(seen["id"])
            contents = [world.vms[name].put or frozenset(disk.possible) for world in self.worlds]
            if name not in readers and not disk.first_jump():
                disk.allow_only(frozenset().union(*contents), self.step_began, now)
            disk.readings.clear()
            self.ids[name] = seen["id"]
            if name not in self.view.away:
                disk.replicated = seen["copy_unix_ms"] / 1000

        for world in self.worlds:
            world.learn(self.view, now)
        self.worlds = distinct(self.worlds)

    def check_guest_sizes(self, name):
        """A guest may see a disk grow only at its next boot, but never sees more than the settings say."""
        seen = self.view.vms[name]
        guest = self.lab.guests.active[seen["id"]]
        sizes = [size // MIB for size in [seen["disk_bytes"], *seen["data_disks"]]]
        if self.sizes.get(seen["id"], (None,))[0] != sizes:
            self.sizes[seen["id"]] = sizes, clock.now() if seen["id"] in self.sizes else 0

        too_large = len(guest.sizes_mib) > len(sizes) or any(has > may for has, may in zip(guest.sizes_mib, sizes))
        if too_large or (guest.sizes_mib != sizes and guest.booted > self.sizes[seen["id"]][1]):
            raise Failure(f"the guest of {name} has disks of {guest.sizes_mib} MiB, but its settings say {sizes}")

    def check_file(self, name):
        """The image must not be larger than the settings say."""
        seen = self.view.vms[name]
        with suppress(FileNotFoundError), open(self.lab.disk_file(seen), "rb") as file:
            image_bytes, = struct.unpack(">24xQ", file.read(32))
            end = [0, *seen["data_disk_offsets"]][-1] + [seen["disk_bytes"], *seen["data_disks"]][-1]
            end += 1025 * MIB if seen["data_disks"] else 0  # PPN pads such an image.
            if not seen["encrypted"] and image_bytes > end:
                raise Failure(f"the image of {name} has {image_bytes} bytes, but its settings say {end}")

    def check_firewalls(self):
        """The kernel has exactly the restrictions and the rules of each running VM."""
        for name, vm in self.view.vms.items():
            if vm["state"] != "running" or name in self.view.away or vm["node"] not in self.lab.machines.connected():
                continue
            slot = json.loads(self.lab.disk_file(vm).with_name("record.json").read_text())["slot"]
            table = self.lab.machines.firewall(vm["node"])
            offline = "".join(re.findall(r"set offline \{(.*?)\}", table, re.DOTALL))
            chain = "".join(re.findall(rf"chain outbound{slot} \{{(.*?)\n\t\}}", table, re.DOTALL))
            rules = sorted(f"{address}:{port}" if port else address
                           for address, port in re.findall(r"daddr (\S+)(?: th dport (\d+))?", chain))
            need((f'"ppnvm{slot}"' in offline, rules) == (vm["no_internet"], vm["outbound"]),
                 f"the firewall of {vm['node']} does not match the settings of {name}: {offline} {chain}")

    def check_shared_disks(self):
        """A trash entry that shares a disk file has its data in a snapshot, which nothing may delete."""
        for node in self.lab.machines.up():
            for link in self.lab.machines.state(node).glob("vms/*/shared-*.qcow2"):
                with suppress(FileNotFoundError), open(link, "rb") as file:
                    count, offset = struct.unpack(">60xIQ", file.read(72))
                    table = os.pread(file.fileno(), count * SNAPSHOT_ENTRY_MAX, offset)
                    need(link.stem.removeprefix("shared-").encode() in table, f"{link} has lost its snapshot")

    def check_encryption(self, name):
        """A plain VM shows that the search works."""
        seen = self.view.vms[name]
        with self.lab.guests.lock:
            has_stamps = 0 not in self.lab.guests.history.disk(seen["id"]).possible
        if has_stamps and self.lab.has_in_clear(seen, STAMP_MARK) == seen["encrypted"]:
            raise Failure(f"{name} has encrypted={seen['encrypted']}, but a search of its files says otherwise")

    def check_problems(self):
        """One machine's status, alerts and doctor must agree with each other, and with the facts."""
        machines = self.lab.machines
        node = self.random("problems").choice(machines.connected())
        absent = set(NODES) - set(machines.connected())
        bare = sum(not vm["protected"] and vm["node"] not in absent for vm in self.view.vms.values())

        def fits():
            found = agreed_problems(self.lab, node)
            silent = {one["subject"]["name"] for one in found if one["code"] == "node-not-alive"}
            counted = sum(one["values"]["count"] for one in found if one["code"] == "no-copy")
            need(machines.cut or (silent == absent and counted == bare), f"{node} finds {found}")
            self.check_no_false_alarm(found)
            if machines.are_all_there():
                self.check_kept_disks(node, found)
        until(fits)

    def check_kept_disks(self, asked, problems):
        """Such a disk has a problem and no expiry, however full its machine has been since."""
        for vm_id, node in self.kept_disks:
            ids = {one["id"] for one in self.lab.get(asked, "trash")["vms"] if one["node"] == node
                   and one["id"].startswith(vm_id[:ID_TIME_LENGTH]) and one["divergence"] == "confirmed"}
            need(any(one["code"] == "vm-diverged" and one["subject"]["id"] in ids for one in problems),
                 f"the old disk of {vm_id} on {node} may have the newest data, but is not kept and reported")

    def check_no_false_alarm(self, problems):
        """Real damage must be gone after its step. A report or repair of any other damage is a false alarm."""
        healthy = {name: vm for name, vm in self.view.vms.items() if vm["id"] not in self.decayed}
        # When a VM returns to a machine, its old disk there gets a new ID, which keeps the time of the old one.
        diverged = tuple(vm_id[:ID_TIME_LENGTH] for vm_id in self.thawed | self.may_diverge)
        alarms = [one for one in problems if one["code"] in DAMAGE_CODES
                  and not (one["code"] == "backup-damaged" and self.has_damaged_backups)
                  and not (one["code"] == "vm-diverged" and one["subject"]["id"].startswith(diverged))]
        # The repair of a replica keeps the damaged state as a recovery point, and a failover makes that a snapshot.
        alarms = [one for one in alarms if one["code"] != "snapshot-damaged" or one["subject"]["id"] not in self.decayed
                  or not one["values"]["snapshot"].startswith("recovery-")]
        false = [one for one in alarms if one["subject"]["name"] not in self.view.vms.keys() - healthy.keys()]
        false += [f"{name} was repaired" for name, vm in healthy.items() if vm.get("repairs")]
        false += [one for one in problems
                  if one["code"] in ("disk-rewound", "vm-reappeared") and self.profile.accident != "restored"]
        if false:
            raise Failure(f"a false alarm: {false}")
        need(not alarms, f"damage remains: {alarms}")

    def scrubs_clean(self, name):
        code, said = self.lab.type("n1", f"scrub {name}")
        # The repair of a replica keeps its damaged state as a recovery point, which a move turns into a snapshot.
        is_old_damage = self.view.vms[name]["id"] in self.decayed and DAMAGED_POINT.search(said)
        if (code != 0 or "No damage was found" not in said) and not is_old_damage:
            raise Failure(f"{name} is intact, but its scrub ends with {code}: {said}")

    # ---- at quiet points ----

    def obstacle(self, vm):
        """What may keep this VM's replica from being updated, according to the manual. Otherwise None."""
        machines, replica_node = self.lab.machines, vm.get("copy_node")
        if not machines.are_all_there():
            return "a machine is away"
        if machines.read_only:
            return "a disk is read-only"
        if not machines.disk_bytes:
            return None

        needed = min(NEEDED_BYTES, machines.disk_bytes * NEEDED_SHARE)
        short = {node for node, free in self.lab.unreserved_bytes(vm["node"]).items() if free < needed}
        if (replica_node and replica_node == self.left_full.get(vm["id"]) and not vm.get("copy_on")
                and short <= {replica_node}):
            return None  # A move never leaves the replica on a machine that cannot update it.
        if short & {vm["node"], replica_node} or (vm.get("copy_on") and vm["copy_on"] == self.full_node()):
            return "a disk is full"
        if self.has_small_disks() and vm["copy_state"] != "current" and NO_SPACE.search(vm.get("copy_note", "")):
            return "the replica does not fit"
        return None

    def is_protected_or_reported(self, name, asked_ms):
        home = self.view.vms[name]["node"]
        vm = self.lab.vm(home, self.view.vms[name]["id"])
        is_current = vm["copy_state"] == "current" and vm["copy_unix_ms"] + vm.get("clock_lead_ms", 0) >= asked_ms
        if is_current and self.lab.machines.read_only not in (home, vm.get("copy_node", "")):
            return

        about = f"the replica of {name} on {vm.get('copy_node')} gets no update ({vm.get('copy_note')})"
        was_left = vm.get("copy_node") == self.left_full.get(vm["id"], "")
        obstacle = self.obstacle(vm)
        need(obstacle, f"{about}, " + ("because a move left it on a full machine" if was_left else
                                       "although every machine is there, with the free space that the manual asks for"))
        need(any((one["code"] in REPLICA_CODES and one["subject"]["id"] == vm["id"])
                 or one["code"] in ("node-not-alive", "disk-failed")
                 for one in self.lab.problems(home)), f"{about} because {obstacle}, and no problem says so")
        need(all(one["blocks"] for one in self.lab.get(home, f"what-if/{home}")["vms"] if one["id"] == vm["id"]),
             f"{about} because {obstacle}, and the verdict still calls it safe")

    def choose_replica_again(self, vm):
        """The setting --on follows a machine to its successor. Without one, a problem must advise another machine."""
        named = vm.get("copy_on", "")
        if not named.startswith("former") or not vm["protected"] or self.is_troubled():
            return

        def remedy():
            now = self.lab.vm(vm["node"], vm["id"])
            if now.get("copy_on") != named:
                return None
            need(named not in self.replaced, f"the replica of {vm['name']} does not follow {named} to its successor")
            if now.get("copy_node") in self.lab.machines.up():  # The replica has never gone to that machine.
                return None
            problems = [one for one in self.lab.problems(vm["node"]) if one["subject"].get("id") == vm["id"]]
            steps = [one["next"] for one in problems if one["severity"] in ("error", "warning")
                     and one.get("next", {}).get("action") == "protect-on" and one["next"]["arguments"].get("node")]
            need(steps, f"{named} is gone, but no problem advises another machine for {vm['name']}: {problems}")
            return steps[0]["command"].removeprefix("ppn ")
        if line := until(remedy):
            self.must(vm["node"], f"{line} --no-wait")

    def check_protection(self):
        """Asks for an update of each replica. It must arrive, unless there is an obstacle and PPN reports that."""
        machines = self.lab.machines
        for vm in self.view.vms.values():
            self.choose_replica_again(vm)
        asked = {name: until(lambda: self.lab.get(vm["node"], f"vms/{vm['id']}/copy", {}))["asked_unix_ms"]
                 for name, vm in self.view.vms.items()
                 if vm["protected"] and vm["node"] in machines.connected() and not machines.cut
                 and vm["node"] != machines.read_only}
        for name, asked_ms in asked.items():
            until(lambda: self.is_protected_or_reported(name, asked_ms))
        self.conclude([])
        if not self.is_troubled():
            self.forget_stale_replicas(asked)

    def forget_stale_replicas(self, updated):
        """After an update, a replica on any other machine no longer counts, because PPN then deletes it.

        The updated replica may keep its stale snapshots, because their deletion follows the update and is not reported.
        """
        for name in updated:
            replica_node = self.view.vms[name].get("copy_node")
            for vm in (world.vms[name] for world in self.worlds):
                vm.stale_snapshots = {node: one for node, one in vm.stale_snapshots.items() if node == replica_node}

    # ---- disks that no guest has ----

    def inspect(self, what, lines, expected, says=""):
        """Boots a disk to read it. The lines make the VM "probe" of it, and `expected` gives its content in a World."""
        lab = self.lab
        self.note(f"reading {what}")
        for line in lines:
            code, said = lab.type("n1", line)
            if code != 0 and line == lines[0] and self.has_small_disks() and NO_SPACE.search(said):
                return self.note("it does not fit")
            if code != 0:
                raise Failure(f"ppn {line} ends with {code}: {said}")
            if says not in said:
                raise Failure(f'ppn {line} does not say "{says}":\n{said}')

        probe = until(lambda: lab.vm("n1", "probe"))
        until(lambda: need(self.check_guests() or lab.guests.has_read(probe["node"], probe["id"], 1),
                           "probe does not answer"))
        with lab.guests.lock:
            state = lab.guests.history.disks[probe["id"]].readings[0].state
        if not any(state in expected(world) for world in self.worlds):
            self.fail_to_find(what, state, expected(self.worlds[0]))

        self.worlds = [world for world in self.worlds if state in expected(world)]
        lab.must("n1", "rm probe --purge --yes")
        return self.conclude([])

    def inspect_vm(self, name, snapshot):
        if snapshot:
            self.inspect(f"{snapshot} of {name}", [f"clone {name} probe --snapshot {snapshot}"],
                         lambda world: world.vms[name].snapshots[snapshot])
        elif not self.view.vms[name]["running"]:
            content = self.lab.guests.history.disk(self.view.vms[name]["id"]).last()
            self.inspect(name, [f"clone {name} probe"], lambda world: content)

    def inspect_backup(self, index):
        self.inspect(f"backup {index + 1}", [self.lab.restore_line(index, "probe")],
                     lambda world: world.backups[index].put)

    def inspect_all(self):
        world = self.worlds[0]
        for name, vm in sorted(world.vms.items()):
            for snapshot in [None, *sorted(vm.snapshots)]:
                self.inspect_vm(name, snapshot)
        for file in sorted(world.exports):
            self.inspect(file, [f"import {file} --name probe --allow-emulation"], lambda world: world.exports[file].put)

        if world.backups:
            until(self.lab.list_backups)
        for index in range(len(world.backups)):
            self.inspect_backup(index)

    def check_retention(self):
        """Even the shortest retention keeps all backups for 48 hours. The model does not know this schedule."""
        self.note("a schedule that keeps one backup a day")
        self.lab.must("n1", "backup --every day --keep 1d --prove-every never --yes")
        for _ in range(2):
            self.lab.must("n1", f"backup {min(self.view.vms)}")
            until(self.lab.is_idle)
            until(self.lab.list_backups)
