# SPDX-License-Identifier: ISC
"""Gives the files recipe odd input. app/files-rollback runs this in its guest, just after a rollback of Shared."""

import contextlib
import io
import json
import os
import random
import re
import tarfile
from unittest import mock

from ppn_files import __main__ as main
from ppn_files import common, model, volume
from ppn_files.recovery import alarms, fetched, items, jobs

chance = random.Random(os.environ.get("PPN_SEED", 1))
PIECES = ["/", "/", "/", ".", "..", "a", "Offers", "homes", "\\", "\n", "\0", "\x1b[2J", '"', "%U", "Ö", "山", "\udcff",
          "x" * 200]


def odd_text():
    return "".join(chance.choices(PIECES, k=chance.randrange(7)))


def refusal(action, person="", **fields):
    try:
        main.run_action(action, person, json.dumps(fields).encode())
    except common.Refused as error:
        return error.code
    return None


def people_are_refused():
    for table in main.offered("ACTIONS"):
        for action in table:
            assert refusal(action, "a1", name="owner", password="a valid password") == "denied", action


def paths_stay_in_their_folder():
    for _ in range(200):
        with contextlib.suppress(common.Refused):
            path = items.requested(common.Request({"name": "Shared", "path": odd_text()})).under(common.DATA)
            assert path.resolve().is_relative_to(common.SHARED), path


def logins_are_plain_words():
    for _ in range(300):
        name = odd_text() + chr(chance.randrange(0x3000)) + odd_text()
        assert re.fullmatch("[a-z][a-z0-9-]{0,16}", model.user_name(name, [])), ascii(name)


def header(name, kind, size=0):
    member = tarfile.TarInfo(name)
    member.type, member.size, member.linkname = kind, size, str(common.DATA)
    return member.tobuf()


def archives_stay_in_their_folder():
    kinds = [tarfile.REGTYPE, tarfile.REGTYPE, tarfile.DIRTYPE, tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.CHRTYPE]
    before, top = set(common.VOLUME.rglob("*")), fetched.ROOT / "Shared"
    for _ in range(300):
        member = header(chance.choice(["Shared/", "Shared/", "Shared/../", ""]) + odd_text(), chance.choice(kinds),
                        chance.choice([0, 1, 2**40, 2**70]))
        with contextlib.suppress(common.Refused, OSError, tarfile.TarError):
            fetched.unpack(io.BytesIO(header("Shared", tarfile.DIRTYPE) + member + bytes(2048)))

    added = set(common.VOLUME.rglob("*")) - before - {fetched.ROOT}
    assert len(added) > 5, added
    for path in added:
        assert path.is_relative_to(top) and not path.is_symlink() and (path.is_file() or path.is_dir()), path
    fetched.discard()


def a_folder_is_not_mistaken_for_a_job():
    assert refusal("rollback-undo", name=jobs.read()[-1].name, path="") == "not_found"


def a_failing_check_hides_no_alarm():
    with (mock.patch.object(alarms, "problems", return_value=[volume.problem("mass-change", "error", "Alarm")]),
          mock.patch.object(volume, "problems", side_effect=OSError("an expected failure")),
          contextlib.redirect_stdout(io.StringIO()) as output):
        assert main.main(["report"]) == 1
    assert "problem mass-change error" in output.getvalue()


people_are_refused()
paths_stay_in_their_folder()
logins_are_plain_words()
archives_stay_in_their_folder()
a_folder_is_not_mistaken_for_a_job()
a_failing_check_hides_no_alarm()
