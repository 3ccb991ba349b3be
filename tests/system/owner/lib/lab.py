# SPDX-License-Identifier: ISC
"""Runs commands in the lab of tests/system/owner/random, and observes it. This file knows no expected result."""
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import time
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from pathlib import Path

import clock
from guests import Guests
from machines import ROOT, Machines, run
from model import NODES, SETTINGS
from names import WORD
from search import files_with
from waiting import Failure, NotYet, Timeout, need, until

SUSPICION_S = 3
# As in patience.sh: a daemon that gets no CPU for a second is considered dead, until it answers again.
WAIT = re.compile(r"at home( \(try again soon\)|; try again in a moment)|"
                  r"is busy with a task \((snapshot-rm|backup)\)")
TAKEN_FOR_DEAD = re.compile(r"(?s)\A(?!.*(QEMU|TPM|SSH server|ppn-node (does|is) not|reached from n[0-9]|committed to))"
                            r".*(cannot be reached|it is dead;|does not answer|it left the pool|"
                            r"has not reported its resources|not heard yet|not been heard from yet)")
CRASHES = (-4, -6, -7, -8, -11)
AT_REST = ("running", "stopped")
HELD_UP = ("paused", "waiting")  # at rest too, while an accident lasts


@dataclass
class View:
    vms: dict  # name: its fields, as its own machine lists them
    away: set  # the names of the VMs whose machine does not answer; they have their last known fields
    trash: list  # names, or None if a machine cannot be asked
    kept: list  # the entries that PPN itself has put into the trash, such as old disks
    exports: list  # files
    backups: list  # the oldest first


