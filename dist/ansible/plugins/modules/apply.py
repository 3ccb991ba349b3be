# SPDX-License-Identifier: ISC
# Ansible has no type stubs.
# mypy: disable-error-code="import"
from __future__ import annotations

import json
from typing import Any

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: apply
author: The PPN project
short_description: Create and change the VMs of a PPN pool
description:
  - Runs C(ppn apply), which never deletes or recreates a VM.
  - Supports check mode and diff mode.
requirements: [ppn]
options:
  vms:
    description:
      - A map from VM names to their settings, as in the file of C(ppn apply).
      - Quote ports, MAC addresses and any other text that YAML could read as a number or a boolean.
    type: dict
  file:
    description: A file for C(ppn apply), instead of I(vms).
    type: path
  restart:
    description: Restart running VMs whose new settings take effect only at the next start.
    type: bool
    default: false
  socket:
    description: The pool's URL on a device, or the path of a machine's socket. The default is C(PPN_SOCKET).
    type: str
"""

EXAMPLES = """
- name: Create the web server
  delegate_to: localhost
  ppn.pool.apply:
    vms:
      web: {image: debian-13, memory: 2G, tags: [shop], ports: ["8080:80"], wait-ready: true}
"""

RETURN = """
vms:
  description: For each VM, its C(name), C(action), C(differences), C(restarted), C(needs_restart), C(failed),
    C(partial), C(remaining) and C(checked).
  returned: unless the settings have a mistake
  type: list
  elements: dict
"""


# No other setting takes a number.
NUMERIC_SETTINGS = {"cpus", "replica-every", "memory", "disk", "data-disk", "data-disks"}
# For these settings, ppn would read "true" as a name. For all others, it either accepts a single boolean or explains
# the error.
NAMING_SETTINGS = {"image", "iso", "iso2", "group", "node", "replica-on", "user", "tag", "tags",
                   "user-data", "ssh-key", "ssh-keys"}


def find_converted(value: Any) -> Any:
    """Returns the first number or boolean in a value, or None."""
    if isinstance(value, (dict, list)):
        found = map(find_converted, value.values() if isinstance(value, dict) else value)
        return next((item for item in found if item is not None), None)
    return value if isinstance(value, (int, float)) else None


def check_quotes(module: AnsibleModule, name: str, settings: dict[str, Any]) -> None:
    """The original text is lost, so only the user can restore it. The action plugin checks the keys."""
    for key, value in settings.items():
        option, converted = key.replace("_", "-"), find_converted(value)
        may_be_switch = value is False or (value is True and option not in NAMING_SETTINGS)
        if converted is not None and not may_be_switch and option not in NUMERIC_SETTINGS:
            module.fail_json(msg=f'Ansible has read a value in "{key}" of {name} as {json.dumps(converted)}. Put it in '
                             "quotes. Without them, YAML turns 22:22 into 1342, 010 into 8, and yes into true.")


def document(module: AnsibleModule) -> bytes | None:
    """The standard input of ppn apply. JSON is valid YAML."""
    vms = module.params["vms"]
    if vms is None:
        return None

    for name, settings in vms.items():
        if isinstance(settings, dict):
            check_quotes(module, name, settings)

    return json.dumps({"vms": vms}, indent=1, ensure_ascii=False).encode()


def command(module: AnsibleModule) -> list[str]:
    words = [module.get_bin_path("ppn", required=True), "apply", "--json"]
    if module.check_mode:
        words.append("--dry-run")
    if module.params["restart"]:
        words.append("--restart")
    if module.params["socket"]:
        words.append(f"--socket={module.params['socket']}")

    return [*words, "--", module.params["file"] or "-"]


def diff(vm: dict[str, Any]) -> dict[str, str]:
    def side(key: str) -> str:
        return "".join(f"{item['option']}: {item[key]}\n" for item in vm["differences"] if item[key])

    return {"before_header": vm["name"], "after_header": vm["name"], "before": side("from"), "after": side("to")}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "vms": {"type": "dict"},
            "file": {"type": "path"},
            "restart": {"type": "bool", "default": False},
            "socket": {"type": "str"},
        },
        required_one_of=[("vms", "file")],
        mutually_exclusive=[("vms", "file")],
        supports_check_mode=True,
    )
    status, output, messages = module.run_command(command(module), data=document(module), binary_data=True)

    # After an error in the settings, there is no report.
    report = next((line for line in map(json.loads, output.splitlines()) if "vms" in line), None)
    result = {}
    if report is not None:
        result = {"changed": report["changed"], "vms": report["vms"], "stderr": messages}
        result["diff"] = [diff(vm) for vm in report["vms"] if vm["differences"]]

    if status != 0:
        module.fail_json(msg=messages.strip(), rc=status, **result)
    module.exit_json(**result)


if __name__ == "__main__":
    main()
