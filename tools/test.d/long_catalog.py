"""The long tests as CTest knows them, each with a checksum of its own files."""
import hashlib
import json
import os
import re
import subprocess
from functools import cache
from pathlib import Path
from typing import NamedTuple

BUILD = Path("build/release")


class Test(NamedTuple):
    name: str
    slots: int
    locks: frozenset[str]
    checksum: str


@cache
def files_named_in(path: Path) -> set[Path]:
    """The helpers that a script uses, its recipes, and the pages whose commands it types."""
    if path.suffix in (".md", ".c", ".tsv"):
        return set()
    text = re.sub(r"(?m)^\s*#.*", "", path.read_text(errors="replace"))
    names = re.findall(r"\b(?:tests/(?:[\w/]+/)?lib|tests/(?:support|browser)|docs|recipes)/[\w./-]+|README\.md", text)
    names += [os.path.normpath(path.parent / name) for name in re.findall(r'(?:\)/|from ")([\w./-]+\.\w+)', text)]
    names += ["tests/browser/" + name for name in re.findall(r"\bbrowse ([\w/-]+\.ts)", text)]
    for module in re.findall(r"(?m)^(?:from|import) (\w+)", text):
        names += [f"{path.parent}/{module}.py"]
    return {file for name in names for file in (Path(name), *Path(name).glob("*.py")) if file.is_file()}


@cache
def sources_of_programs() -> dict[str, set[Path]]:
    """For a simulator these are the C files of its folder. The product's files do not count."""
    sources: dict[str, set[Path]] = {}
    for path in BUILD.glob("compile_commands.json"):
        for folder, program in set(re.findall(r" -o (tests/\S+)/CMakeFiles/(\S+?)\.dir/", path.read_text())):
            sources[program] = set(Path(folder).glob("*.[ch]"))
    return sources


def checksum(command: list[str]) -> str:
    text = " ".join(command).replace(f"{Path.cwd()}/", "")
    files: set[Path] = set()
    for path in map(Path, re.findall(r"[\w./-]+", text)):
        if path.is_relative_to(BUILD):
            files |= sources_of_programs().get(path.name, set())
        elif not path.is_absolute() and path.is_file():
            files.add(path)
    while more := {named for file in files for named in files_named_in(file)} - files:
        files |= more
    return hashlib.sha256(text.encode() + b"".join(file.read_bytes() for file in sorted(files))).hexdigest()[:12]


def find_tests(labels: str) -> list[Test]:
    listing = subprocess.check_output(["ctest", "--test-dir", str(BUILD), "--show-only=json-v1", "-L", labels])
    tests = []
    for test in json.loads(listing[listing.index(b"{"):])["tests"]:
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        tests.append(Test(test["name"], properties.get("PROCESSORS", 1), frozenset(properties.get("RESOURCE_LOCK", [])),
                          checksum(test.get("command", []))))
    return tests
