# SPDX-License-Identifier: ISC
"""import_account.py NTFS-DEVICE [CASE...]: the cases of app/files-import-account, in its guest."""
import contextlib
import json
import os
import random
import shutil
import sqlite3
import subprocess
import sys
import time
import traceback
from itertools import count, permutations
from pathlib import Path
from unittest import mock

from ppn_files import common, versions
from ppn_files.__main__ import run_action
from ppn_files.incoming import jobs, journal, ntfs, share, transfer, usb, worker, writer
from ppn_files.recovery import worker as rollback_worker

NAS, HERE = Path("/run/nas"), common.SHARED
BIN = HERE / common.RECYCLE_BIN
SWITCH_OFF = "You can switch off the NAS"
clock = count(1_500_000_000, 86400)
# Listing the shares starts Samba's RPC server, which is slow, so only one case does it.
list_shares, share.list_shares = share.list_shares, lambda *_: ["archive"]
usb.volumes = lambda: {"disk": {"name": "Windows", "path": sys.argv[1], "fstype": "ntfs", "size": 0}}


def same(found, expected):
    assert found == expected, f"{found!r} instead of {expected!r}"


def write(top, *names, text="first"):
    for name in names:
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)
        os.utime(top / name, (0, next(clock)))


def tree(top):
    return {str(path.relative_to(top)): path.read_bytes() for path in top.rglob("*")
            if path.is_file() and not path.is_symlink()}


def act(action, **fields):
    return run_action(f"import-{action}", "", json.dumps(fields).encode())


def status():
    return jobs.status()["jobs"][-1]


def start(address="//127.0.0.2/archive", user="anna", password="secret"):
    act("share", address=address, user=user, password=password, folder="Shared")
    worker.work([])


def again(action="repeat", **fields):
    assert f"import-{action}" in status()["actions"], status()
    warnings = jobs.problems()
    act(action, name=status()["name"], **fields)
    same(jobs.problems(), warnings)
    worker.work([])


def listed(kind):
    return {item["path"]: item["code"] for item in act(kind, name=status()["name"])[kind]}


def differs(expected, notes=None):
    """The list, the advice and the warning all agree."""
    job = status()
    assert job["state"] == "done", job
    same(listed("failures"), expected)
    same(listed("notes"), notes or {})
    assert (SWITCH_OFF in job["message"]) == (not expected), job["message"]
    same([problem["code"] for problem in jobs.problems()], ["import-incomplete"] if expected else [])


def guests():
    write(NAS, "menu", "Payroll/wages")
    os.chown(NAS / "Payroll", 1234, 1234)
    os.chmod(NAS / "Payroll", 0o700)
    for host, user, password in (2, "ana", "secret"), (3, "anna", "typo"), (4, "ana", "secret"), (2, "ana", ""):
        try:
            start(f"//127.0.0.{host}/archive", user, password)
        except common.Refused as refusal:
            assert "as a guest" in refusal.text, refusal.text
        same(tree(HERE), {})

    start(user="", password="")
    same(list(tree(HERE)), ["menu"])
    assert "that a guest can see" in status()["message"] and SWITCH_OFF not in status()["message"]
    for host in 2, 3, 4:
        start(f"//127.0.0.{host}/archive")
        differs({})
    same(tree(HERE), tree(NAS))


def other_shares():
    start()
    assert "shows no files" in status()["message"]
    act("forget", name=status()["name"])

    write(NAS, "part/a")
    with mock.patch.object(share, "list_shares", list_shares):
        start("//127.0.0.2/archive/part")
    assert "the rest of this share or its other shares (backup, public)" in status()["message"], status()
    (HERE / "a").unlink()
    again()
    start()
    assert "Another import from it is incomplete" in status()["message"]


