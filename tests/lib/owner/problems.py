# SPDX-License-Identifier: ISC
"""Compares the three views of a machine's problems: its status, which Home shows, its alerts, and ppn doctor."""
import json
from typing import Any

from lab import Lab, need

PROBLEMS_FOUND = 8  # the exit code of ppn doctor
ONLY_IN_DOCTOR = {"names", "range-taken", "domain-address", "domain-caa", "clock-unsynced"}
DAMAGE_CODES = {"disk-corrupt", "disk-damaged", "snapshot-damaged", "image-damaged", "backup-damaged", "read-error",
                "vm-diverged"}
ALERT_KINDS = {"node-not-alive": "silent", "disk-failing": "disk-failing", "disk-failed": "disk-failing",
               "disk-full": "disk-full", "vm-restarted": "restarted", "copy-old": "copy", "copy-missing": "copy",
               "copy-damaged": "copy", "backup-failed": "backup", "proof-failed": "proof", "vm-locked": "locked",
               "away": "away", "disk-locked": "disk-locked", "upgrade-failed": "upgrade", "unsealed": "unsealed",
               "heat": "heat", "battery-worn": "battery-worn", "disk-worn": "disk-worn",
               "image-damaged": "image-damaged", "disk-corrupt": "disk-damaged", "disk-damaged": "disk-damaged",
               "snapshot-damaged": "disk-damaged", "vm-diverged": "diverged",
               "guest-disk-full": "guest-disk-full", "app-problem": "app-problem", "lan-unreachable": "lan-unreachable",
               "usb-missing": "usb", "app-down": "app", "update-failed": "update"}


def agreed_problems(lab: Lab, node: str) -> list[dict[str, Any]]:
    """Raises NotYet if the views differ, as they may while something changes between the three questions."""
    status = lab.get(node, "status")
    problems: list[dict[str, Any]] = status["problems"] + status["implied_problems"]
    listed = sorted((one["code"], one["subject"]["name"]) for one in problems)

    code, output, messages = lab.ppn(node, "doctor --json")
    need(code in (0, PROBLEMS_FOUND), f"on {node}, ppn doctor ends with {code}: {messages}")
    findings = [one for one in json.loads(output)["findings"] if one["severity"] != "ok"]
    found = sorted((one["problem_code"], one["subject"]["name"]) for one in findings
                   if one["code"] not in ONLY_IN_DOCTOR)
    need(found == listed, f"{node} lists {listed}, and ppn doctor finds {found}")
    need(code == PROBLEMS_FOUND or all(one["severity"] != "error" for one in problems),
         f"on {node}, ppn doctor succeeds despite {listed}")

    # The alerts cannot know how the VMs of a dead machine are.
    lost = {name for code, name in listed if code == "vm-lost"}
    expected = {(ALERT_KINDS[code], name) for code, name in listed if code in ALERT_KINDS and name not in lost}
    conditions = {(one["kind"], one["name"]) for one in lab.get(node, "alerts")["conditions"]}
    need(conditions == expected, f"{node} lists {listed}, and its alerts have {conditions}")
    return problems
