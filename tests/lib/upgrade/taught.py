# SPDX-License-Identifier: ISC
"""taught.py SOURCE: filters the lines of interface.py, and keeps those that the user docs in SOURCE teach.

The docs do not teach a deprecated field, an older name or an abbreviation, even where they mention one."""

import collections
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any

import yaml

DOCS = pathlib.Path(sys.argv[1]) / "docs"
# The man pages mention these in passing, or list them next to the current name.
OLDER_NAMES = re.compile(r"flag (ppn-node --(found|copies|copy-grace)|\S+ --(cut|role))|command state-key paper")

Schema = dict[str, Any]


def user_docs() -> str:
    """versions.md is about other releases. The options of a man page are spelt as on the command line."""
    pages = [page for page in DOCS.glob("[mr]*/*.md") if page.name != "versions.md"]
    man = "".join(page.read_text() for page in DOCS.glob("reference/man/*"))
    return "".join(page.read_text() for page in pages) + re.sub(r"\bFl ", "-", man)


def objects(node: Any) -> Iterator[Schema]:
    if isinstance(node, dict):
        if isinstance(node.get("properties"), dict):
            yield node
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            yield from objects(child)


def field_names(schema: Schema, deprecated: bool) -> set[str]:
    return {name for name, field in schema["properties"].items() if field.get("deprecated", False) == deprecated}


def deprecated_paths(lines: list[str], schemas: list[Schema]) -> set[str]:
    """An answer does not name its schema, so an object is recognised by the fields that the schema requires."""
    fields = collections.defaultdict(set)
    for line in lines:
        if match := re.fullmatch(r"json (\S+)\.(\w+)", line):
            fields[match[1]].add(match[2])
    return {f"{path}.{name}" for schema in schemas for name in field_names(schema, deprecated=True)
            for path, names in fields.items() if names >= {name, *schema.get("required", [])}}


def taught(lines: list[str]) -> Iterator[str]:
    docs = user_docs()
    spec = (DOCS / "reference/openapi.yaml").read_text()
    schemas = list(objects(yaml.load(spec, yaml.CSafeLoader)))
    deprecated = deprecated_paths(lines, schemas)
    fields = {name for schema in schemas for name in field_names(schema, deprecated=False)}
    words = set(re.findall(r"[\w-]+", docs)) - set(re.findall(r"older name: (--[\w-]+)", docs))

    def is_taught(kind: str, name: str) -> bool:
        if kind == "json":
            return not any(re.match(rf"{re.escape(path)}\b", name) for path in deprecated)
        if kind in ("request-field", "answer-field", "api-name"):
            return name in fields
        if kind == "route":
            return True  # openapi.yaml has every route
        if kind == "web-command":
            return False  # only the web UI of the same version uses them
        if kind == "setting":
            return f"--{name}" in words  # the man page documents each setting as an option
        return name.split()[-1] in words

    return (line for line in lines if is_taught(*line.split(" ", 1)) and not OLDER_NAMES.fullmatch(line))


kept = list(taught(sys.stdin.read().splitlines()))
for sample in ("command takeover", "flag run --no-replica", "flag logs -f", "setting copies", "recipe-key setup",
               "route GET vms/*/logs?tail", "request-field image", "json ps.vms[].ipv6", "json nodes.nodes[].address"):
    assert sample in kept, f"this script no longer keeps '{sample}'"
for sample in ("flag run --no-copy", "flag run --cloud-init", "json ps.vms[].address", "json nodes.nodes[].relay"):
    assert sample not in kept, f"this script no longer leaves out '{sample}'"
print("\n".join(kept))
