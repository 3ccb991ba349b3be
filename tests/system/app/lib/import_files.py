# SPDX-License-Identifier: ISC
"""For app/files-import, in its guest: properties of names and addresses, and a transfer that dies at each step."""
import itertools
import os
import random
import re
import shutil
from pathlib import Path

from ppn_files.common import SHARED, Refused
from ppn_files.incoming import journal, names, transfer, usb, writer
from ppn_files.incoming.source import Unavailable

SOURCE = Path("/run/source")
TARGET = SHARED / "crash"
PIECES = [*'aA.. \\/:*@%[]"\n\0ßü😀', "u\u0308", "\udcfc", "\udc81", "nul", "smb:", "%2e", "@GMT-", "x" * 120, "語" * 60]


def names_and_addresses():
    for typed in [r"\\nas\Büro\a b", "//NAS/Büro/a b/", "smb://nas:445/B%C3%BCro/a%20b", 'nas\\Büro/a b\r\n',
                  '\u202a"\\\\nas\\Büro\\a b"', "file://///nas/Büro/a b"]:
        assert names.parse_address(typed) == ("", "nas", None, ["Büro", "a b"]), typed
    assert names.parse_address("smb://FIRM;anna@nas._smb._tcp.local/x") == ("FIRM\\anna", "nas.local", None, ["x"])
    assert names.parse_address("smb://[fd00::1]:4455/x") == ("", "fd00::1", 4455, ["x"])
    assert names.key("Maße") != names.key("Masse") and names.key("ÄRGER") == names.key("a\u0308rger")
    chance = random.Random(os.environ.get("PPN_SEED", 1))
    for _ in range(3000):
        text = "".join(chance.choices(PIECES, k=chance.randint(1, 7)))
        name = names.for_windows(text)
        assert names.for_windows(name) == name, ascii(text)
        for each in itertools.islice(names.numbered(name), 2):
            assert 0 < len(each.encode()) <= 255 and each[-1] not in ". ", ascii(text)
            assert not set(each) & set('\\/:*"\n\0') and each.split(".")[0] != "nul", ascii(text)
        try:
            _, host, _, path = names.parse_address(text)
            assert re.fullmatch(r"[\w:][\w.:-]*", host) and ".." not in path, ascii(text)
        except Refused as refusal:
            assert refusal.field == "address"


class Directory(usb.Disk):
    """A source that goes away whenever the file "hangs" is opened."""

    def __init__(self):
        super().__init__(-1, str(SOURCE))

    def need_device(self):
        pass

    def open(self, path):
        if path == ["hangs"]:
            raise Unavailable()
        return super().open(path)


def copy(is_new):
    job = {"name": "crash", "folder": ["Shared"], "subfolder": ["crash"], "origin": "NAS", "is_new": is_new,
           "done": 0, "seen": 0, "copied": 0}
    rows = journal.Journal("crash")
    try:
        transfer.Transfer(job, rows, Directory(), lambda: None).run()
        return [(failure["path"], failure["code"]) for failure in rows.page("failure", 0, 10)]
    finally:
        rows.close()


def dies_at(step):
    """Copy in a child that ends before its nth change of the journal or of an owner."""
    if child := os.fork():
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        assert status in (0, 9)
        return status == 9
    steps = itertools.count()

    def deadly(function):
        return lambda *arguments, **more: os._exit(9) if next(steps) == step else function(*arguments, **more)
    journal.Journal.update, os.chown = deadly(journal.Journal.update), deadly(os.chown)
    copy(is_new=True)
    os._exit(0)


def tree(top):
    return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}


def crashes():
    """Somebody deletes all that has arrived before the crash. Exactly the other files arrive after it."""
    (SOURCE / "sub").mkdir(parents=True)
    for name in "a", "sub/b":
        (SOURCE / name).write_text(f"this is {name}")
    for step in itertools.count():
        journal.remove("crash")
        shutil.rmtree(TARGET, ignore_errors=True)
        if not dies_at(step):
            break
        before = tree(TARGET)
        for name in before:
            (TARGET / name).unlink()
        missing = copy(is_new=step % 2)
        assert set(missing) <= {(name, "missing-here") for name in before}, step  # some may be compared already
        assert not step % 2 or len(missing) == len(before), step
        assert sorted([*before.items(), *tree(TARGET).items()]) == sorted(tree(SOURCE).items()), step
        assert {path.owner() for path in [TARGET, *TARGET.rglob("*")]} == {"files"}, step
    assert step > 20


def one_file_hangs():
    for name in "hangs", "later":
        (SOURCE / name).write_text(name)
    (SOURCE / "a").rename(SOURCE / "A")
    for attempt in range(transfer.CUTS_MAX):
        try:
            assert not copy(is_new=attempt == 0)
        except Unavailable:
            pass
    assert copy(is_new=False) == [("hangs", "unreadable")]
    assert sorted(tree(TARGET)) == ["a", "later", "sub/b"]


names_and_addresses()
# Each few bytes are a batch. Only the process dies here, so the syncs are left out.
writer.CHUNK_BYTES, writer.BATCH_SECONDS_MAX, writer.Staging.sync = 5, 0, lambda _: None
crashes()
one_file_hangs()
