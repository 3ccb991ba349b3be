# SPDX-License-Identifier: ISC
"""What encryption costs: the disk of an encrypted VM beside bare QEMU with LUKS, and its start beside a plain VM's.

Started by tools/bench with PPN_LAB_NAME set and a lab whose pool has a key. Both guests boot the same image and run the
same script. They take turns, a tenth of a second each, so that a drift of the machine hits both alike. Two equal QEMUs
still differ by some percent, so each run starts new ones, and the run with the median ratio counts."""

import argparse
import contextlib
import json
import os
import pathlib
import secrets
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

LAB = "tools/lab"
FOLDER = f"/run/ppn-lab/{os.environ['PPN_LAB_NAME']}"
PROMISED_RATIO, PROMISED_EXTRA_MS = 0.95, 1000
TURN_S, POLL_S, LIMIT_S = 0.1, 0.005, 600

# Name, MiB, and what the guest does. All go around the guest's cache; the first and the last allocate.
WORK = [
    ("first write", 512, "dd if=/dev/zero of=/dev/vda bs=1M seek=512 count=512 oflag=direct conv=notrunc,fsync"),
    ("overwrite", 512, "dd if=/dev/zero of=/dev/vda bs=1M seek=512 count=512 oflag=direct conv=notrunc,fsync"),
    ("read", 512, "dd if=/dev/vda of=/dev/null bs=1M skip=512 count=512 iflag=direct"),
    ("64 KiB, fsync", 25, """n=0; while [ $n -lt 400 ]; do n=$((n + 1))
        dd if=/dev/zero of=/dev/vda bs=64k seek=$((20000 + n * 7)) count=1 oflag=direct conv=notrunc,fsync || exit
        done"""),
]
# The same path through QEMU without a guest, whose emulation takes half of the time.
# Name, and what qemu-io does for a MiB.
ALONE: list[tuple[str, Callable[[int], list[str]]]] = [
    ("first write", lambda at: [f"write -q {at}M 1M"]),
    ("overwrite", lambda at: [f"write -q {at}M 1M"]),
    ("read", lambda at: [f"read -q {at}M 1M"]),
    ("4 reads at once", lambda at: [f"aio_read -q {at}M 1M"] + ["aio_flush"] * (at % 4 == 3)),
]
ALONE_AT_MIB, PARTS, PART_MIB = 1536, 4, 64


