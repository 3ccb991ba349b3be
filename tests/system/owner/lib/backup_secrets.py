# SPDX-License-Identifier: ISC
"""With encryption on, no machine's disk has the backup password unless a problem says so."""
from typing import TYPE_CHECKING

from model import NODES
from search import files_with
from waiting import need, until

if TYPE_CHECKING:
    from game import Game


def is_protected(game: "Game", node: str) -> bool:
    """What this machine claims."""
    return (all(one["secrets_encrypted"] for one in game.lab.get(node, "backup-places")["places"])
            and not any(one["code"] == "backup-secrets" for one in game.lab.problems(node)))


def has_recovered(game: "Game", node: str) -> None:
    """Once all machines are there, each one is unlocked. Only a full disk may keep it from erasing old values."""
    destinations = game.lab.get(node, "backup-places")["places"]
    need(destinations and all(one["secrets_encrypted"] and not one["locked"] for one in destinations),
         f"{node} lists {destinations}")
    found = [one for one in game.lab.problems(node)
             if one["code"] == "backups-locked" or (one["code"] == "backup-secrets" and not game.has_small_disks())]
    need(not found, f"every machine is there, and {node} finds {found}")


def check_backup_secrets(game: "Game") -> None:
    lab, machines = game.lab, game.lab.machines

    def holds() -> None:
        if not game.is_troubled():
            for node in NODES:
                has_recovered(game, node)
            need(files_with(machines.state("n1") / "durable", lab.destination.partition(":")[2].encode()),
                 "the search does not even find the destination's location")
            game.backup_password = game.backup_password or lab.backup_password()

        if game.backup_password and any(is_protected(game, node) for node in machines.connected()):
            found = [file for node in NODES for file in files_with(machines.state(node), game.backup_password.encode())]
            need(not found, f"PPN calls the backup password protected, but it is in {found}")

    if "encryption" in game.profile.features and lab.backups:
        until(holds)
