# SPDX-License-Identifier: ISC
"""Searches the change log. grep scans the segments, newest first, until a page of entries is certain."""

import bisect
import contextlib
import itertools
import json
import os
import re
import subprocess
import time
import unicodedata
from collections.abc import Iterator
from typing import NamedTuple

from .. import common, store, versions
from ..common import Action, Json, Refused, Request, Status, fact, field
from ..model import Config
from ..recovery.browse import LISTED_BYTES_MAX, PATH_FIELD, READ_ONLY, SEARCH_S
from ..recovery.items import Item, printable
from . import storage
from .entries import CHANGES, CREATED, SECOND, Entry, from_line, split_path, stamp_text
from .storage import Gap, Segment

PAGE = 200
BATCH_BYTES = 16 << 20  # for one run of grep, which may print all of it
TEXT_MAX = 4096
STAMP_MAX = 10**16 - 1
GAP_NOTES = {
    "start": "The log begins here. Earlier changes were not recorded.",
    "stopped": "The log was not running, so changes may be missing.",
    "overflow": "Files changed faster than they could be recorded, so changes may be missing.",
    "not-saved": "The log could not be written to the disk, so changes are missing.",
    "unreadable": "Part of the log cannot be read from the disk, so changes may be missing.",
    "removed": "This login has used its share of the log, so its earlier entries were removed.",
}


class Query(NamedTuple):
    """What to find. A stamp must be at least `low`, and less than `high`."""

    pattern: bytes
    logins: list[str]
    low: int
    high: int


def literal(text: str) -> str:
    """Return a pattern for a text in any case. grep is fastest in the C locale, where it folds only ASCII."""
    def spellings(character: str) -> str:
        if character.isascii():
            return re.sub(r"[\\.[{()*+?^$|]", r"\\\g<0>", character)
        cases = {character, character.lower(), character.upper(), character.upper().lower()}
        return f"({'|'.join(sorted(cases | {unicodedata.normalize('NFD', each) for each in cases}))})"

    return "".join(map(spellings, unicodedata.normalize("NFC", printable(text))))


def text_field(request: Request, name: str) -> str:
    """Read an optional field that becomes part of a pattern."""
    text = request.text(name, "")
    if len(text) > TEXT_MAX or re.search("[\ud800-\udfff]", text):
        raise Refused("invalid", f'The field "{name}" must be valid text of up to {TEXT_MAX:,} characters.', name)
    return text


def number_field(request: Request, name: str, default: int) -> int:
    """Read an optional number, which a GET request passes as text."""
    value = request.fields.get(name)
    if value is None or value == "":
        return default
    if not re.fullmatch("[0-9]{1,16}", str(value)):
        wanted = 'the "next" value of the previous answer' if name == "cursor" else "a time in Unix seconds"
        raise Refused("invalid", f'The field "{name}" must be {wanted}.', name)
    return int(value)


def requested_path(request: Request, config: Config) -> str:
    """Return the path that the entries must be at or below, or nothing for all folders."""
    name, parts = request.text("name", ""), [part for part in text_field(request, "path").split("/") if part]
    if not name:
        if parts:
            raise Refused("invalid", "A path needs a folder. Enter the folder's name too.", "name")
        return ""
    with contextlib.suppress(Refused):
        return "/".join([config.find(name).directory, *parts])
    with contextlib.suppress(Refused):
        return "/".join([config.find(name, removed=True).directory, *parts])
    raise Refused("not_found", f'There is no folder "{name}". Choose one from the list of folders.', "name")


