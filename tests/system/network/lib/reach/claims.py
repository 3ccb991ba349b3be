# SPDX-License-Identifier: ISC
"""Turns what `ppn show --json` says about VMs into predictions for probes. It knows nothing of their settings."""
from collections.abc import Iterator
from ipaddress import ip_address, ip_network

from packets import PORTS, Probe

LAN = ip_network("10.99.0.0/16")
Claim = tuple[Probe, bool, str]  # whether the probe passes, and the statement that says so


def has(ranges: list[str], address: str) -> bool:
    return any(ip_address(address) in ip_network(one) for one in ranges)


def outwards(vm: dict, address: str, port: int) -> Iterator[Claim]:
    reach, probe = vm["reach"], Probe(vm["name"], address, port)
    network = "lan" if ip_address(address) in LAN else "internet"
    rules = [rule for rule in reach["rules"]
             if rule["applies"] and has([rule["range"]], address) and rule.get("port", port) == port]
    skipped = any(has(rule["skips"], address) for rule in rules)

    for rule in rules:
        yield probe, not has(rule["skips"], address), f"the rule {rule}"
    if reach[network] == "none" or (reach[network] == "some" and not rules):
        yield probe, False, f"{network} is {reach[network]}, and the rules are {reach['rules']}"
    if reach[network] == "all" and not skipped:
        yield probe, True, f"{network} is all"


def inwards(vm: dict, sender: str, passes: bool, statement: str) -> Iterator[Claim]:
    for key in ("ipv4", "ipv6"):
        yield Probe(sender, vm[key], PORTS[0]), passes, f"{statement} of {vm['name']}"


def between(vm: dict, other: dict) -> Iterator[Claim]:
    reach = vm["reach"]
    listed = any(one["id"] == other["id"] for one in reach["vms"])
    statements = [(listed, f"the list of VMs that {vm['name']} reaches")]
    if reach["isolated"]:
        statements.append((False, f"the isolation of {vm['name']}"))
    if any(one["id"] == other["id"] for one in reach["separated"]):
        statements.append((False, f"the VMs separated from {vm['name']}"))

    for passes, statement in statements:
        yield from inwards(other, vm["name"], passes, f"{statement}, and the addresses")
        yield from inwards(vm, other["name"], passes, f"{statement}, and the addresses")


def about(vm: dict, vms: list[dict], addresses: list[str], rented: dict[str, bool], devices: dict[str, str | None],
          strangers: list[str]) -> Iterator[Claim]:
    """`rented` has all machines of the pool, and `devices` gives the person of each device."""
    reach = vm["reach"]
    for address in addresses:
        for port in PORTS:
            yield from outwards(vm, address, port)
    for other in vms:
        if other is not vm:
            yield from between(vm, other)

    for machine, is_rented in rented.items():
        passes = not is_rented or (machine == vm["node"] and reach["rented"])
        yield from inwards(vm, machine, passes, "the machines")
    for device, person in devices.items():
        yield from inwards(vm, device, person in reach["people"] if person else reach["devices"], "the devices")
    for stranger in strangers:
        yield Probe(stranger, vm["ipv4"], PORTS[0]), False, f"the clients of {vm['name']}"