def run(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if result.returncode != 0:
        sys.exit(f"bench: {' '.join(command)}: {result.stderr.strip()}")
    return result.stdout


def ppn(*arguments: str) -> str:
    return run(LAB, "exec", "n1", "--", "ppn", *arguments)


def vm_named(name: str) -> dict[str, Any]:
    return next(vm for vm in json.loads(ppn("ps", "--json"))["vms"] if vm["name"] == name)


class Guest:
    """A QEMU that runs only in its turn. `marks` has its running time at each line "MARK n" of its console."""

    def __init__(self, pid: int, console: str) -> None:
        self.pid, self.console = pid, pathlib.Path(console)
        self.ran_s = 0.0
        self.marks: list[float] = []
        os.kill(pid, signal.SIGSTOP)

    def works(self) -> bool:
        """A thread stops only after its system call, and an fsync must not continue in the other's turn."""
        states = ""
        for thread in pathlib.Path(f"/proc/{self.pid}/task").iterdir():
            with contextlib.suppress(OSError):  # it has ended
                states += (thread / "stat").read_text().rpartition(") ")[2][0]
        return any(state in "RDS" for state in states)

    def turn(self, until_mark: int) -> None:
        if not pathlib.Path(f"/proc/{self.pid}/cmdline").read_bytes():
            sys.exit(f"bench: a QEMU has ended; see {self.console}")
        began = time.monotonic()
        os.kill(self.pid, signal.SIGCONT)
        while len(self.marks) <= until_mark and time.monotonic() < began + TURN_S:
            time.sleep(POLL_S)
            if self.console.exists() and f"MARK {len(self.marks)}".encode() in self.console.read_bytes():
                self.marks.append(self.ran_s + time.monotonic() - began)
        os.kill(self.pid, signal.SIGSTOP)
        while self.works():
            time.sleep(POLL_S / 10)
        self.ran_s += time.monotonic() - began


def user_data(work: str) -> str:
    """The pause lets the boot end first."""
    steps = ["sleep 20", "echo MARK 0"]
    for number, (_, _, command) in enumerate(WORK, 1):
        steps += [f"({command}) 2>/dev/null || exit", f"echo MARK {number}"]
    config = {"write_files": [{"path": "/tmp/work", "content": "\n".join(steps)}], "bootcmd": ["sh /tmp/work &"]}
    path = pathlib.Path(work, "user-data")
    path.write_text("#cloud-config\n" + json.dumps(config))
    return str(path)


def make_vm(name: str, *options: str) -> str:
    ppn("run", "tiny", "--memory", "192M", "--disk", "2G", "--allow-emulation", "--node", "n1", "--no-replica",
        "--name", name, *options)
    return str(vm_named(name)["id"])


def qemu_of(vm: str) -> int:
    for pid in run("ip", "netns", "pids", f"ppn-{os.environ['PPN_LAB_NAME']}-n1").split():
        if vm.encode() in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"):
            return int(pid)
    sys.exit("bench: the VM has no QEMU")


def make_bare(work: str, image: str) -> None:
    """The usual way to encrypt a disk: qcow2 with its own LUKS, here with the clusters of PPN's plain disks."""
    pathlib.Path(work, "key").write_text(secrets.token_hex(32))
    create = ["qemu-img", "create", "-q", "--object", f"secret,id=key,file={work}/key", "-f", "qcow2", "-F", "qcow2",
              "-b", image, "-o",
              "encrypt.format=luks,encrypt.key-secret=key,encrypt.iter-time=10,cluster_size=128k,extended_l2=on",
              f"{work}/bare.qcow2", "2G"]
    # qemu-img fails now and then when it times PBKDF2 by a coarse clock. The last try reports its error.
    if all(subprocess.run(create, capture_output=True).returncode != 0 for _ in range(16)):
        run(*create)


def start_bare(work: str, like_pid: int) -> "subprocess.Popen[bytes]":
    """It is emulated only if PPN's QEMU is."""
    ours = pathlib.Path(f"/proc/{like_pid}/cmdline").read_text().split("\0")
    accel, cpu, memory = (ours[ours.index(option) + 1] for option in ("-accel", "-cpu", "-m"))
    pathlib.Path(work, "console.log").unlink(missing_ok=True)
    words = f"""qemu-system-x86_64 -nodefaults -display none -machine q35,usb=off,vmport=off -m {memory}
        -accel {accel} -cpu {cpu} -serial file:console.log -object secret,id=key,file=key
        -blockdev file,node-name=file,filename=bare.qcow2
        -blockdev qcow2,node-name=disk,encrypt.format=luks,encrypt.key-secret=key,file=file
        -blockdev file,node-name=seed,filename=seed.img,read-only=on -netdev hubport,id=net,hubid=0
        -device VGA,vgamem_mb=4 -device virtio-blk-pci,drive=disk,bootindex=1 -device virtio-blk-pci,drive=seed
        -device virtio-rng-pci -device virtio-serial-pci -device virtio-net-pci,netdev=net,romfile=""".split()
    return subprocess.Popen(words, cwd=work, stderr=subprocess.DEVNULL)


def race(guests: list[Guest]) -> None:
    end = time.monotonic() + LIMIT_S
    for mark in range(len(WORK) + 1):
        while behind := [guest for guest in guests if len(guest.marks) <= mark]:
            if time.monotonic() > end:
                sys.exit(f"bench: a guest does not get to step {mark}")
            for guest in behind:
                guest.turn(mark)


def measure_guests(work: str, vm: str) -> list[tuple[float, float]]:
    """MiB/s of bare QEMU and of PPN, for each kind of WORK."""
    ours = Guest(qemu_of(vm), f"{FOLDER}/runtime/n1/logs/{vm}/console.log")
    bare = start_bare(work, ours.pid)
    try:
        theirs = Guest(bare.pid, f"{work}/console.log")
        race([theirs, ours])
    finally:
        os.kill(ours.pid, signal.SIGCONT)
        bare.kill()
        bare.wait()
    return [(mib / (theirs.marks[i + 1] - theirs.marks[i]), mib / (ours.marks[i + 1] - ours.marks[i]))
            for i, (_, mib, _) in enumerate(WORK)]


def qemu_io_s(key: str, options: str, commands: list[str]) -> float:
    began = time.monotonic()
    run("qemu-io", "--object", f"secret,id=key,file={key}", "--image-opts", options, "-t", "writeback",
        *(word for command in commands for word in ("-c", command)))
    return time.monotonic() - began


def measure_alone(work: str, vm: str) -> list[tuple[float, float]]:
    """The same for ALONE, on the files of the two guests, which are off."""
    folder = f"{FOLDER}/nodes/n1/state/vms/{vm}"
    keys = run(sys.executable, "tests/lib/secrets_of.py", f"{folder}/record.json", f"{FOLDER}/runtime/n1/keys")
    pathlib.Path(work, "our-key").write_text(dict(line.split() for line in keys.splitlines())["key-luks"])
    disks = [(f"{work}/key", "driver=qcow2,encrypt.format=luks,encrypt.key-secret=key,"
                             f"file.filename={work}/bare.qcow2"),
             (f"{work}/our-key", "driver=qcow2,file.driver=luks,file.key-secret=key,file.file.driver=qcow2,"
                                 f"file.file.file.filename={folder}/disk.qcow2")]
    opening_s = [min(qemu_io_s(*disk, ["length"]) for _ in range(3)) for disk in disks]
    rows = []
    for _, command in ALONE:
        spent_s = [0.0, 0.0]
        for part in range(PARTS):
            commands = [line for at in range(PART_MIB) for line in command(ALONE_AT_MIB + part * PART_MIB + at)]
            for who in part % 2, 1 - part % 2:
                spent_s[who] += qemu_io_s(*disks[who], commands) - opening_s[who]
        rows.append((PARTS * PART_MIB / spent_s[0], PARTS * PART_MIB / spent_s[1]))
    return rows


def compare_disks(options: argparse.Namespace) -> list[float]:
    """Prints the table, and returns its ratios."""
    data = user_data(options.work)
    plain = make_vm("seed", "--no-encrypt", "--user-data", data)
    ppn("kill", "seed")
    shutil.copy(f"{FOLDER}/nodes/n1/state/vms/{plain}/seed.img", options.work)
    runs = []
    for _ in range(options.runs):
        make_bare(options.work, options.image)
        vm = make_vm("busy", "--encrypt", "--user-data", data)
        in_guests = measure_guests(options.work, vm)
        ppn("kill", "busy")
        while vm_named("busy")["state"] != "stopped":
            time.sleep(TURN_S)
        runs.append(in_guests + measure_alone(options.work, vm))
        ppn("rm", "--yes", "busy")
    names = [f"guest: {name}" for name, _, _ in WORK] + [f"alone: {name}" for name, _ in ALONE]
    medians = []
    print(f"{'MiB/s':<24} {'BARE':>8} {'PPN':>8} {'RATIO':>6}  ALL RUNS")
    for name, pairs in zip(names, zip(*runs)):
        rows = sorted((ours / bare, bare, ours) for bare, ours in pairs)
        ratio, bare, ours = rows[(len(rows) - 1) // 2]
        print(f"{name:<24} {bare:8.1f} {ours:8.1f} {ratio:6.2f} ", *(f"{row[0]:.2f}" for row in rows), flush=True)
        medians.append(round(ratio, 3))
    return medians


def until_running_ms(name: str, *command: str) -> float:
    """From this command until the node logs that QEMU runs the guest."""
    def starts() -> int:
        return pathlib.Path(FOLDER, "nodes/n1/log").read_text().count(f"event=vm name={name} state=running")

    before, began = starts(), time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        while starts() == before:
            if time.monotonic() > began + LIMIT_S:
                sys.exit(f"bench: {name} does not start")
            time.sleep(POLL_S)
        return (time.monotonic() - began) * 1000


def starts_ms(name: str) -> tuple[float, float]:
    """By command, and after a power cut: then an encrypted VM first needs the other machine's help."""
    asked = until_running_ms(name, LAB, "exec", "n1", "--", "ppn", "start", name)
    time.sleep(1)
    run(LAB, "off", "n1")
    time.sleep(10)
    by_itself = until_running_ms(name, LAB, "start", "n1")
    ppn("kill", name)
    time.sleep(1)
    return asked, by_itself


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/bench encryption")
    for option in "image", "work":
        parser.add_argument(f"--{option}", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--runs", type=int, default=5, help="of the disks' work, and of each start")
    options = parser.parse_args()

    ratios = compare_disks(options)
    made: dict[str, float] = {}
    for name, option in ("plain", "--no-encrypt"), ("secret", "--encrypt"):
        began = time.monotonic()
        make_vm(name, option)
        made[name] = (time.monotonic() - began) * 1000
        ppn("kill", name)
    starts = [starts_ms("plain") + starts_ms("secret") for _ in range(options.runs)]
    plain, plain_cut, secret, secret_cut = (round(statistics.median(column)) for column in zip(*starts))
    print(f"ppn start: plain {plain} ms, encrypted {secret} ms")
    print(f"after a power cut: plain {plain_cut} ms, encrypted {secret_cut} ms")
    print(f"ppn run, once: plain {made['plain']:.0f} ms, encrypted {made['secret']:.0f} ms")
    print(f"promised: each ratio at least {PROMISED_RATIO}; a start at most {PROMISED_EXTRA_MS} ms longer")
    print(json.dumps({"schema": 1, "bench": "encryption", "ratios": ratios, "start_ms": [plain, secret],
                      "power_cut_ms": [plain_cut, secret_cut]}))
    extra_ms = max(secret - plain, secret_cut - plain_cut)
    return 0 if min(ratios) >= PROMISED_RATIO and extra_ms <= PROMISED_EXTRA_MS else 1


if __name__ == "__main__":
    sys.exit(main())
