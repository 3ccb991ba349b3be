# SPDX-License-Identifier: ISC
"""How long a live move pauses a guest, beside bare QEMU with the same sequence over the same mesh; and how long pings stop.

Started by tools/bench with PPN_LAB_NAME set. Both guests boot the same image and seed, and write with fsync. Each QEMU has a
monitor that connects to this program, so both pauses are QEMU's own times from STOP at the source to RESUME at the target."""

import argparse
import glob
import json
import math
import os
import queue
import re
import shutil
import socket
import statistics
import subprocess
import sys
import threading
import time

LAB = "tools/lab"
NAME = os.environ["PPN_LAB_NAME"]
FOLDER = f"/run/ppn-lab/{NAME}"
NODES = ["n1", "n2", "n3"]
PORTS = 9000, 9001  # of bare QEMU
PROMISED_RATIO, PROMISED_GAP_MS = 1.5, 1000
QEMU = shutil.which("qemu-system-x86_64")


def run(*command):
    result = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if result.returncode != 0:
        sys.exit(f"bench: {' '.join(command)}: {result.stderr.strip()}")
    return result.stdout


def on(node, *command):
    return run(LAB, "exec", node, "--", *command)


def until(seconds, what, function):
    end = time.monotonic() + seconds
    while not (value := function()):
        if time.monotonic() > end:
            sys.exit(f"bench: {what}")
        time.sleep(0.2)
    return value


class Monitor:
    times = {}  # of the last event with each name, from any QEMU

    def __init__(self, connection):
        self.connection, self.answers, self.events = connection, queue.Queue(), queue.Queue()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        try:
            for line in self.connection.makefile():
                message = json.loads(line)
                if "QMP" in message:
                    self.connection.sendall(b'{"execute": "qmp_capabilities"}\n')
                elif "event" in message:
                    stamp = message["timestamp"]
                    Monitor.times[message["event"]] = stamp["seconds"] * 1000 + stamp["microseconds"] / 1000
                    self.events.put(message)
                else:
                    self.answers.put(message)
        except OSError:
            pass  # its QEMU was killed

    def ask(self, command, **arguments):
        arguments = {key.replace("_", "-"): value for key, value in arguments.items()}
        self.connection.sendall(json.dumps({"execute": command, "arguments": arguments}).encode())
        answer = self.answers.get(timeout=120)
        if "error" in answer:
            sys.exit(f"bench: {command}: {answer['error']}")

    def wait(self, name, status=None):
        while True:
            event = self.events.get(timeout=120)
            data = event.get("data", {})
            if "error" in data or data.get("status") == "failed":
                sys.exit(f"bench: {event}")
            if event["event"] == name and data.get("status") == status:
                return


def watch_qemus(work):
    """Returns a queue of monitors. The programs in `work` start a QEMU that connects."""
    server, monitors = socket.socket(socket.AF_UNIX), queue.Queue()
    server.bind(f"{work}/monitor")
    server.listen()
    with open(f"{work}/qemu-system-x86_64", "w") as file:
        file.write(f'#!/bin/sh\ncase "$*" in *-uuid*) set -- "$@" -qmp unix:{work}/monitor ;; esac\nexec {QEMU} "$@"\n')
    for path, mode in (work, 0o755), (f"{work}/monitor", 0o666), (f"{work}/qemu-system-x86_64", 0o755):
        os.chmod(path, mode)

    def accept():
        while True:
            monitors.put(Monitor(server.accept()[0]))
    threading.Thread(target=accept, daemon=True).start()
    return monitors


def pause_ms():
    until(10, "the guest does not go on", lambda: Monitor.times.get("RESUME", 0) > Monitor.times.get("STOP", math.inf))
    return Monitor.times["RESUME"] - Monitor.times["STOP"]


