# SPDX-License-Identifier: ISC
"""Reads the current files of the files recipe while they change. app/files-rollback runs this in its guest."""

import io
import json
import os
import shutil
import zipfile
from collections.abc import Callable
from unittest import mock

from ppn_files import __main__ as main
from ppn_files import common, versions
from ppn_files.recovery import download, tree

TOP = common.SHARED / "Live"


def act(action: str, path: str, **fields: object) -> common.Json:
    return main.run_action(action, "", json.dumps({"name": "Shared", "path": path, **fields}).encode())


class Output(io.BytesIO):
    """Calls a function after the first write, as if someone worked during the download."""

    def __init__(self, meanwhile: Callable[[], object] | None) -> None:
        super().__init__()
        self.meanwhile = meanwhile

    def write(self, data):  # type: ignore[no-untyped-def]
        meanwhile, self.meanwhile = self.meanwhile, None
        if meanwhile:
            meanwhile()
        return super().write(data)


def fetch(path: str, meanwhile: Callable[[], object] | None = None) -> bytes:
    with mock.patch("sys.stdout", mock.Mock(buffer=(output := Output(meanwhile)))):
        download.write_item(common.Request({"path": f"Shared/{path}", "version": "current"}))
    return output.getvalue()


def unzip(data: bytes) -> dict[str, bytes]:
    archive = zipfile.ZipFile(io.BytesIO(data))
    return {name: archive.read(name) for name in archive.namelist()}


def refusal(work: Callable[..., object], *arguments: object) -> str | None:
    try:
        work(*arguments)
    except common.Refused as error:
        return error.code
    return None


def odd_names_can_be_opened() -> None:
    odd = ["a\n", "a\t", "a?", "B\udcfcro", "exe.\u202etxt", "100% <b>#&", "山 🙂", "-rf"]
    for name in odd:
        (TOP / name).mkdir()
        (TOP / name / name).write_bytes(os.fsencode(name))

    listed = [file["name"] for file in act("folder-files", "live")["files"]]
    assert all(name.isprintable() for name in listed), listed
    assert {fetch(f"Live/{name}/{name}") for name in listed} == set(map(os.fsencode, odd))
    found = act("folder-files", "live", search="%FC", recursive=True)["files"]
    assert [file["path"] for file in found] == ["Live/B%fcro", "Live/B%fcro/B%fcro"], found


def links_and_pipes_are_not_opened() -> None:
    (TOP / "out").symlink_to(common.STATE)
    os.mkfifo(TOP / "pipe")

    listed = act("folder-files", "Live", recursive=True)["files"]
    assert [(file["name"], file["type"]) for file in listed] == [("out", "other"), ("pipe", "other")], listed
    assert act("folder-files", "Live/out")["type"] == "other"
    assert refusal(act, "folder-files", "Live/out/folders.json") == "not_found"
    assert refusal(fetch, "Live/out") == refusal(fetch, "Live/pipe") == "invalid"
    assert refusal(fetch, "Live/out/folders.json") == "not_found"
    assert not unzip(fetch("Live"))


def a_directory_that_becomes_a_link_is_not_entered() -> None:
    (TOP / "inner").mkdir()
    walk = tree.walk(TOP, recursive=True)
    assert next(walk).path == "inner"
    (TOP / "inner").rmdir()
    (TOP / "inner").symlink_to(common.STATE)
    assert not list(walk)


def renamed_files_are_not_lost() -> None:
    for name in "abc":
        (TOP / name).write_text(name)
    os.utime(TOP / "a", (0, -5))
    os.utime(TOP / "b", (0, 2**40))

    def rename_all() -> None:
        for name in "abc":
            (TOP / name).rename(TOP / f"{name}.new")
        TOP.rename(TOP.with_name("Moved"))

    files = unzip(fetch("Live", rename_all))
    TOP.with_name("Moved").rename(TOP)
    assert all(files[f"{name}.new"] == name.encode() for name in "abc"), files


def a_file_that_is_being_saved_is_refused() -> None:
    (TOP / "mail").write_bytes(bytes(3 << 20))
    for path in "Live/mail", "Live":
        os.utime(TOP / "mail", (0, 0))
        assert refusal(fetch, path, lambda: (TOP / "mail").write_bytes(b"x" * (3 << 20))) == "busy"


def repeated_versions_are_marked() -> None:
    (TOP / "offer").write_text("draft")
    saved = [versions.add(), versions.add()]
    (TOP / "next").write_text("final")
    (TOP / "next").rename(TOP / "offer")
    saved.append(versions.add())

    def repeated(path: str) -> list[bool]:
        entries = act("version-list", path)["entries"]
        return [any(fact["name"] == "repeated" for fact in each["facts"]) for each in entries]

    assert repeated("Live/offer") == [False, False, True]
    assert repeated("Live") == [False, False, False]
    common.run("btrfs", "subvolume", "delete", *map(versions.path_of, saved))


for check in (odd_names_can_be_opened, links_and_pipes_are_not_opened, a_directory_that_becomes_a_link_is_not_entered,
              renamed_files_are_not_lost, a_file_that_is_being_saved_is_refused, repeated_versions_are_marked):
    TOP.mkdir()
    check()
    shutil.rmtree(TOP)
