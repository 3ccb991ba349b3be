# SPDX-License-Identifier: ISC
"""Compares the three views of a machine's problems: its status, which Home shows, its alerts, and ppn doctor."""
import json
from typing import Any

from lab import Lab
from waiting import need

PROBLEMS_FOUND = 8  # the exit code of ppn doctor
ONLY_IN_DOCTOR = {"names", "range-taken", "domain-address", "domain-caa", "clock-unsynced"}
DAMAGE_CODES = {"disk-corrupt", "disk-damaged", "snapshot-damaged", "image-damaged", "backup-damaged", "read-error",
                "vm-diverged", "disk-mismatch", "backup-suspect"}
ALERT_KINDS = {"node-not-alive": "silent", "disk-failing": "disk-failing", "disk-failed": "disk-failing",
               "disk-full": "disk-full", "vm-restarted": "restarted", "copy-old": "copy", "copy-missing": "copy",
               "copy-damaged": "copy", "backup-failed": "backup", "proof-failed": "proof", "vm-locked": "locked",
               "away": "away", "disk-locked": "disk-locked", "upgrade-failed": "upgrade", "unsealed": "unsealed",
               "heat": "heat", "battery-worn": "battery-worn", "disk-worn": "disk-worn",
               "image-damaged": "image-damaged", "disk-corrupt": "disk-damaged", "disk-damaged": "disk-damaged",
               "snapshot-damaged": "disk-damaged", "vm-diverged": "diverged",
               "guest-disk-full": "guest-disk-full", "app-problem": "app-problem", "lan-unreachable": "lan-unreachable",
               "usb-missing": "usb", "app-down": "app", "update-failed": "update", "disk-rewound": "rewound",
               "thin-space-low": "disk-full", "disk-mismatch": "disk-damaged", "sync-waiting": "sync",
               "sync-degraded": "sync", "backup-repaired": "backup-destination",
               "backup-damaged": "backup-destination", "backups-lost": "backup-destination",
               "outbound-inactive": "outbound-inactive",
               "vlan-missing": "lan-unreachable"}


def agreed_problems(lab: Lab, node: str) -> list[dict[str, Any]]:
    """Raises NotYet if the views differ, as they may while something changes between the three questions."""
    problems: list[dict[str, Any]] = lab.problems(node)
    listed = sorted((one["code"], one["subject"]["name"]) for one in problems)

    code, output, messages = lab.ppn(node, "doctor --json")
    need(code in (0, PROBLEMS_FOUND), f"on {node}, ppn doctor ends with {code}: {messages}")
    findings = [one for one in json.loads(output)["findings"] if one["severity"] != "ok"]
    found = sorted((one["problem_code"], one["subject"]["name"]) for one in findings
                   if one["code"] not in ONLY_IN_DOCTOR)
    need(found == listed, f"{node} lists {listed}, and ppn doctor finds {found}")
    need(code == PROBLEMS_FOUND or all(one["severity"] != "error" for one in problems),
         f"on {node}, ppn doctor succeeds despite {listed}")

    # The alerts cannot know how the VMs of a dead machine are. An old disk in the trash may share such a VM's name.
    lost = [one["subject"] for one in problems if one["code"] == "vm-lost"]
    expected = {(ALERT_KINDS[one["code"]], one["subject"]["name"]) for one in problems
                if one["code"] in ALERT_KINDS and one["subject"] not in lost}
    # Only the machine that retries a move knows that it is stuck. All machines know of a VM's failing merge.
    expected |= {("move-stuck", one["subject"]["name"]) for one in problems
                 if one["code"] == "move-stuck" and one["subject"]["type"] == "vm"}
    # A disk that is unplugged for a while sends no alert until a backup fails.
    expected |= {("backup-destination", one["subject"]["name"]) for one in problems
                 if one["code"] == "backups-stopped" and one["values"]["reason"] in ("unknown", "machine-gone")}
    conditions = {(one["kind"], one["name"]) for one in lab.get(node, "alerts")["conditions"]}
    # Each machine raises the alert about its own disk. The others may not have its figures.
    others = {(kind, name) for kind, name in conditions | expected if kind == "disk-full" and name != node}
    need(conditions - others == expected - others,
         f"{node} lists {listed}, and its alerts have {conditions}")
    return problems