def requested_query(request: Request, config: Config) -> Query:
    """Read and check the fields."""
    change, login = request.text("change", ""), request.text("login", "").lower()
    if change and change not in CHANGES:
        raise Refused("invalid", "The kind of change must be created, changed, renamed or deleted.", "change")
    if login and login not in storage.known_logins():
        raise Refused("not_found", f'There is no login "{login}". Choose one from the list of logins.', "login")

    path, text = requested_path(request, config), text_field(request, "search")
    parts = [change and f"^[0-9]*\t{change}", f"\t/{literal(path)}[/\t]" if path else text and "\t/", literal(text)]
    low = number_field(request, "since", 0) * SECOND
    high = (number_field(request, "until", STAMP_MAX) + 1) * SECOND
    if low >= high:
        raise Refused("invalid", "The end of the period is before its start. Swap the two times.", "until")
    return Query(".*".join(filter(None, parts)).encode(), [login] if login else storage.logins(), min(low, STAMP_MAX),
                 min(high, number_field(request, "cursor", STAMP_MAX)))


def batches(query: Query) -> Iterator[list[Segment]]:
    """Yield the segments that may have entries of the period, starting with the one that ends last."""
    segments = [segment for login in query.logins for segment in storage.segments(login)
                if segment.first < query.high and segment.last + SECOND >= query.low]
    batch: list[Segment] = []
    size = 0
    for segment in sorted(segments, key=lambda segment: -segment.last):
        batch.append(segment)
        size += max(segment.size, storage.BLOCK_BYTES)
        if size >= BATCH_BYTES:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def scan(query: Query, batch: list[Segment], gaps: list[Gap]) -> list[Entry]:
    """Return a batch's newest matches, one more than a page. If part of it cannot be read, add a gap."""
    paths = [segment.path for segment in batch]
    grep = subprocess.run(["grep", "--text", "--no-filename", "--ignore-case", "--extended-regexp", "--file=-", *paths],
                          input=query.pattern + b"\n", capture_output=True, env={**os.environ, "LC_ALL": "C"})
    if grep.returncode not in (0, 1) and all(map(os.path.exists, paths)):
        gaps.append(Gap(min(segment.first for segment in batch) // SECOND, batch[0].last // SECOND, "unreadable"))

    lines = sorted(grep.stdout.split(b"\n"))
    start, end = (bisect.bisect_left(lines, stamp_text(stamp)) for stamp in (query.low, query.high))
    # An entry of a shared connection is stored once for each of its logins.
    distinct = (line for line, _ in itertools.groupby(reversed(lines[start:end])))
    return list(itertools.islice(filter(None, map(from_line, distinct)), PAGE + 1))


def find(query: Query, gaps: list[Gap]) -> tuple[list[Entry], bool]:
    """Return the newest matches, and whether the time ran out before they were certain."""
    found: list[Entry] = []
    deadline = time.monotonic() + SEARCH_S
    for batch in batches(query):
        if len(found) > PAGE and found[-1].stamp > batch[0].last + SECOND:
            break
        if time.monotonic() > deadline:
            return found, True
        found = sorted({*found, *scan(query, batch, gaps)}, reverse=True)[:PAGE + 1]
    return found, False


def known_gaps(logins: list[str]) -> list[Gap]:
    """Return the stored gaps, the current one if the watcher does not run, and those of these logins' shares."""
    checkpoint = storage.read_checkpoint()
    gaps = list(checkpoint.gaps)
    with contextlib.suppress(Refused), common.lock("watch", wait=0):
        gaps.append(Gap(checkpoint.time, int(time.time()), "stopped"))

    for login in logins:
        gaps += [Gap(0, oldest.first // SECOND, "removed", login) for oldest in storage.segments(login)[:1]
                 if oldest.number > 0]
    return gaps


def describe_gap(gap: Gap) -> Json:
    """Describe a gap as an entry of an answer."""
    facts = [fact("time", "Until", "time", gap.until), fact("note", "Note", "text", GAP_NOTES[gap.reason])]
    if gap.since:
        facts.append(fact("since", "From", "time", gap.since))
    if gap.login:
        facts.append(fact("login", "Login", "text", gap.login))
    return {"kind": "gap", "name": gap.reason, "facts": facts}


class Describer:
    """Describes entries with today's folder names, and with the versions that still exist."""

    def __init__(self, config: Config) -> None:
        self.folders = {folder.directory: folder for folder in config.folders}
        self.versions = versions.listed()

    def shown(self, path: str) -> str:
        """Return a path that starts with its folder's name."""
        directory, parts = split_path(path)
        return "/".join([self.folders[directory].name if directory in self.folders else directory, *parts])

    def version_facts(self, entry: Entry) -> list[Json]:
        """Name the last version before a change, if the file can be opened there."""
        path = entry.earlier_path or entry.path
        directory, parts = split_path(path)
        earlier = bisect.bisect_right(self.versions, entry.version)
        if entry.change == CREATED or not earlier or directory not in self.folders or self.folders[directory].removed:
            return []

        version = self.versions[earlier - 1]
        root = versions.path_of(version)
        # Only a name in its printable form needs the slower comparison with its neighbours.
        if not (Item("", directory, parts).is_in(root) if "%" in path else os.path.lexists(f"{root}{path}")):
            return []
        return [fact("version", "Version before", "text", str(version)),
                fact("version-path", "Path in that version", "text", self.shown(path))]

    def describe(self, entry: Entry) -> Json:
        """Describe a change as an entry of an answer."""
        facts = [fact("time", "Time", "time", entry.stamp // SECOND),
                 fact("login", "Login", "text", entry.login.replace(",", " or "))]
        if entry.to:
            facts.append(fact("to", "New name", "text", self.shown(entry.to)))
        return {"kind": entry.change, "name": self.shown(entry.path), "facts": facts + self.version_facts(entry)}


def gap_rows(query: Query, gaps: list[Gap], is_first_page: bool) -> list[tuple[int, Gap]]:
    """Return the gaps that touch the period, each with the stamp at which it is listed."""
    rows = []
    for gap in reversed(gaps):  # Of two that end in the same second, the later one is listed first.
        # A gap that has no start ends just before the first entry. Any other includes its last second.
        end = (gap.until + 1) * SECOND - 1 if gap.since else gap.until * SECOND - 1
        if end >= query.low and (end < query.high or (is_first_page and gap.since * SECOND < query.high)):
            rows.append((min(end, query.high - 1), gap))
    return rows


def search(request: Request) -> Json:
    """Return a page of entries and gaps, newest first. If there are more, "next" is the cursor of the next page."""
    config = store.read()
    query = requested_query(request, config)
    gaps: list[Gap] = []
    found, incomplete = find(query, gaps)
    rows: list[tuple[int, Entry | Gap]] = [(entry.stamp, entry) for entry in found]
    rows += gap_rows(query, gaps + known_gaps(query.logins), not request.fields.get("cursor"))
    rows.sort(key=lambda row: -row[0])

    describer, size, previous = Describer(config), 0, 0
    answer: Json = {"entries": [], "incomplete": incomplete, **READ_ONLY}
    for stamp, row in rows:
        if stamp != previous and (len(answer["entries"]) >= PAGE or size > LISTED_BYTES_MAX):
            answer["next"] = str(previous)
            break
        answer["entries"].append(describe_gap(row) if isinstance(row, Gap) else describer.describe(row))
        size, previous = size + len(json.dumps(answer["entries"][-1])), stamp

    if incomplete:
        answer["message"] = "Only part of the log could be searched in time. Choose a login or a shorter period."
    return answer


def status() -> Status:
    """Describe the action. No entry lists it, because clients offer it in their own dialog."""
    return {"actions": [
        {"name": "folder-log", "label": "Search the change log", "kind": "version", "entry": True,
         "fields": [PATH_FIELD, field("search", "Part of a path"), field("login", "Login"),
                    field("change", "Kind of change: created, changed, renamed or deleted"),
                    field("since", "From, in Unix seconds"), field("until", "Until, in Unix seconds"),
                    field("cursor", 'The "next" value of the previous page')]}]}


ACTIONS: dict[str, Action] = {"folder-log": search}
