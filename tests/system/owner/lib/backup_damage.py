# SPDX-License-Identifier: ISC
"""The end of a run with backups: a data file in the destination is damaged."""
import json
from hashlib import sha256

from waiting import Failure, until


def flip_bit(game):
    """Returns the file. A bit in its first half is in stored data, because the file's index comes last."""
    random = game.random("backup damage")
    pack = random.choice(sorted(path for path in (game.lab.folder / "backups/data").rglob("*") if path.is_file()))
    data = bytearray(pack.read_bytes())
    data[random.randrange(len(data) // 2)] ^= 1
    pack.write_bytes(data)
    return pack


def trusted_backups(lab):
    """Returns the indices of the backups that PPN calls neither damaged nor suspect."""
    until(lab.list_backups)
    listed = json.loads(lab.ppn("n1", f"backups --from {lab.destination} --json")[1])["backups"]
    trusted = {one["id"] for one in listed if not one["damaged"] and not one["suspect"]}
    return [index for index, one in enumerate(lab.backups) if one["id"] in trusted]


def check_damaged_destination(game):
    """The verification must find the damage. Each backup that PPN still trusts, and the next one, must be intact."""
    lab = game.lab
    until(lab.is_idle)
    pack = flip_bit(game)
    game.has_damaged_backups = True
    game.note(f"a bit flips in the backup file {pack.name[:8]}")

    code, said = lab.type("n1", f"backups --from {lab.destination} --verify")
    if pack.exists() and sha256(pack.read_bytes()).hexdigest() != pack.name:
        raise Failure(f"the damaged file stays, and the verification ends with {code}: {said}")
    if (code == 0) != (len(trusted_backups(lab)) == len(lab.backups)):
        raise Failure(f"the list of backups contradicts the verification, which ends with {code}: {said}")

    is_stored = game.play([("backup", {})])
    trusted = trusted_backups(lab)
    if is_stored and len(lab.backups) - 1 not in trusted:
        raise Failure("the backup after the repair is damaged or suspect")
    for index in trusted:
        game.inspect_backup(index)