def moved_and_deleted():
    write(NAS, "Draft/deep/a", "edited", "deleted", "open", "later", "stays")
    (NAS / "Draft/empty").mkdir()
    start()
    (NAS / "Draft").rename(NAS / "Final")
    for name in "edited", "deleted", "open":
        (NAS / name).unlink()
    write(HERE, "edited", "Recycle Bin/deleted", text="ours")
    for _ in range(2):
        again()
        differs({"edited": "outdated-edited"} | dict.fromkeys(["Draft/deep/a", "Draft/empty", "deleted", "open"],
                                                              "outdated"))

    (NAS / "later").unlink()  # the owner has not seen this in the list
    with open(HERE / "open"):
        again("tidy")
    differs({"edited": "outdated-edited", "open": "outdated", "later": "outdated"})
    same(tree(BIN), {"Draft/deep/a": b"first", "deleted": b"ours", "deleted (2)": b"first"})
    assert not (HERE / "Draft").exists()

    (HERE / "edited").unlink()
    (NAS / "Final").rename(NAS / "Draft")
    again()
    again("tidy")
    differs({})
    shutil.rmtree(BIN)
    same(tree(HERE), tree(NAS))


def missing_here():
    write(NAS, "sub/a", "changed")
    (NAS / "sub/empty").mkdir()
    start()
    shutil.rmtree(HERE / "sub")
    (HERE / "changed").unlink()
    write(NAS, "changed", text="second")
    again()
    differs({"sub/a": "missing-here", "sub/empty": "missing-here", "changed": "deleted-here"})
    again("missing")
    differs({})
    same(tree(HERE), tree(NAS))


def rolled_back():
    write(NAS, "rolled back", "edited")
    start()
    write(HERE, "rolled back", "edited", text="other")
    os.utime(HERE / "rolled back", (0, 1_400_000_000))
    os.utime(NAS / "edited")
    again()
    differs({"rolled back": "older-here"}, {"edited": "edited-here"})
    again("missing")
    same(next(HERE.glob("rolled back (from*")).read_text(), "first")


def later_events():
    write(NAS, "wages")
    before = versions.add()
    start()
    with mock.patch("time.time", return_value=time.time() + 3 * 86400):
        assert "checked 3 days ago" in status()["message"], status()
    alarm = {"alarms": {"anna": {"folders": {"Shared": {"version": before}}}}}
    for name, state in ("alarms", alarm), ("damaged", {"Shared/wages": {}}):
        common.save(name, state)
        assert SWITCH_OFF not in status()["message"], name
        common.save(name, {})

    with mock.patch("subprocess.Popen"):
        run_action("folder-rollback", "", json.dumps({"name": "Shared", "version": str(before)}).encode())
    rollback_worker.work([])
    same(tree(HERE), {})
    assert SWITCH_OFF not in status()["message"], status()
    again()
    again("missing")
    differs({})


def names_that_smb_cannot_carry():
    odd = ["back\\slash", "two\nlines", "CON", "end ", ".x:y", "ü?.docx", "(a)?.é"]
    write(NAS, *odd)
    start()
    same(list(listed("failures").values()), ["short-name"] * len(odd))
    same(len(tree(HERE)), len(odd))


def conflicts():
    write(NAS, "ours", "theirs")
    start()
    write(NAS, "ours", "theirs", text="there")
    write(HERE, "ours", "theirs", text="here!")
    for _ in range(3):
        again()
        differs({"ours": "changed-here", "theirs": "changed-here"})
        os.utime(NAS / "ours", (0, next(clock)))

    next(HERE.glob("ours (from*")).unlink()
    next(HERE.glob("theirs (from*")).rename(HERE / "theirs")
    write(NAS, "theirs", text="third")
    again()
    differs({}, {"ours": "edited-here"})
    same(tree(HERE), {"ours": b"here!", "theirs": b"third"})


def only_metadata():
    write(NAS, "opened", "touched here", "touched there", "container")
    start()
    os.setxattr(HERE / "opened", "user.DosStream.com.apple.lastuseddate#PS:$DATA", b"1")
    os.utime(HERE / "touched here")
    os.utime(NAS / "touched there", (0, 1_400_000_000))
    write(NAS, "opened", "touched here", text="second")
    again()
    differs({})
    same(tree(HERE), tree(NAS))
    same((HERE / "touched there").stat().st_mtime, 1_400_000_000)

    (NAS / "container").write_text("FIRST")
    shutil.copystat(HERE / "container", NAS / "container")
    (NAS / "container").chmod(0o644)
    again(contents=True)
    same(tree(HERE), tree(NAS))
    assert status()["message"].startswith("Copied 1 file.")