class Bare:
    """A QEMU with the devices and the memory of PPN's guests (vm_argv.c), in the network of a node."""

    def __init__(self, options, monitors, node, number, more=()):
        self.folder = f"{FOLDER}/bare{number}"
        os.mkdir(self.folder)
        shutil.copy(f"{FOLDER}/seed.img", self.folder)
        run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "qcow2", "-b", options.image, f"{self.folder}/disk.qcow2", "1G")
        devices = ["VGA,vgamem_mb=4", "virtio-balloon-pci,free-page-reporting=on", "virtio-blk-pci,drive=disk,bootindex=1",
                   "virtio-blk-pci,drive=seed", "virtio-rng-pci", "virtio-serial-pci", "virtio-net-pci,netdev=net,romfile="]
        while not monitors.empty():
            monitors.get()
        self.process = subprocess.Popen(
            ["ip", "netns", "exec", f"ppn-{NAME}-{node}", f"{options.work}/qemu-system-x86_64", "-nodefaults", "-display", "none",
             "-uuid", "00000000-0000-0000-0000-000000000001", "-machine", "q35,usb=off,vmport=off", "-m", "196616k",
             "-accel", "tcg,thread=multi,tb-size=48", "-cpu", "max,la57=off", "-serial", "file:console.log",
             "-netdev", "hubport,id=net,hubid=0", "-blockdev", "qcow2,node-name=disk,file.driver=file,file.filename=disk.qcow2",
             "-blockdev", "file,node-name=seed,filename=seed.img,read-only=on",
             *[word for device in devices for word in ("-device", device)], *more], cwd=self.folder, stderr=subprocess.DEVNULL)
        self.monitor = monitors.get(timeout=60)
        self.monitor.answers.get(timeout=60)

    def move_to(self, target, address):
        source, other = self.monitor, target.monitor
        server = {"host": address, "port": str(PORTS[0])}

        def capabilities(*names):
            return [{"capability": name, "state": True} for name in ("events", "return-path", *names)]
        Monitor.times.clear()
        other.ask("nbd-server-start", addr={"type": "inet", "data": server})
        other.ask("block-export-add", type="nbd", id="disk", node_name="disk", writable=True)
        other.ask("migrate-set-capabilities", capabilities=capabilities("late-block-activate"))
        other.ask("migrate-incoming", uri=f"tcp:[{address}]:{PORTS[1]}")
        source.ask("blockdev-add", driver="nbd", node_name="peer", export="disk", server={"type": "inet", **server})
        source.ask("blockdev-mirror", job_id="mirror", device="disk", target="peer", sync="top")
        source.wait("BLOCK_JOB_READY")
        source.ask("migrate-set-capabilities", capabilities=capabilities("pause-before-switchover", "auto-converge"))
        source.ask("migrate-set-parameters", downtime_limit=50, max_bandwidth=1 << 40)
        source.ask("migrate", uri=f"tcp:[{address}]:{PORTS[1]}")
        source.wait("MIGRATION", "pre-switchover")
        source.ask("block-job-cancel", device="mirror")
        source.wait("BLOCK_JOB_COMPLETED")
        source.ask("migrate-continue", state="pre-switchover")
        source.wait("MIGRATION", "completed")
        other.ask("nbd-server-stop")
        other.ask("cont")
        pause = pause_ms()
        self.end()
        return pause

    def end(self):
        self.process.kill()
        self.process.wait()


def counts(pattern):
    def lines():
        return sum(open(path, "rb").read().count(b"COUNT") for path in glob.glob(pattern))
    before = lines()
    until(300, "a guest does not count", lambda: lines() > before + 2)


def move(node):
    Monitor.times.clear()
    said = on("n3", "ppn", "move", "web", node, "--yes", "--json")
    if '"live"' not in said:
        sys.exit(f"bench: the move was not live: {said}")
    pause = pause_ms()
    counts(f"{FOLDER}/nodes/{node}/state/vms/*/console.log")
    return pause


