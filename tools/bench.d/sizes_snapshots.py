# SPDX-License-Identifier: ISC
"""What both machines read for a snapshot and for an app's update, until the replica has the snapshot."""

import json
import pathlib
import subprocess

from common import LAB, on, until
from sizes_meter import metered
from sizes_pool import DATA_AT_MIB, Bench, guest, ppn

LINUX = True


def overwrite(bench: Bench) -> str:
    """A script for the guest."""
    return f"""for at in $(seq {DATA_AT_MIB} {bench.options.change_every} {DATA_AT_MIB + bench.mib - 1}); do
        dd if=/dev/urandom of=/dev/vda bs=1M count=1 seek=$at conv=notrunc || exit
        done; sync"""


def await_replica(count: int) -> None:
    def arrived() -> bool:
        snapshots = json.loads(on("n1", "ppn", "snapshots", "web", "--json"))["snapshots"]
        return [snapshot.get("copied") for snapshot in snapshots] == [True] * count

    until("the replica's snapshots", arrived)


def measure(bench: Bench, job: str, *command: str) -> None:
    with metered({}) as cost:
        ppn(*command)
        await_replica(1)

    source, replica = (cost.use[node].read_bytes / bench.data_bytes for node in ("n1", "n2"))
    bench.report(f"{job}, read / data", source + replica, f"n1 {source:.3f}, n2 {replica:.3f}", most=0.1)


def snapshot(bench: Bench) -> None:
    ppn("protect", "web", "--every", "1d")
    guest("web", overwrite(bench))
    measure(bench, "snapshot", "snapshot", "web", "one")
    ppn("snapshot", "rm", "web", "one", "--yes")


def install_app(bench: Bench) -> None:
    files = {"name": "web", "scripts/setup": "true", "scripts/check": "true", "scripts/update": overwrite(bench),
             "ppn-app": pathlib.Path("src/services/app/ppn-app.sh").read_text()}
    for name, text in files.items():
        subprocess.run(["tools/lab", "exec", "n1", "--", "ppn", "ssh", "web",
                        f"mkdir -p /srv/new/scripts && cat >/srv/new/{name}"], input=text + "\n", text=True, check=True)

    guest("web", "sh /srv/new/ppn-app apply /srv/new")
    on("n1", "curl", "-sf", "--unix-socket", LAB / "nodes/n1/ppn.sock", "http://ppn/v1/vms/web/change",
       "-d", '{"app":"web"}')


def update(bench: Bench) -> None:
    """The second update is measured, because it also removes the snapshot of the first."""
    install_app(bench)
    ppn("protect", "web", "--every", "1d")
    ppn("update", "web")
    await_replica(1)
    measure(bench, "update", "update", "web")


ROWS = {"snapshot": snapshot, "update": update}
