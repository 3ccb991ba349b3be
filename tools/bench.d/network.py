# SPDX-License-Identifier: ISC
"""TCP from a VM on one node to a VM on another, beside plain WireGuard between the same two nodes.

Started by tools/bench with PPN_LAB_NAME set. A veth stands for each VM's card, because an emulated guest would
measure QEMU. It has the name and the addresses of the card of a VM that ran here, so the running ppn-node gives it
its routes, and the rules of the VM apply to it.

Without the kernel's WireGuard, both tunnels use Debian 13's wireguard-go, because Debian 12's has no offloads."""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
import tarfile
import time

LAB = "tools/lab"
SPACE = "ppn-" + os.environ["PPN_LAB_NAME"] + "-"
NODES = {"n1": "n3", "n2": "n4"}  # and where the other end of the card is
PROMISED = 0.95
ARCHIVE = "build/images/wireguard-go.tar"

PEER = r"""
import socket, sys, time
data = bytearray(1 << 20)
size = 0
if len(sys.argv) == 1:
    listener = socket.create_server(("::", 9000), family=socket.AF_INET6, dualstack_ipv6=True)
    print("ready", flush=True)
    peer = listener.accept()[0]
    began, cpu = time.monotonic(), time.process_time()
    while (some := peer.recv_into(data)) > 0:
        size += some
else:
    peer = socket.create_connection((sys.argv[1], 9000), 10)
    began, cpu = time.monotonic(), time.process_time()
    while time.monotonic() - began < float(sys.argv[2]):
        peer.sendall(data)
    peer.close()
print(size, time.monotonic() - began, time.process_time() - cpu)
"""


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, **options)
    if result.returncode != 0:
        sys.exit(f"bench: {' '.join(command)}: {result.stderr.strip()}")
    return result.stdout


def on(node, *command, **options):
    return run(LAB, "exec", node, "--", *command, **options)


def until(seconds, what, function):
    end = time.monotonic() + seconds
    while not (value := function()):
        if time.monotonic() > end:
            sys.exit(f"bench: {what}")
        time.sleep(0.1)
    return value


def use_debian_13(folder: str) -> None:
    """The lab mounts the folder on /usr/local/sbin, where its daemons look for programs first."""
    run("tools/images/cached-image", ARCHIVE, "image-root", "trixie", "wireguard-go")
    os.mkdir(folder)
    with tarfile.open(ARCHIVE) as archive, open(folder + "/wireguard-go", "wb") as program:
        program.write(archive.extractfile("./usr/bin/wireguard-go").read())
    os.chmod(program.name, 0o755)
    os.environ["PPN_LAB_SBIN"] = folder


def check_programs(folder: str) -> None:
    for node in NODES:
        for pid in run("ip", "netns", "pids", SPACE + node).split():
            with contextlib.suppress(FileNotFoundError), open(f"/proc/{pid}/comm") as name:  # it may have ended
                if name.read() == "wireguard-go\n" and not os.path.samefile(f"/proc/{pid}/exe", folder + "/wireguard-go"):
                    sys.exit(f"bench: {node} does not run Debian 13's wireguard-go")


def card(node, machine):
    """Lets a VM run for a moment, and puts a veth in the place of its card. Returns its addresses."""
    on("n1", "ppn", "run", "tiny", "--memory", "192M", "--allow-emulation", "--name", "vm-" + node, "--node", node)
    vm = next(vm for vm in json.loads(on(node, "ppn", "ps", "--json"))["vms"] if vm["node"] == node)
    on(node, "ppn", "kill", vm["name"])
    until(10, "the VM does not end", lambda: "ppnvm0" not in run("ip", "-n", SPACE + node, "link"))
    run("ip", "-n", SPACE + machine, "link", "del", "eth0")
    run("ip", "-n", SPACE + node, "link", "add", "ppnvm0", "type", "veth", "peer", "name", "eth0", "netns",
        SPACE + machine)

    def mac():
        found = json.loads(run("ip", "-n", SPACE + node, "-j", "neigh", "show", vm["ipv4"], "dev", "ppnvm0") or "[]")
        return found and found[0].get("lladdr")
    address = until(10, "ppn-node does not set the NIC up", mac)
    # As the first boot of a VM does it.
    run("ip", "-n", SPACE + machine, "-b", "-", input=f"""link set eth0 address {address} mtu 1420 up
        address add {vm["ipv4"]}/15 dev eth0
        address add {vm["ipv6"]}/128 dev eth0 nodad
        route add default via 198.18.0.1
        route add default via fe80::1 dev eth0""")
    return [vm["ipv4"], vm["ipv6"]]


