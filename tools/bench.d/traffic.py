# SPDX-License-Identifier: ISC
"""The bytes a second that a member of an idle pool sends over WireGuard, counted at its LAN interface.

n1 is the pool's relay. It also answers the others' binds, so it is reported separately."""

import argparse
import json
import statistics
import sys
import time

from common import lab, report, results, sent_bytes

GOALS = {3: 350, 16: 750}
SETTLE_S = 90  # a new path is pinged at the full rate for a minute


def measure(count: int, seconds: int, programs: str) -> None:
    nodes = [f"n{number}" for number in range(1, count + 1)]
    lab("up", "--nodes", count, "--bin", programs, "--timeout", 180)
    time.sleep(SETTLE_S)

    before, began = list(map(sent_bytes, nodes)), time.monotonic()
    time.sleep(seconds)
    took = time.monotonic() - began
    relay, *others = [(sent_bytes(node) - sent) / took for node, sent in zip(nodes, before)]
    lab("down", "--check")

    report(f"{count} machines: bytes a second of an idle member", statistics.mean(others),
           f"{min(others):.0f} to {max(others):.0f}", most=GOALS.get(count))
    report(f"{count} machines: bytes a second of their relay", relay, "")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench traffic", description=__doc__)
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--nodes", type=int, nargs="+", default=list(GOALS))
    parser.add_argument("--seconds", type=int, default=600, help="less than 600 leaves out the MTU checks")
    options = parser.parse_args()
    if min(options.nodes) < 2 or options.seconds < 1:
        parser.error("it needs at least two machines and one second")

    for count in options.nodes:
        measure(count, options.seconds, options.bin)
    print(json.dumps({"schema": 1, "bench": "traffic", "results": results}))
    sys.exit(0 if all(result["holds"] for result in results) else 1)


if __name__ == "__main__":
    main()