def ping_gaps_ms(options, node, address):
    """The longest time without an answer around the switch, from each node."""
    files = {name: open(f"{options.work}/ping-{name}", "w+") for name in NODES}
    pings = [subprocess.Popen(["ip", "netns", "exec", f"ppn-{NAME}-{name}", "ping", "-D", "-n", "-i", "0.05", "-w", "300", address],
                              stdout=file, stderr=subprocess.DEVNULL) for name, file in files.items()]
    try:
        move(node)
        time.sleep(3)
    finally:
        end = time.time()
        for ping in pings:
            ping.terminate()
            ping.wait()
    gaps, stop = {}, Monitor.times["STOP"] / 1000
    for name, file in files.items():
        file.seek(0)
        times = [0.0] + [float(at) for at in re.findall(r"^\[([\d.]+)\] \d+ bytes from", file.read(), re.M)] + [end]
        gaps[name] = max(1000 * (b - a) for a, b in zip(times, times[1:]) if b >= stop - 0.5)
    return gaps


def start_guest(options):
    with open("tests/e2e/counter-guest.sh") as script, open(f"{options.work}/user-data", "w") as file:
        file.write("#cloud-config\n" + json.dumps({"write_files": [{"path": "/tmp/counter", "content": script.read()}],
                                                   "bootcmd": ["sh /tmp/counter &"]}))
    on("n1", "ppn", "image", "add", options.image, "--name", "tiny")
    on("n1", "ppn", "run", "tiny", "--memory", "192M", "--disk", "1G", "--allow-emulation", "--name", "web", "--node", "n1",
       "--user-data", f"{options.work}/user-data")
    shutil.copy(glob.glob(f"{FOLDER}/nodes/n1/state/vms/*/seed.img")[0], FOLDER)
    counts(f"{FOLDER}/nodes/n1/state/vms/*/console.log")
    return json.loads(on("n1", "ppn", "ps", "--json"))["vms"][0]["ipv4"]


def main():
    parser = argparse.ArgumentParser(prog="tools/bench move")
    for name in "--bin", "--image", "--work":
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--runs", type=int, default=7, help="moves of each kind")
    options = parser.parse_args()
    monitors = watch_qemus(options.work)
    run(LAB, "up", "--nodes", "3", "--bin", options.bin, "--kvm", "none")
    for node in "n1", "n2":
        run(LAB, "stop", node)
        # ppn-node looks for programs in a fixed list of folders. Only these two daemons see this mount.
        run("unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /usr/local/sbin; exec "$@"', options.work,
            LAB, "start", node, "--open", str(PORTS[0]), "--open", str(PORTS[1]))
    mesh = {node["name"]: node["address"] for node in json.loads(on("n1", "ppn", "nodes", "--json"))["nodes"]}
    address = start_guest(options)
    guest, pauses = Bare(options, monitors, "n1", 0), {"bare": [], "ppn": []}
    for number in range(1, options.runs + 1):
        node = NODES[number % 2]
        counts(f"{guest.folder}/console.log")
        target = Bare(options, monitors, node, number, ["-S", "-incoming", "defer"])
        pauses["bare"].append(guest.move_to(target, mesh[node]))
        guest = target
        pauses["ppn"].append(move(node))
        print(f"to {node}: bare {pauses['bare'][-1]:.0f} ms, ppn {pauses['ppn'][-1]:.0f} ms", flush=True)
    guest.end()
    gaps = [ping_gaps_ms(options, NODES[(options.runs + number) % 2], address) for number in (1, 2)]
    print("no answer to pings, in ms:", *[{name: round(ms) for name, ms in gap.items()} for gap in gaps])
    bare, ppn = statistics.median(pauses["bare"]), statistics.median(pauses["ppn"])
    gap = max(max(each.values()) for each in gaps)
    print(f"the guest stands (median of {options.runs}): bare QEMU {bare:.0f} ms, ppn move {ppn:.0f} ms, ratio {ppn / bare:.2f}")
    print(f"pings stop for at most {gap:.0f} ms; promised: ratio {PROMISED_RATIO}, {PROMISED_GAP_MS} ms")
    print(json.dumps({"schema": 1, "bench": "move", "runs": options.runs, "bare_ms": round(bare), "ppn_ms": round(ppn),
                      "ping_gap_ms": round(gap)}))
    return 0 if ppn <= PROMISED_RATIO * bare and gap < PROMISED_GAP_MS else 1


sys.exit(main())
