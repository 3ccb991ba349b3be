# SPDX-License-Identifier: ISC
"""What a job has seen at its source, and what it has taken. SQLite keeps it, so memory does not limit the files."""

import dataclasses
import functools
import os
import sqlite3
from collections.abc import Iterator
from typing import Any

from ..common import RECYCLE_BIN, STATE, Json
from . import names
from .source import FAILURES, Entry

ROOT = 1
PAGE_ROWS = 200
CACHED_PATHS_MAX = 1024
SHOWN_PATH_MAX = 400  # a page of failures must fit the answer of an action
INTEGER_MAX = 2**63 - 1

SCHEMA = f"""
PRAGMA journal_mode = WAL;
BEGIN;
CREATE TABLE files (id INTEGER PRIMARY KEY, parent INTEGER, name BLOB, is_directory INTEGER, target TEXT, key TEXT,
    size INTEGER DEFAULT 0, mtime_ns INTEGER DEFAULT 0, step TEXT, failure TEXT, synced INTEGER DEFAULT 0,
    cuts INTEGER DEFAULT 0, taken TEXT, ctime_ns INTEGER);
CREATE UNIQUE INDEX by_name ON files (parent, name, is_directory);
CREATE UNIQUE INDEX by_key ON files (parent, key);
CREATE INDEX by_step ON files (step) WHERE step IS NOT NULL;
CREATE INDEX failures ON files (id) WHERE failure IS NOT NULL;
INSERT INTO files (id, is_directory) VALUES ({ROOT}, 1);
PRAGMA user_version = 1;
COMMIT;
"""


@dataclasses.dataclass
class Row:
    """A file or directory of the source."""

    id: int
    parent: int
    name: bytes
    is_directory: bool
    target: str  # its name here
    key: str
    size: int
    mtime_ns: int
    step: str | None  # what comes next: list or set-time for a directory, copy or publish for a file
    failure: str | None
    synced: int  # so many bytes of the staged file outlast a power cut
    cuts: int  # how often the source went away at this place
    taken: str | None  # the version that was last taken
    ctime_ns: int | None  # of the file here, when it was the same as that version

    def version(self) -> str:
        """Return what changes when the source's file does."""
        return f"{self.size} {self.mtime_ns}"


def shown(path: list[str]) -> str:
    """Return a path as text. A very long one loses its middle."""
    text, half = names.readable("/".join(path)), SHOWN_PATH_MAX // 2
    return text if len(text) <= SHOWN_PATH_MAX else f"{text[:half]}…{text[-half:]}"


def remove(job: str) -> None:
    """Forget what a job has taken."""
    for path in STATE.glob(f"{job}.sqlite*"):
        path.unlink()


