# SPDX-License-Identifier: ISC
"""Notices when the router gives the app a new address, which cuts off scanners and drives that use the old one."""

import contextlib
import json

from . import common, volume
from .common import Action, Json, Refused, Request, Status


def _ip(*arguments: str) -> list[Json]:
    return list(json.loads(common.run("ip", "-json", *arguments, check=False) or "[]"))


def _office_addresses() -> list[str]:
    """Return the IPv4 addresses of the LAN interface. As in the runner, the pool's interface is known by its routes."""
    pool = {route["dev"] for route in _ip("-6", "route")
            if route.get("gateway") == "fe80::1" and route["dst"] != "default" and route.get("protocol") != "ra"}
    if not pool:
        return []  # The network is still starting.
    return [address["local"] for link in _ip("-4", "address") if link.get("ifname") not in pool
            for address in link.get("addr_info", []) if address.get("scope") == "global"]


def problems() -> list[Json]:
    """Remember the first address, and report any other until it changes back or the owner accepts it."""
    addresses, expected = _office_addresses(), common.load("address").get("address")
    if addresses and not expected:
        with contextlib.suppress(OSError):
            common.save("address", {"address": addresses[0]})
    if not addresses or not expected or expected in addresses:
        return []

    return [volume.problem("address-changed", "warning",
                           f"The office address changed from {expected} to {addresses[0]}. Reserve one of them in "
                           "your router, and check your scanners and mapped drives.", action="address-accept")]


def accept(_: Request) -> Json:
    """Expect the present address from now on."""
    addresses = _office_addresses()
    if not addresses:
        raise Refused("conflict", "The app has no address on the office network. Check the router, and try again.")

    common.save("address", {"address": addresses[0]})
    return {"message": f"The office address is now {addresses[0]}."}


def status() -> Status:
    """Describe the action."""
    return {"actions": [{"name": "address-accept", "label": "Use the new address", "kind": "address", "fields": [],
                         "help": "First enter the new address on each scanner and computer that used the old one. "
                                 "To keep it from changing again, add a DHCP reservation in your router."}]}


ACTIONS: dict[str, Action] = {"address-accept": accept}