def changes_during_the_run():
    copy, numbers = transfer.Transfer.copy, count()

    def copy_while_somebody_saves(self, row):
        copy(self, row)
        write(NAS, f"new {next(numbers)}")

    write(NAS, "a")
    with mock.patch.object(transfer.Transfer, "copy", copy_while_somebody_saves):
        start()
    differs({"new 1": "changing"})
    again()
    differs({})


def unusual_names():
    write(NAS, "Miller Ltd./a", "what?.txt", "~$offer.docx", "Mu\u0308ller", "Plan", "plan", "Иван/語 😀")
    start()
    mangled = [name for name in os.listdir(HERE) if "~" in name[1:]]
    same(len(mangled), 2)
    differs(dict.fromkeys(mangled, "short-name"), {"plan": "renamed"})

    (NAS / "Miller Ltd.").rename(NAS / "Miller Ltd")
    (NAS / "what?.txt").rename(NAS / "what.txt")
    again()
    again("tidy")
    differs({}, {"plan": "renamed"})
    assert (HERE / "Miller Ltd/a").exists() and not set(mangled) & set(os.listdir(HERE))


def another_port_and_backslashes():
    good = ["good", "a.b.txt", "b-b.txt", "much longer name", "sub/good", "sub/Büro/x"]
    write(NAS, *good)
    expected = tree(NAS)
    write(NAS, "a\\b.txt", "sub/\\")
    start("smb://127.0.0.5:4455/archive")
    differs({"…": "bad-name", "sub/…": "bad-name"})
    same(tree(HERE), expected)

    (NAS / "a\\b.txt").rename(NAS / "a_b.txt")
    (NAS / "sub/\\").unlink()
    again()
    differs({})
    same(tree(HERE), tree(NAS))

    for port, advice in (4456, "Check the port"), (65536, "from 1 to 65535"):
        try:
            start(f"smb://127.0.0.5:{port}/archive")
            raise AssertionError(port)
        except common.Refused as refusal:
            assert advice in refusal.text, refusal.text


def link_loops():
    write(NAS, "a", "sub/b", "x/x/x/x/c")
    for path in NAS.rglob("x"):  # equal listings, but no loop
        os.utime(path, (0, 1_400_000_000))
    expected = tree(NAS)
    links = {"self": ".", "twice": ".", "sub/up": "..", "sub/self": "."}
    for name, target in links.items():
        (NAS / name).symlink_to(target)
    start()
    differs(dict.fromkeys(links, "link"))
    same(tree(HERE), expected)


def links_between_all_folders():
    for name in "abcdef":
        write(NAS, f"{name}/file")
        write(NAS, f"template {name}/sub/{name}")  # equal listings, but no links
        os.utime(NAS / f"template {name}/sub", (0, 1_400_000_000))
    expected = tree(NAS)
    for one, other in permutations("abcdef", 2):
        (NAS / one / other).symlink_to(f"../{other}")
    start()
    assert expected.items() <= tree(HERE).items() and len(tree(HERE)) <= 6 + 6 * transfer.ALIASES_MAX
    same(set(listed("failures").values()), {"link"})


def no_more_space_than_the_source():
    system = [".zfs", ".snapshots", "trashbox", ".wdmc", "Network Trash Folder", ".Trash-1000", "Recycler/@eaDir"]
    write(NAS, *(f"{name}/snapshot/old" for name in system), "Recycler/invoice")
    with open(NAS / "sparse", "wb") as file:
        file.seek(5_000_001)
        file.write(b"island")
        file.truncate(24 << 20)
    (NAS / "film").write_bytes(os.urandom(3_000_001))
    os.link(NAS / "film", NAS / "hard link")

    with mock.patch.object(transfer, "available_bytes", lambda: 8 << 20):
        start()
    differs({}, dict.fromkeys(system, "left-out"))
    assert tree(HERE) == {name: data for name, data in tree(NAS).items() if "snapshot" not in name}
    assert (HERE / "sparse").stat().st_blocks <= 16
    assert "shared" in common.run("filefrag", "-v", HERE / "hard link")
    same({fact["name"]: fact["value"] for fact in status()["facts"]}["source-files"], 4)


