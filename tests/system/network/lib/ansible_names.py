# SPDX-License-Identifier: ISC
"""Gives the inventory plugin VMs with awkward names, from a script that stands in for ppn."""

import json
import os
import subprocess
import tempfile
from pathlib import Path

ID = "01890a5d-ac96-774b-bcce-b302099a8057"
AMBIGUOUS = ["n2", "pool", "localhost", "all", "ungrouped", "ppn", "static", "printer", "composed", "tiny", ID]
PPN = """#!/bin/sh
case $* in nodes*) file=nodes ;; *--tag*) file=tagged ;; *) file=all ;; esac
cat "${0%/*}/$file.json"
"""
OTHER_SOURCE = "[static]\nprinter ansible_host=192.0.2.9\nplain\n"
SETTINGS = {"plugin": "ppn.pool.vms", "tags": ["shop"], "groups": {"composed": "true"},
            "keyed_groups": [{"key": "ppn_image", "separator": ""}]}
PLAY = [{"hosts": "localhost", "gather_facts": False, "tasks": [{"copy": {"dest": "found.json", "content": """{{ {
    'addresses': dict(groups.all | zip(groups.all | map('extract', hostvars, 'ansible_host'))),
    'tagged': groups.tag_shop, 'static': groups.static, 'problem': hostvars.plain.ppn_problem} | to_json }}"""}}]}]


def vm(name: str, node: str = "n1", **more: object) -> dict[str, object]:
    return {"id": f"id-{name}", "name": name, "node": node, "state": "running", "image": "tiny", "tags": ["shop"],
            "problem": "{{ 6 * 7 }}", **more}


tagged = [*map(vm, [*AMBIGUOUS, "plain", "twin", "clash", "clash", "claimed"]), vm("claimed", "n2", by_id_only=True)]
files = {"all.json": {"vms": [*tagged, vm("twin", "n2", tags=[])]}, "tagged.json": {"vms": tagged},
         "nodes.json": {"nodes": [{"name": "n1"}, {"name": "n2"}]}, "ppn.yml": SETTINGS, "play.yml": PLAY}

with tempfile.TemporaryDirectory() as temporary:
    folder = Path(temporary)
    for name, content in files.items():
        (folder / name).write_text(json.dumps(content))
    (folder / "other.ini").write_text(OTHER_SOURCE)
    (folder / "ppn").write_text(PPN)
    (folder / "ppn").chmod(0o755)

    played = subprocess.run(["ansible-playbook", "-i", "other.ini", "-i", "ppn.yml", "play.yml"], cwd=folder,
                            env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}", "LC_ALL": "C.UTF-8"},
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert played.returncode == 0 and "DEPRECATION" not in played.stderr, played.stdout + played.stderr
    found = json.loads((folder / "found.json").read_text())

expected = {f"{name}.n1.ppn": f"{name}.n1.ppn" for name in [*AMBIGUOUS, "twin"]}
expected |= {"plain": "plain.ppn", "claimed": "claimed.ppn"}
assert sorted(found["tagged"]) == sorted(expected), found
assert found["addresses"] == {**expected, "printer": "192.0.2.9"}, found
assert found["static"] == ["printer", "plain"] and found["problem"] == "{{ 6 * 7 }}", found
assert "clash.n1.ppn is left out" in " ".join(played.stderr.split()), played.stderr
