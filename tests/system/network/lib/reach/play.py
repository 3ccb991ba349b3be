# SPDX-License-Identifier: ISC
"""play.py SEED STEPS [--office]: the steps of tests/system/network/claims, and the comparison after each.

With --office, the lab has devices, and the run includes a restore and a failover."""
import json
import os
import random
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import claims
from packets import PORTS, Probe, exchange, namespace

FOLDER = Path("/run/ppn-lab") / os.environ["PPN_LAB_NAME"]
LAB = Path(__file__).parents[5] / "tools/lab"
TIMEOUT_S = int(os.environ.get("PPN_TIMEOUT_S", 300))  # Only a run that fails waits this long.
VMS_MAX = 6
SIZE = ["--memory", "64M", "--disk", "128M", "--allow-emulation"]

SPARE = "10.99.0.6"  # The neighbour n7 or the pool's machine n2 has it.
SERVERS = [("n1", "10.99.0.1"), ("n2", "10.99.0.2"), ("n2", SPARE), ("n7", SPARE), ("n7", "10.99.0.7"),
           ("n8", "10.99.0.8"), ("n9", "10.99.0.9"), ("n9", "203.0.113.10"), ("n9", "198.51.100.7")]
RANGES = ["10.99.0.1", "10.99.0.2", SPARE, "10.99.0.6/31", "10.99.0.8", "10.99.0.8/31", "10.99.0.0/24", "10.0.0.0/8",
          "203.0.113.10", "192.0.0.0/3", "0.0.0.0/0"]
GROUPS = [["--no-group"], ["--no-group"], ["--group", "red"], ["--group", "red"], ["--group", "blue"], ["--alone"]]


class Mismatch(Exception):
    pass


def until(attempt: Callable[[], object]) -> None:
    """Firewalls and lists follow a change with a delay, and a busy machine can be suspected for a moment."""
    end, pause_s = time.monotonic() + TIMEOUT_S, 0.1
    while True:
        try:
            attempt()
            return
        except (Mismatch, OSError) as reason:
            if time.monotonic() > end:
                sys.exit(f"after {TIMEOUT_S} s: {reason}")
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 2)


def ppn(*words: str, via: str = "n1") -> str:
    done = subprocess.run([FOLDER / "bin/ppn", "--socket", FOLDER / "nodes" / via / "ppn.sock", *words],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S)
    if done.returncode != 0:
        raise Mismatch(f"ppn {' '.join(words)} fails on {via}: {done.stderr}")
    return done.stdout


def must_refuse(*words: str, via: str = "n1") -> None:
    try:
        ppn(*words, via=via)
    except Mismatch as refusal:
        if "can never apply" not in str(refusal):
            raise
    else:
        raise Mismatch(f"{via} accepts ppn {' '.join(words)}")


def ip(machine: str, *words: str) -> None:
    subprocess.run(["ip", "-n", namespace(machine), *words], check=True)


def rule_options(rules: list[str]) -> list[str]:
    return [word for rule in rules for word in ("--outbound", rule)]