def onedrive():
    act("usb", disk="disk", path=r"C:\users\anna", folder="Shared")
    with mock.patch.object(ntfs, "TAG_CLOUD", -1):  # 0.4.0 skipped the folder, which must not cost it its name
        worker.work([])
    again()
    differs({f"OneDrive/{name}": "cloud" for name in ("online.txt", "half.txt", "Photos/…")}
            | {f"Links/{name}": "link" for name in ("junction", "absolute", "relative", "elsewhere")}
            | dict.fromkeys(["dedup", "unknown", "wim"], "needs-windows") | {"torn": "unreadable", "efs": "encrypted"})
    assert tree(HERE) == tree(Path("expected/Users/Anna")) | {"marker": b"1"}

    act("usb", disk="disk", path="Users/Anna/onedrive/photos", folder="Shared", subfolder="typed")
    worker.work([])
    same(tree(HERE / "typed"), {"new": b"plain\n"})


def damaged_ntfs():
    """Random damage to the records and the compressed data gives read errors, and nothing worse."""
    chance, sound, errors = random.Random(os.environ.get("PPN_SEED", 1)), Path("ntfs.raw").read_bytes(), 0
    used = [at for at in range(0, len(sound), 512) if sound[at:at + 512].strip(b"\0\xff")]
    for _ in range(int(os.environ.get("PPN_ROUNDS", 10))):
        image = bytearray(sound)
        for sector in chance.sample(used, 100):
            image[sector + chance.randrange(512)] = chance.randrange(256)
        Path("damaged.raw").write_bytes(image)

        with contextlib.suppress(OSError), contextlib.closing(ntfs.Volume("damaged.raw")) as volume:
            for entry in volume.entries("/Users/Anna"):
                try:
                    with volume.inode(f"/Users/Anna/{entry.name}") as inode:
                        assert entry.kind != "file" or len(inode.reader()(0)) == min(entry.size, writer.CHUNK_BYTES)
                except OSError:
                    errors += 1
    assert errors


def journal_of_format_1():
    write(NAS, "both", "deleted", "changes")
    write(HERE, "both", text="ours")
    start()
    stored = worker.load_jobs()
    [job] = stored.values()
    new = common.STATE / f"{job['name']}.sqlite2"
    with contextlib.closing(sqlite3.connect(new.with_suffix(".sqlite"))) as old:
        old.executescript(f"""ATTACH '{new}' AS new; PRAGMA user_version = 1;
            CREATE TABLE files AS SELECT {journal.FORMAT_1_COLUMNS} FROM new.files; UPDATE files SET failure = NULL""")
    new.unlink()
    del job["account"], job["reread"], job["is_comparing"]
    worker.save_jobs(stored)
    assert "Choose Copy again to compare" in status()["message"]

    (HERE / "deleted").unlink()
    write(NAS, "changes", text="second")
    again()
    differs({"both": "changed-here", "deleted": "missing-here"})
    same((HERE / "changes").read_text(), "second")


CASES = [guests, other_shares, moved_and_deleted, missing_here, conflicts, only_metadata, changes_during_the_run,
         unusual_names, link_loops, links_between_all_folders, no_more_space_than_the_source, onedrive, damaged_ntfs,
         rolled_back, later_events, names_that_smb_cannot_carry, another_port_and_backslashes, journal_of_format_1]
failed = False
for case in [globals()[name] for name in sys.argv[2:]] or CASES:
    print("--", case.__name__.replace("_", " "))
    try:
        case()
    except Exception:
        traceback.print_exc()
        failed = True

    for job_name in worker.load_jobs():
        act("forget", name=job_name)
    same(jobs.problems(), [])
    subprocess.run(["find", NAS, HERE, "-mindepth", "1", "-delete"], check=True)
sys.exit(failed)
