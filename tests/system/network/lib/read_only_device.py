# SPDX-License-Identifier: ISC
"""Calls every route from a device with `look`. Standard input has all routes.def files; the pool has n2 and web."""

import http.client
import json
import re
import sys

ROUTE = re.compile(r'^ROUTE\(\w+,\s+(\w+),\s+"([^"]+)",\s+\w+,\s+PAGE_(\w+)', re.M)
PROGRAM = {"PPN-Client": "test"}


def ask(method: str, target: str, headers: dict[str, str]) -> tuple[int, str]:
    """Returns the status and the error's code."""
    connection = http.client.HTTPConnection("pool.ppn", timeout=120)
    connection.request(method, target, headers=headers)
    with connection.getresponse() as answer:
        return answer.status, json.load(answer)["error"]["code"] if answer.status >= 400 else ""


table = sys.stdin.read()
routes = ROUTE.findall(table)
assert len(routes) == table.count("\nROUTE(") > 150, "the table was not understood"

for method, pattern, right in routes:
    target = "/v1/" + pattern.replace("*", "n2" if pattern.startswith(("nodes", "what-if")) else "web")
    target += "?all=1" * (pattern == "events")
    status, code = ask(method, target, PROGRAM)

    # Only previews, such as a placement, may pass. No other change may, whatever its row says.
    if right == "LOOK" and (method == "GET" or pattern in ("placement", "vms/*/preview", "ports/preview")):
        assert status not in (401, 403), (method, target, status, code)
    else:
        assert (status, code) == (403, "unauthorized"), (method, target, status, code)

for method, target in ("GET", "vms/web/console"), ("GET", "vms/web/screen"), ("PUT", "uploads/x"), ("POST", "tickets"):
    assert ask(method, f"/web/{target}", PROGRAM)[0] == 403, target
print(f"{len(routes)} routes")