class Lab:
    def __init__(self, disk_bytes):
        self.folder = Path("/run/ppn-lab") / os.environ["PPN_LAB_NAME"]
        self.machines = Machines(self.folder, disk_bytes)
        self.guests = Guests(self.folder)
        self.files = self.folder / "owner"  # where commands run, so it gets the exports
        self.files.mkdir()
        self.destination = f"n1:{self.folder}/backups"
        self.backups = []
        self.admin_key = shutil.copy(self.machines.state("n1") / "keys/admin.key", self.folder)
        self.succeeded = set()  # commands of ppn

    def socket(self, node):
        return str(self.folder / "nodes" / node / "ppn.sock")

    # ---- commands ----

    def ppn(self, node, line):
        """Returns the exit code, the output and the messages. It runs outside the node, so it outlives a power cut."""
        names = self.machines.names
        words = [self.folder / "bin/ppn", "--socket", self.socket(node), *shlex.split(names.to_pool(line))]
        try:
            done = subprocess.run(words, env=os.environ | clock.environment(self.folder, node),
                                  cwd=self.files, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  errors="replace", timeout=2 * Timeout.seconds)
        except subprocess.TimeoutExpired as hung:
            raise Failure(f"ppn {line} hangs: {hung.stdout} {hung.stderr}") from None

        if done.returncode in CRASHES:
            raise Failure(f"ppn {line} crashed with signal {-done.returncode}: {done.stderr}")
        if done.returncode == 0 and "--dry-run" not in line:
            self.succeeded.add(" ".join(re.match(r"([a-z-]+)( [a-z-]+\b)?", line)[0].split()))
        return done.returncode, names.to_model(done.stdout), names.to_model(done.stderr)

    def type(self, node, line, undisturbed=True):
        """Returns the exit code and all that was said. The owner waits when told to, as after a daemon has started.

        A daemon then also removes expired recovery snapshots, which keeps their VM busy for a moment."""
        def attempt():
            code, output, messages = self.ppn(node, line)
            need(code == 0 or not WAIT.search(output + messages), messages)
            need(code == 0 or not undisturbed or not TAKEN_FOR_DEAD.search(messages), messages)
            return code, output + messages
        return until(attempt)

    def must(self, node, line):
        code, said = self.type(node, line)
        if code != 0:
            raise Failure(f"on {node}, ppn {line} ends with {code}: {said}")

    def with_recovery_phrase(self, node, line):
        run("python3", ROOT / "tests/lib/phrase_terminal.py", self.folder / "paper", ROOT / "tools/lab", "exec", node,
            "--", "ppn",
            *line.split())

    # ---- the API ----

    def get(self, node, path, body=None):
        """With a body, this is a POST."""
        connection = HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        try:
            connection.sock.settimeout(Timeout.seconds)
            connection.sock.connect(self.socket(node))
            connection.request("GET" if body is None else "POST", f"/v1/{self.machines.names.to_pool(path, WORD)}",
                               None if body is None else json.dumps(body), {"Content-Type": "application/json"})
            answer = json.loads(self.machines.names.to_model(connection.getresponse().read().decode()))
        except (OSError, HTTPException) as error:
            raise NotYet(f"{node} does not answer /v1/{path}: {error!r}") from None
        finally:
            connection.close()
        need("error" not in answer, f"{node} answers /v1/{path} with {answer}")
        return answer

    def vm(self, node, name):
        return self.get(node, f"vms/{name}")["vm"]

    def problems(self, node):
        status = self.get(node, "status")
        return status["problems"] + status["implied_problems"]

    def states(self, node):
        return {other["name"]: other["state"] for other in self.get(node, "nodes")["nodes"]}

    def unreserved_bytes(self, node):
        """For each node, as this one has last heard."""
        return {other["name"]: other["disk_free_bytes"] for other in self.get(node, "nodes")["nodes"]}

    def knows_space_of(self, node):
        """A machine measures its disk only now and then, and the others hear of it later."""
        total, free = self.machines.disk_bytes, self.machines.free_bytes(node)
        for asked in NODES:
            entry = next(other for other in self.get(asked, "nodes")["nodes"] if other["name"] == node)
            heard = entry["disk_free_bytes"] + min(entry.get("disk_space", {}).get("reserved_bytes", 0), free)
            need(abs(heard - free) < total / 8, f"{asked} believes that {node} has {heard} bytes free, not {free}")

    def list_backups(self):
        """This starts restic, so a view only repeats the last list."""
        code, output, messages = self.ppn("n1", f"backups --from {self.destination} --json")
        if code != 0 and not (self.folder / "backups/snapshots").exists():  # The first backup was interrupted.
            return
        need(code == 0, f"ppn backups ends with {code}: {messages}")
        listed = sorted(json.loads(output)["backups"], key=lambda one: one["time_unix_ms"])
        listed = [{key: one[key] for key in ("id", "vm", "time_unix_ms")} for one in listed]
        if listed[:len(self.backups)] != self.backups:
            raise Failure(f"a backup is gone: there were {self.backups}, and there are {listed}")
        self.backups = listed

    def backup_password(self):
        destination, = (one for one in self.get("n1", "backup-places")["places"] if one["location"] == self.destination)
        return self.get("n1", f"backup-places/{destination['key']}/page", {})["password"]

    def add_destination_again(self):
        """The disk of a revoked machine is plugged into another one. The pool knows its password, but a new
        member gets it a moment after it has joined."""
        def lists():
            code, said = self.type("n1", f"backups --from {self.destination}")
            need(code == 0, f"n1 cannot list the backups of a revoked machine: {said}")

        until(lists)

    def restore_line(self, index, name):
        backup = self.backups[index]
        return f"restore {backup['vm']} --from {self.destination} --at {backup['id'][:8]} --name {name} --yes"

    def disk_file(self, vm):
        return self.machines.state(vm["node"]) / "vms" / vm["id"] / "disk.qcow2"

    def has_in_clear(self, vm, text):
        return bool(files_with(self.disk_file(vm).parent, text))

    # ---- the pool at rest ----

    def see_each_other(self):
        for node in NODES:
            states = self.states(node)
            need(states == dict.fromkeys(NODES, "alive"), f"{node} sees {states}")

    def end_suspicion(self):
        """A machine that returned twice stays suspect for minutes. A daemon forgets that when it restarts."""
        end, restarted = time.monotonic() + SUSPICION_S, set()

        def is_over():
            for node in sorted(set(NODES) - restarted):
                if "suspect" in self.states(node).values() and time.monotonic() > end:
                    self.machines.stop_daemon(node)
                    self.machines.start(node)
                    restarted.add(node)
            self.see_each_other()
        until(is_over)

    def is_idle(self):
        for node in self.machines.up():
            busy = self.get(node, f"tasks?node={node}&unfinished=true")["tasks"]
            need(not busy, f"tasks continue: {busy}")

    def listed(self, node):
        vms = self.get(node, "vms")["vms"]
        for vm in vms:
            vm.update(running=vm["state"] != "stopped", protected=vm["copy"] != "off", group=vm.get("group", ""))
        return vms

    def own_vms(self, lists, states):
        own = [vm for node, vms in lists.items() for vm in vms if vm["node"] == node]
        for vm in own:
            need(vm["state"] in states and not vm.get("task"), f"{vm['node']} lists {vm}")
        running = sorted((vm["node"], vm["id"]) for vm in own if vm["state"] in ("running", "paused"))
        qemus = [one for one in self.machines.qemus() if one[0] in lists]
        need(qemus == running, f"the nodes say that {running} run, and QEMU runs {qemus}")

        # A machine that is cut off cannot know of a failover. Its guest must be frozen, which guests.py checks.
        elsewhere = {vm["id"] for vm in own if vm["node"] != self.machines.isolated}
        own = [vm for vm in own if vm["node"] != self.machines.isolated or vm["id"] not in elsewhere]
        need(len({vm["name"] for vm in own}) == len(own), f"a name is listed twice: {own}")
        return {vm["name"]: vm for vm in own}

    def add_details(self, vm):
        for key in ("priority", "io_limit_bytes_per_s", "iops_limit", "min_memory_bytes"):  # 0.5.0 lacks these
            vm.setdefault(key, 0)
        vm.setdefault("no_internet", False)
        vm.setdefault("no_backup", False)
        vm.setdefault("outbound", [])
        ports = self.get(vm["node"], "ports")["ports"]
        vm["ports"] = sorted(port["port"] for port in ports if port["vm_id"] == vm["id"])
        snapshots = self.get(vm["node"], f"vms/{vm['id']}/snapshots")["snapshots"]
        vm["recovery_snapshots"] = [one for one in snapshots if one["name"].startswith("recovery-")]
        vm["snapshots"] = sorted(one["name"] for one in snapshots if one not in vm["recovery_snapshots"])
        vm["copied_snapshots"] = {one["name"] for one in snapshots if one["copied"]}

    def view(self, previous, is_troubled):
        """Raises NotYet unless the pool is at rest, and its nodes and processes agree."""
        self.is_idle()
        lists = {node: self.listed(node) for node in self.machines.up()}
        vms = self.own_vms(lists, AT_REST + HELD_UP if is_troubled else AT_REST)
        for vm in vms.values():
            self.add_details(vm)

        present = {vm["id"] for vm in vms.values()}
        away = {name: vm for name, vm in previous.vms.items() if vm["node"] not in lists and vm["id"] not in present}
        view = View({**away, **vms}, set(away), None, [], os.listdir(self.files), self.backups)
        if not self.machines.are_all_there():
            return view

        facts = [{vm["name"]: [vm.get(key) for key in ("id", "node", "state", "copy", *SETTINGS)] for vm in listed}
                 for listed in lists.values()]
        need(all(one == facts[0] for one in facts), f"the nodes disagree: {facts}")
        trash = self.get("n1", "trash")["vms"]
        # A VM that was removed while it was stopped keeps the reason for which it had stopped.
        view.kept = [vm for vm in trash if vm.get("reason") and not vm["reason"].startswith("its machine went off")]
        view.trash = [vm["name"] for vm in trash if vm not in view.kept]
        return view