class Run:
    def __init__(self, seed: str, office: bool) -> None:
        self.random = random.Random(seed)
        self.office = office
        self.devices: dict[str, str | None] = {"n4": None, "n5": "anna"} if office else {}
        self.machines = ["n1", "n2", "n3"]
        self.rights = "host,operate"  # of n3
        self.spare_owner = "n7"
        self.routers = 0
        self.names: list[str] = []
        self.created = 0
        self.vms: dict[str, dict] = {}
        self.published: str | None = None
        self.ports: list[dict] = []
        self.counts: Counter[bool] = Counter()

    def by_id(self, *words: str) -> list[str]:
        """A VM that a machine without `operate` has requested must be named by its ID."""
        return [self.vms[word]["id"] if word in self.vms else word for word in words]

    def do(self, *words: str, via: str = "n1") -> None:
        print(f"{via}: ppn", *words, flush=True)
        until(lambda: ppn(*self.by_id(*words), via=via))

    # ---- the comparison ----

    def is_rented(self, machine: str) -> bool:
        return machine == "n3" and "rented" in self.rights

    def refresh(self) -> None:
        self.vms = {name: json.loads(ppn("show", name, "--json"))["vms"][0] for name in self.names}
        self.ports = json.loads(ppn("publish", "--json"))["ports"]
        if [port["vm"] for port in self.ports if port["addresses"]] != [self.published] * bool(self.published):
            raise Mismatch(f"the ports of {self.published} are {self.ports}")
        for name, vm in self.vms.items():
            if vm["state"] != "running" or not vm.get("reach") or (vm["outbound"] and vm["outbound_state"] == "none"):
                raise Mismatch(f"{name} is not running with a network: {vm}")

    def claims(self) -> list[claims.Claim]:
        vms = list(self.vms.values())
        servers = sorted({address for machine, address in SERVERS if machine in [*self.machines, "n7", "n8", "n9"]})
        published = [(port["addresses"][0], port) for port in self.ports]
        addresses = servers + [address for address, _ in published]
        rented = {machine: self.is_rented(machine) for machine in self.machines}
        found = [claim for vm in vms for claim in claims.about(vm, vms, addresses, rented, self.devices, ["n7", "n8"])]

        # These show that a datagram for a closed address would have been noticed.
        found += [(Probe("n8", address, port), True, "the lab") for address in servers for port in PORTS]
        found += [(Probe("n8", address, number), number == port["port"] and not port.get("problem"), f"the port {port}")
                  for address, port in published for number in PORTS]
        return found

    def compare_once(self) -> None:
        self.refresh()
        found = self.claims()
        probes = list(dict.fromkeys(probe for probe, _, _ in found))
        awaited = {probe for probe, passes, _ in found if passes}
        arrived, answered = exchange(probes, list(self.vms.values()), SERVERS, awaited, patience_s=1.5)

        wrong = [f"{probe} {'gets no answer' if passes else 'arrives'}, against {statement}"
                 for probe, passes, statement in found if (probe not in answered if passes else probe in arrived)]
        if wrong:
            shown = [f"{name} on {vm['node']}: {vm['ipv4']} {vm.get('group')} {vm['reach']}"
                     for name, vm in self.vms.items()]
            raise Mismatch("\n".join([f"{len(wrong)} statements are false", *wrong[:10], *shown]))
        self.counts.update(passes for _, passes, _ in found)

    def compare(self) -> None:
        until(self.compare_once)

    def expect(self, name: str, what: str, holds: Callable[[dict], bool]) -> None:
        def attempt() -> None:
            self.refresh()
            if not holds(self.vms[name]):
                raise Mismatch(f"{name} should {what}: {self.vms[name]}")
        until(attempt)

    # ---- steps; each draws the arguments that it does not get ----

    def pick(self, fits: Callable[[dict], bool] = lambda vm: True) -> str | None:
        names = [name for name in self.names if fits(self.vms[name])]
        return self.random.choice(names) if names else None

    def pick_at_home(self) -> str | None:
        return self.pick(lambda vm: not self.is_rented(vm["node"]))

    def new_name(self) -> str:
        self.created += 1
        self.names.append(f"vm{self.created}")
        return self.names[-1]

    def create(self, machine: str | None = None, options: list[str] | None = None) -> None:
        if len(self.names) >= VMS_MAX:
            return self.remove()
        machine = machine or self.random.choice(self.machines)
        options = options or [word for word in self.random.choice(GROUPS) if word != "--no-group"]
        name = self.new_name()
        via = "n1" if self.is_rented(machine) else self.random.choice(["n1", machine])
        self.do("run", "tiny", *SIZE, "--no-replica", "--name", name, "--node", machine, *options, via=via)
        until(self.refresh)
        self.do("change", name, "--no-node")

    def remove(self) -> None:
        if len(self.names) > 2 and (name := self.pick()):
            self.discard(name)

    def discard(self, name: str) -> None:
        self.do("kill", name)
        self.do("rm", "--yes", name)
        self.names.remove(name)
        if self.published == name:
            self.published = None

    def regroup(self) -> None:
        if name := self.pick():
            self.do("change", name, *self.random.choice(GROUPS))

    def is_closed(self, rule: str) -> bool:
        taken = ["10.99.0.1", "10.99.0.2", *[SPARE] * (self.spare_owner == "n2")]
        return rule.split(":")[0] in taken + [port["addresses"][0] for port in self.ports] + self.vm_addresses()

    def vm_addresses(self) -> list[str]:
        return [vm["ipv4"] for vm in self.vms.values()]

    def set_rules(self, name: str | None = None, rules: list[str] | None = None) -> None:
        if not (name := name or self.pick_at_home()):
            return
        stored = self.vms[name]["outbound"]
        if rules is None:
            ranges = RANGES + self.vm_addresses()[:1] + [port["addresses"][0] for port in self.ports]
            rules = [one + self.random.choice(["", ":631", ":9100"]) for one in self.random.sample(ranges, 2)]
            rules += stored[:self.random.randrange(3)]

        closed = [rule for rule in rules if self.is_closed(rule) and rule not in stored]
        if closed:
            # The VM's machine must know the address first, because it would store a rule that it accepts.
            until(lambda: must_refuse("explain", "tiny", *SIZE, *rule_options(closed), via=self.vms[name]["node"]))
            print("refused: ppn change", name, *rule_options(rules), flush=True)
            until(lambda: must_refuse("change", *self.by_id(name), *rule_options(rules)))
        rules = [rule for rule in rules if rule not in closed]
        self.do("change", name, *(rule_options(rules) or ["--no-outbound"]))
        self.expect(name, f"have the rules {rules}", lambda vm: set(vm["outbound"]) == set(rules))

    def switch_internet(self) -> None:
        if name := self.pick_at_home():
            offline = not self.vms[name]["no_internet"]
            self.do("change", name, "--no-internet" if offline else "--internet")
            self.expect(name, "have changed", lambda vm: vm["no_internet"] == offline)

    def lift(self) -> None:
        if name := self.pick_at_home():
            self.do("change", name, "--internet", "--no-outbound", "--no-private")
            self.expect(name, "have no restrictions", lambda vm: not vm["private"])

    def clone(self, name: str | None = None) -> None:
        if len(self.names) >= VMS_MAX:
            return self.remove()
        if not (name := name or self.pick_at_home()):
            return
        original, twin = self.vms[name], self.new_name()
        self.do("clone", name, twin)
        self.expect(twin, "have the original's rules", lambda vm: vm["outbound"] == original["outbound"])
        if original["reach"]["isolated"]:
            for one in (name, twin):
                self.expect(one, "be isolated", lambda vm: vm["reach"]["isolated"])

    def move(self, name: str | None = None, target: str | None = None) -> None:
        if not (name := name or self.pick()):
            return
        vm = self.vms[name]
        target = target or self.random.choice(
            [one for one in self.machines if one != vm["node"] and not (vm["private"] and self.is_rented(one))])
        self.do("move", name, target, "--yes")
        self.expect(name, f"be on {target}", lambda moved: moved["node"] == target)

    def set_rights(self, rights: str | None = None) -> None:
        """A VM with rules could not leave a rented machine."""
        restricted = any(vm["node"] == "n3" and vm["private"] for vm in self.vms.values())
        self.rights = rights or self.random.choice(
            [one for one in ["host,operate", "host", "host,rented"][:3 - restricted] if one != self.rights])
        print("n1: ppn rights n3", self.rights, flush=True)
        subprocess.run([LAB, "exec", "n1", "--", "ppn", "rights", "n3", self.rights], check=True, capture_output=True)

        def is_known() -> None:
            for via in self.machines:
                nodes = json.loads(ppn("nodes", "--json", via=via))["nodes"]
                known = next(node["rights"] for node in nodes if node["name"] == "n3")
                if known != self.rights:
                    raise Mismatch(f"{via} says that n3 has {known}")
        until(is_known)

    def forget_neighbours(self) -> None:
        for machine in [*self.machines, "n8"]:
            ip(machine, "neighbour", "flush", "dev", "eth0")

    def pass_spare_address(self) -> None:
        """A rule that was accepted for the neighbour then lies within the pool's addresses, or the reverse."""
        ip(self.spare_owner, "address", "del", f"{SPARE}/16", "dev", "eth0")
        self.spare_owner = "n2" if self.spare_owner == "n7" else "n7"
        ip(self.spare_owner, "address", "add", f"{SPARE}/16", "dev", "eth0")
        self.forget_neighbours()
        print(f"{self.spare_owner} gets {SPARE}", flush=True)

        ask = must_refuse if self.spare_owner == "n2" else ppn
        for via in self.machines:
            if not self.is_rented(via):
                until(lambda: ask("explain", "tiny", *SIZE, "--outbound", SPARE, via=via))

    def replace_router(self) -> None:
        self.routers += 1
        print("the router is replaced", flush=True)
        ip("n9", "link", "set", "eth0", "address", f"02:00:00:00:09:{self.routers % 2:02x}")
        self.forget_neighbours()

    def confirm_router(self) -> None:
        if name := self.pick(lambda vm: vm["outbound_state"] == "other-lan"):
            self.do("change", name, "--outbound-here")
            self.expect(name, "have active rules", lambda vm: vm["outbound_state"] == "active")

    def grant(self) -> None:
        names = self.random.sample(self.names, self.random.randint(1, len(self.names)))
        self.do("person", "change", "anna", "--vms", ",".join(self.by_id(*names)), "--yes")

    def publish(self, name: str | None = None) -> None:
        if self.published:
            self.do("unpublish", self.published, "9100/udp")
            self.published = None
        elif name := name or self.pick_at_home():
            self.do("publish", name, "9100:9100/udp")
            self.published = name

    # ---- the run ----

    def apply_unchanged(self, name: str) -> None:
        file = FOLDER / "pool.yaml"
        file.write_text(json.dumps({"vms": {name: {"outbound": self.vms[name]["outbound"], "tags": ["kept"]}}}))
        self.do("apply", str(file))

    def expect_closed_rule(self, name: str) -> None:
        closed = {"range": SPARE, "port": 631, "applies": False, "cause": "machine", "owner": "n2"}
        self.expect(name, "have a rule that does not apply", lambda vm: closed in vm["reach"]["rules"])
        shown = ppn("show", name)
        if shown.count(f"port 631 of {SPARE}") != 1 or f"{SPARE} does not apply: the address belongs to" not in shown:
            sys.exit(f"the text does not match the data: {shown}")

    def restore(self, name: str) -> None:
        subprocess.run([LAB, "exec", "n1", "--", "ppn", "backup", name, "--to", FOLDER / "backups",
                        "--system-disk", "--yes"], check=True, capture_output=True)
        self.do("restore", name, "--name", self.new_name())
        self.expect_closed_rule(self.names[-1])

    def story(self) -> list[Callable[[], None]]:
        """Every run begins with these steps. A rule that stops applying must not get in the way of anything."""
        return [
            lambda: self.create("n1", ["--alone", "--outbound", f"{SPARE}:631"]),
            lambda: self.create("n3", ["--group", "red"]),
            lambda: self.set_rules("vm1", [f"{SPARE}:631", "10.99.0.1:631"]),
            self.pass_spare_address,
            lambda: self.apply_unchanged("vm1"),
            lambda: self.clone("vm1"),
            lambda: self.move("vm3", "n2"),
            lambda: self.expect_closed_rule("vm3"),
            *[lambda: self.restore("vm1")] * self.office,
            lambda: self.publish("vm3"),
            lambda: self.set_rules("vm1", [f"{SPARE}:631", "0.0.0.0/0", *self.ports[0]["addresses"]]),
            lambda: self.do("change", "vm1", "--no-internet", "--group", "red"),
            lambda: self.set_rights("host"),
        ]

    def fail_over(self) -> None:
        """The VM's rule is for an address that its lost machine has."""
        if self.spare_owner == "n2":
            self.pass_spare_address()
        for name in list(self.names):
            if self.vms[name]["node"] == "n2" or len(self.names) >= VMS_MAX:
                self.discard(name)
        self.create("n2", ["--group", "red", "--outbound", f"{SPARE}:631", "--outbound", "10.99.0.0/24:9100"])
        name = self.names[-1]
        self.pass_spare_address()
        self.do("protect", name, "--on", "n1")
        self.expect(name, "have a replica", lambda vm: vm["copy_state"] == "current")

        subprocess.run([LAB, "off", "n2"], check=True)
        self.machines.remove("n2")
        ip("n2", "address", "del", f"{SPARE}/16", "dev", "eth0")
        ip("n7", "address", "add", f"{SPARE}/16", "dev", "eth0")
        self.forget_neighbours()
        self.do("takeover", "n2", name, "--yes")
        self.expect(name, "be on n1", lambda vm: vm["node"] == "n1")
        self.expect_closed_rule(name)

    def play(self, count: int) -> None:
        weights: dict[Callable[[], None], int] = {
            self.create: 3, self.remove: 1, self.regroup: 6, self.set_rules: 6, self.switch_internet: 2, self.lift: 2,
            self.clone: 2, self.move: 4, self.set_rights: 2, self.pass_spare_address: 1, self.replace_router: 1,
            self.confirm_router: 2, self.grant: 2 * self.office, self.publish: 1}
        drawn = self.random.choices(list(weights), list(weights.values()), k=count)

        for step in [*self.story(), *drawn, *[self.fail_over] * self.office]:
            step()
            self.compare()
        print(f"{self.counts[True]} positive and {self.counts[False]} negative statements held")


if __name__ == "__main__":
    Run(sys.argv[1], "--office" in sys.argv).play(int(sys.argv[2]))
