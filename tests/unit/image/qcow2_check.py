# SPDX-License-Identifier: ISC
"""qcow2_check.py PPN-CHECK: checks and salvages disks that QEMU wrote, with qemu-img as the reference."""

import os
import random
import resource
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time

VERDICTS = "sound undecided header marked unreadable l1 l2 refcounts snapshots bitmaps lost space".split()
OFFSET = 0x00FFFFFFFFFFFE00
USUAL = "extended_l2=on,cluster_size=128k"
PROGRAM = os.path.abspath(sys.argv[1])
ROUNDS = int(os.environ.get("PPN_ROUNDS", "1"))
chance = random.Random(78)


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def status(*words):
    return subprocess.run(words, capture_output=True).returncode


def ask(disk, salvage=0, spare=1 << 30):
    command = ["sh", "-c", 'exec "$0" 3<>"$1" 4>kept', PROGRAM, disk]
    answer = subprocess.check_output(command, input=struct.pack("IIQ", 1, salvage, spare))
    verdict, _, lost = struct.unpack("QQQ", answer)
    return VERDICTS[verdict], lost


def expect(disk, verdict):
    assert ask(disk)[0] == verdict, f"{ask(disk)[0]} instead of {verdict}"


def number(disk, at):
    with open(disk, "rb") as file:
        return int.from_bytes(os.pread(file.fileno(), 8, at), "big")


def damaged(at, flip):
    shutil.copy("good", "bad")
    with open("bad", "r+b") as file:
        os.pwrite(file.fileno(), (number("good", at) ^ flip).to_bytes(8, "big"), at)
    os.utime("bad", (1, 1))
    return "bad"


def create(options=USUAL, snapshot=False):
    """Returns the offsets of the L1 table and of the first L2 table."""
    run("qemu-img", "create", "-fqcow2", "-o", options, "good", "64M")
    run("qemu-io", "-c", "write -P1 0 200k", "-c", "write -z 1M 1M", "-c", "write -c -P2 4M 128k", "good")
    if snapshot:
        run("qemu-img", "snapshot", "-c", "one", "good")
        run("qemu-img", "bitmap", "--add", "good", "changes")
        run("qemu-io", "-c", "write -P3 8M 4k", "good")
    l1 = number("good", 40)
    return l1, number("good", l1) & OFFSET


def salvaged(disk):
    verdict, lost = ask(disk, 1)
    assert verdict == "sound", verdict
    assert status("qemu-img", "check", "-rall", disk) == 0
    expect(disk, "sound")
    return lost


def healthy_layouts_pass():
    for options in "compat=0.10", "refcount_bits=2", "refcount_bits=64,cluster_size=4k", "compression_type=zstd":
        create(options)
        expect("good", "sound")

    create(snapshot=True)
    for change in ("bitmap", "--remove", "good", "changes"), ("resize", "good", "200G"), ("snapshot", "-aone", "good"):
        expect("good", "sound")
        run("qemu-img", *change)
    expect("good", "sound")


def every_flip_of_an_offset_is_found():
    l1, l2 = create()
    for at in l1, l2, 40:
        for bit in range(63):
            assert ask(damaged(at, 1 << bit))[0] not in ("sound", "undecided"), (at, bit)


def other_faults_are_named():
    l1, l2 = create()
    expect(damaged(l1, number("good", l1)), "lost")
    assert status("qemu-img", "check", "bad") == 3, "qemu-img sees only leaks"
    expect(damaged(0, 1 << 60), "header")
    expect(damaged(24, 64 << 20 | 1 << 20), "header")
    assert ask("bad", 1)[0] == "header"

    l1, l2 = create(snapshot=True)
    expect(damaged(64, 1 << 40), "snapshots")
    expect(damaged(l2, 1 << 63), "sound")  # as after an interrupted snapshot
    expect(damaged(number("good", number("good", 64)), 1 << 40), "sound")  # only the snapshot is damaged


def a_salvage_undoes_a_flip_and_keeps_snapshots():
    l1, l2 = create(snapshot=True)
    refcounts = number("good", 48)
    for at, bit, verdict in ((l1, 40, "l1"), (l1, 9, "l1"), (l2, 33, "l2"), (l2 + 8, 32, "l2"), (72, 1, "marked"),
                             (refcounts, 44, "refcounts"), (number("good", refcounts), 0, "refcounts")):
        expect(damaged(at, 1 << bit), verdict)
        assert salvaged("bad") == 0
        run("qemu-img", "compare", "good", "bad")
        run("qemu-img", "snapshot", "-aone", "bad")

    assert salvaged(damaged(l2, 0x5555 << 32)) == 128 << 10


def write_back(saved, disk):
    with open(saved, "rb") as source, open(disk, "r+b") as target:
        end = 0
        while end < os.path.getsize(saved):
            start = os.lseek(source.fileno(), end, os.SEEK_DATA)
            end = os.lseek(source.fileno(), start, os.SEEK_HOLE)
            os.pwrite(target.fileno(), os.pread(source.fileno(), end - start, start), start)


def a_salvage_keeps_what_it_removes():
    l1, l2 = create()
    for at, flip in (l1, number("good", l1)), (l1, 0x5555 << 32), (l2, 0x5555 << 32):
        shutil.copy(damaged(at, flip), "before")
        assert ask("bad", 1, spare=512 << 10)[0] == "space"
        run("cmp", "before", "bad")

        assert ask("bad", 1)[1] > 0
        assert status("qemu-img", "check", "-rall", "bad") == 0
        run("qemu-io", "-c", "write -P9 32M 2M", "bad")  # reuses the freed clusters
        write_back("kept", "bad")
        run("cmp", "-n", str(os.path.getsize("before")), "before", "bad")


def busy_or_killed_writers_raise_no_alarm():
    create(snapshot=True)
    with open("commands", "w") as file:
        for _ in range(100000):
            verb = chance.choice(["write -q", "write -q", "discard -q", "write -q -z -u"])
            print(verb, chance.randrange(24) << 17, chance.choice(["4k", "128k", "256k"]), file=file)

    for _ in range(3 * ROUNDS):
        with open("commands") as commands:
            writer = subprocess.Popen(["qemu-io", "-dunmap", "good"], stdin=commands, stdout=subprocess.DEVNULL)
        try:
            before = os.stat("good").st_mtime_ns
            while os.stat("good").st_mtime_ns == before and writer.poll() is None:
                time.sleep(0.01)
            for _ in range(15):
                expect("good", "sound")
        finally:
            writer.kill()
        assert writer.wait() == -signal.SIGKILL
        expect("good", "sound")


def a_check_leaves_the_tables_in_the_page_cache() -> None:
    run("qemu-img", "create", "-fqcow2", "-o", USUAL, "large", "8G")
    run("qemu-io", *(f"-cwrite {gib}G 4k" for gib in range(8)), "large")
    tables = [number("large", number("large", 40) + 8 * gib) & OFFSET for gib in range(8)]

    with open("large", "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        expect("large", "sound")

        before = resource.getrusage(resource.RUSAGE_SELF).ru_inblock
        for table in tables:
            os.pread(file.fileno(), 128 << 10, table)
        sectors = resource.getrusage(resource.RUSAGE_SELF).ru_inblock - before
    assert sectors < 256, f"{sectors} sectors of tables were read from the device"


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    healthy_layouts_pass()
    every_flip_of_an_offset_is_found()
    other_faults_are_named()
    a_salvage_undoes_a_flip_and_keeps_snapshots()
    a_salvage_keeps_what_it_removes()
    busy_or_killed_writers_raise_no_alarm()
    a_check_leaves_the_tables_in_the_page_cache()
