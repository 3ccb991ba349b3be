# SPDX-License-Identifier: ISC
"""The bytes that are read after a power cut. A daemon counts from its start, so these rows include all its recovery."""

import json
import os
import signal
import subprocess
import sys
import time

from common import daemon, lab, start_on, until
from sizes_meter import NODES, use_of_node
from sizes_pool import Bench, all_have_space, field, ppn


def succeeds(node: str, *words: str) -> bool:
    command = start_on(node, "ppn", *words)
    command.communicate()
    time.sleep(0 if command.returncode == 0 else 1)
    return command.returncode == 0


def power_cut(bench: Bench) -> None:
    """Both machines lose power, with changes that neither the replica nor the backup has."""
    ppn("protect", "web", "--every", "1d")
    bench.back_up()
    bench.change()
    for verb in "off", "start":
        for node in NODES:
            lab(verb, node)

    until("the pool", lambda: all_have_space() and field("web", "state") == "running")
    ppn("protect", "web")
    bench.back_up()

    read = [use_of_node(node).read_bytes / bench.data_bytes for node in NODES]
    bench.report("power cut, replica and backup, read / data", sum(read), f"n1 {read[0]:.2f}, n2 {read[1]:.2f}",
                 most=1.2)


def cut_power_in_update(bench: Bench) -> None:
    state = bench.folders["n2"] / "replicas" / field("web", "id") / "state.json"
    replica, end = int(daemon("n2").name), time.monotonic() + 180

    request = start_on("n1", "ppn", "protect", "web")
    while json.loads(state.read_text())["journal"] != "commit" and time.monotonic() < end:
        time.sleep(0.002)
    os.kill(replica, signal.SIGSTOP)

    for node in NODES:
        lab("off", node)
    request.communicate()
    if json.loads(state.read_text())["journal"] != "commit":
        raise SystemExit("bench: the replica's update could not be interrupted")


def crashed_target(bench: Bench) -> None:
    """Both machines lose power while the replica is being updated, and only the replica's machine returns."""
    ppn("protect", "web", "--every", "1d")
    bench.change()
    cut_power_in_update(bench)

    lab("cut", "n1", "n2")  # on a plain mesh, its kernel would still answer, which prevents a failover
    lab("start", "n2")
    if bench.kind == "encrypted":  # a machine that starts alone needs the recovery phrase
        subprocess.run([sys.executable, "tests/lib/phrase_terminal.py", bench.work / "paper", "tools/lab", "exec", "n2",
                        "ppn", "unlock", "--recovery-phrase"], check=True, stdout=subprocess.DEVNULL)
    until("the failover", lambda: succeeds("n2", "takeover", "n1", "--yes"))
    until("the guest", lambda: field("web", "state", "n2") == "running")
    bench.report("failover after a crash mid-update, read / data", use_of_node("n2").read_bytes / bench.data_bytes,
                 most=0.15)


ROWS = {"power-cut": power_cut, "crashed-target": crashed_target}
