# SPDX-License-Identifier: ISC
"""What it costs when a machine returns after a failover."""

import subprocess
import sys
import time

from common import MIB, lab, until
from sizes_meter import metered, use_of_node, used_bytes
from sizes_pool import Bench, field, ppn

RETRY_S = 1


def succeeds_on_n2(*words: str) -> bool:
    command = ["tools/lab", "exec", "n2", "--", "ppn", *words]
    succeeded = subprocess.run(command, capture_output=True, check=False).returncode == 0
    if not succeeded:
        time.sleep(RETRY_S)
    return succeeded


def returning(bench: Bench) -> None:
    ppn("protect", "web", "--every", "1h")
    bench.back_up()
    bench.change(parts=2)
    lab("off", "n1")
    lab("cut", "n1", "n2")  # on a plain mesh, its kernel would still answer, which prevents a failover
    until("the failover", lambda: succeeds_on_n2("takeover", "n1", "--yes"))
    if bench.kind == "encrypted":  # one machine alone cannot open the VM's key
        subprocess.run([sys.executable, "tests/lib/phrase_terminal.py", bench.work / "paper", "tools/lab", "exec", "n2",
                        "ppn", "unlock", "--recovery-phrase"], check=True, stdout=subprocess.DEVNULL)

    # Both machines may read before the meter can start, so their counters are taken separately.
    before = use_of_node("n2")
    bench.change("n2", parts=2)
    used = used_bytes(bench.folders["n1"])
    lab("heal")
    lab("start", "n1")
    with metered(bench.folders) as cost:
        until("the replica", lambda: succeeds_on_n2("protect", "web"))
        assert field("web", "copy_node", "n2") == "n1"
    extra = used_bytes(bench.folders["n1"]) - used + cost.peak_bytes["n1"] - cost.kept_bytes["n1"]

    command = ppn("backup", "web", "--to", bench.media / "ppn", "--yes", node="n2")
    old, new = use_of_node("n1").read_bytes, (use_of_node("n2") - before + command).read_bytes

    bench.report("return: extra space", extra / bench.data_bytes, f"{extra / MIB:.0f} MiB", most=0.25)
    bench.report("return and backup: bytes read", (old + new) / bench.data_bytes,
                 f"{old / MIB:.0f} MiB there, {new / MIB:.0f} MiB on the VM's machine", most=2.2)


ROWS = {"return": returning}