class Journal:
    """The rows of one job. Changes count from `db.commit()` on."""

    def __init__(self, job: str) -> None:
        STATE.mkdir(mode=0o700, exist_ok=True)
        self.db = sqlite3.connect(STATE / f"{job}.sqlite", timeout=30)
        if self.db.execute("PRAGMA user_version").fetchone()[0] == 0:
            self.db.executescript(SCHEMA)
        self.directory = functools.lru_cache(CACHED_PATHS_MAX)(self.read_directory)

    def close(self) -> None:
        """Drop what was not committed."""
        self.db.close()

    def rows(self, condition: str, *values: Any) -> list[Row]:
        """Return the rows that meet a condition."""
        return [Row(*row) for row in self.db.execute(f"SELECT * FROM files WHERE {condition}", values)]

    def at_step(self, step: str) -> Iterator[Row]:
        """Yield rows until none is at this step. The caller moves each one on."""
        while page := self.rows("step = ? ORDER BY id LIMIT ?", step, PAGE_ROWS):
            yield from page

    def update(self, row: Row, **columns: Any) -> None:
        """Change a row."""
        vars(row).update(columns)
        settings = ", ".join(f"{name} = ?" for name in columns)
        self.db.execute(f"UPDATE files SET {settings} WHERE id = ?", [*columns.values(), row.id])

    def read_directory(self, number: int) -> tuple[list[str], list[str]]:
        """Return a directory's path at the source, and its path here."""
        rows: list[Row] = []
        while number != ROOT:
            rows[:0] = self.rows("id = ?", number)
            number = rows[0].parent
        return [os.fsdecode(row.name) for row in rows], [row.target for row in rows]

    def source_path(self, row: Row) -> list[str]:
        """Return where a row is at the source."""
        return [] if row.id == ROOT else [*self.directory(row.parent)[0], os.fsdecode(row.name)]

    def begin_again(self) -> None:
        """Have the whole source listed anew."""
        self.db.execute("UPDATE files SET step = NULL, failure = NULL, cuts = 0 "
                        "WHERE step IS NOT NULL OR failure IS NOT NULL")
        self.db.execute("UPDATE files SET step = 'list' WHERE id = ?", [ROOT])
        self.db.commit()
        self.directory.cache_clear()

    def row_for(self, parent: int, entry: Entry, siblings: set[str]) -> Row:
        """Find an entry's row, or give it one with a name that no sibling has here. That name stays for good."""
        name, is_directory = os.fsencode(entry.name), entry.kind == "directory"
        for row in self.rows("parent = ? AND name = ? AND is_directory = ?", parent, name, is_directory):
            return row
        for target in names.numbered(names.for_windows(entry.name)):
            key = names.key(target)
            if parent == ROOT and key == names.key(RECYCLE_BIN):  # its files would expire
                continue
            self.db.execute("INSERT OR IGNORE INTO files (parent, name, is_directory, target, key) VALUES (?,?,?,?,?)",
                            [parent, name, is_directory, target, key])
            [row] = self.rows("parent = ? AND key = ?", parent, key)
            holder = os.fsdecode(row.name)
            if row.is_directory == is_directory and names.key(holder) == names.key(entry.name):
                if holder not in siblings:  # only its case has changed
                    self.update(row, name=name)
                if row.name == name:
                    break
        return row

    def observe(self, row: Row, entry: Entry) -> None:
        """Note a size and a time. If they are new, what is staged belongs to another version."""
        size, mtime_ns = (max(-INTEGER_MAX, min(value, INTEGER_MAX)) for value in (entry.size, entry.mtime_ns))
        if (size, mtime_ns) != (row.size, row.mtime_ns):
            self.update(row, size=size, mtime_ns=mtime_ns, synced=0)

    def add_listing(self, parent: int, entries: list[Entry]) -> None:
        """Note what is to do for each entry of a directory. Good names come first, so that they stay as they are."""
        siblings = {entry.name for entry in entries}
        for entry in sorted(entries, key=lambda entry: (names.for_windows(entry.name) != entry.name, entry.name)):
            if entry.kind == "directory" and entry.name.lower() in names.SYSTEM_DIRECTORIES:
                continue
            row = self.row_for(parent, entry, siblings)
            self.observe(row, entry)
            if entry.kind in FAILURES or "/" in entry.name:
                self.update(row, failure=entry.kind if entry.kind in FAILURES else "vanished")
            elif row.is_directory or row.taken != row.version():
                self.update(row, step="list" if row.is_directory else "copy")

    def bytes_left(self) -> int:
        """Return how much is still to read."""
        return int(self.db.execute("SELECT total(size - synced) FROM files WHERE step = 'copy'").fetchone()[0])

    def count(self, condition: str) -> int:
        """Count the rows that meet a condition."""
        return int(self.db.execute(f"SELECT count(*) FROM files WHERE {condition}").fetchone()[0])

    def failures(self, offset: int, limit: int) -> list[Json]:
        """Describe some of the files that were not taken."""
        rows = self.rows("failure IS NOT NULL ORDER BY id LIMIT ? OFFSET ?", limit, offset)
        return [{"path": shown(self.source_path(row)), "code": row.failure, "message": FAILURES[str(row.failure)]}
                for row in rows]