def plain():
    """WireGuard between the two nodes, as people set it up by hand. Returns the addresses of the second. They are
    link-local, so PPN does not take this for a network that leads to the other node."""
    keys = {}
    for node in NODES:
        if subprocess.run(["ip", "-n", SPACE + node, "link", "add", "plain", "type", "wireguard"],
                          capture_output=True).returncode != 0:
            on(node, "/usr/local/sbin/wireguard-go", "plain")
        secret = run("wg", "genkey")
        keys[node] = run("wg", "pubkey", input=secret).strip()
        on(node, "wg", "set", "plain", "listen-port", "51800", "private-key", "/dev/stdin", input=secret)
    for number, (node, other) in enumerate([("n1", "n2"), ("n2", "n1")], 1):
        on(node, "wg", "set", "plain", "peer", keys[other], "endpoint", f"10.99.0.{other[1:]}:51800",
           "allowed-ips", "169.254.98.0/24,fe80::/64")
        run("ip", "-n", SPACE + node, "-b", "-", input=f"""link set plain mtu 1420 up
            address add 169.254.98.{number}/24 dev plain
            address add fe80::98:{number}/64 dev plain nodad""")
    return ["169.254.98.2", "fe80::98:2%plain"]


def cpu():
    """Seconds on a CPU of WireGuard there, and of the kernel's threads that forward for everybody. The kernel's own
    WireGuard encrypts in kworkers."""
    total = 0
    threads = ("ksoftirqd", "kworker") if os.path.exists("/sys/module/wireguard") else "ksoftirqd"
    here = {pid for node in NODES for pid in run("ip", "netns", "pids", SPACE + node).split()}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/comm") as file:
                name = file.read().strip()
            if name.startswith(threads) or (name == "wireguard-go" and pid in here):
                total += time.clock_gettime(~int(pid) << 3 | 2)  # clock_getcpuclockid(3)
        except OSError:  # it has ended
            pass
    return total


def measure(sender, receiver, address, seconds):
    """Bytes a second, and CPU seconds a byte."""
    def start(machine, *arguments):
        return subprocess.Popen(["ip", "netns", "exec", SPACE + machine, sys.executable, "-c", PEER, *arguments],
                                stdout=subprocess.PIPE, text=True)
    there = start(receiver)
    there.stdout.readline()
    before = cpu()
    here = start(sender, address, str(seconds))
    said = [process.communicate(timeout=seconds + 30)[0].split() for process in (here, there)]
    used = cpu() - before + float(said[0][2]) + float(said[1][2])
    size, took = int(said[1][0]), float(said[1][1])
    return size / took, used / size


def main():
    parser = argparse.ArgumentParser(prog="tools/bench network")
    parser.add_argument("--bin", required=True)
    parser.add_argument("--image", required=True)
    parser.add_argument("--work", required=True)
    parser.add_argument("--runs", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    use_debian_13(options.work + "/sbin")
    run(LAB, "up", "--nodes", "2", "--bin", options.bin)
    on("n1", "ppn", "image", "add", options.image, "--name", "tiny")
    for machine in NODES.values():
        run(LAB, "plug", machine)
    addresses = [card(node, machine) for node, machine in NODES.items()][1]
    paths = {"plain WireGuard": (*NODES, plain()), "VM to VM": (*NODES.values(), addresses)}
    for sender, _, targets in paths.values():
        for address in targets:
            until(20, f"{address} does not answer", lambda: subprocess.run(
                ["ip", "netns", "exec", SPACE + sender, "ping", "-c", "1", "-W", "1", address],
                capture_output=True).returncode == 0)
    check_programs(options.work + "/sbin")
    good = True
    answer = {"schema": 1, "bench": "network", "runs": options.runs}
    print(f"{'':24} {'Mbit/s':>8} {'CPU ns/byte':>12}   (medians of {options.runs} runs)")
    for family in range(2):
        results = {path: [] for path in paths}
        for number in range(options.runs):
            for path in list(paths)[::1 if number % 2 else -1]:
                sender, receiver, targets = paths[path]
                results[path].append(measure(sender, receiver, targets[family], options.seconds))
        version = "IPv6" if family else "IPv4"
        for path, measured in results.items():
            speed, price = (statistics.median(column) for column in zip(*measured))
            print(f"{path + ', ' + version:24} {speed * 8 / 1e6:>8.0f} {price * 1e9:>12.1f}")
        rounds = list(zip(*results.values()))
        ratios = {"speed": statistics.median(vm[0] / bare[0] for bare, vm in rounds),
                  "bytes_per_cpu": statistics.median(bare[1] / vm[1] for bare, vm in rounds)}
        print(f"{version}: {ratios['speed']:.2f} of its speed, {ratios['bytes_per_cpu']:.2f} of its bytes for each "
              f"second of CPU (promised {PROMISED})")
        answer[version] = ratios
        good = good and min(ratios.values()) >= PROMISED
    if options.json:
        print(json.dumps(answer))
    sys.exit(0 if good else 1)


main()
