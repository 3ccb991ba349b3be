# SPDX-License-Identifier: ISC
"""Seeded checks of the change log's format, rules and search. app/files-log runs this in the guest's namespaces."""

import contextlib
import errno
import os
import random
from unittest import mock

from ppn_files.changes import search, storage
from ppn_files.changes.entries import CHANGES, SECOND, Entry, Recorder, from_line, to_line
from ppn_files.common import Refused, Request
from ppn_files.recovery import events, watch
from ppn_files.recovery.items import printable

chance = random.Random(int(os.environ.get("PPN_SEED", "1")))
NOW = 1_800_000_000 * SECOND


def name():
    return "".join(chance.choices("aAbüÜЖж .*[(\\$^|+?{\t\n%\udcff", k=chance.randint(1, 5)))


def lines_survive_any_name_and_damage():
    for _ in range(300):
        entry = Entry(NOW, chance.choice(CHANGES), "anna", 7, f"/Shared/{name()}", f"/Shared/{name()}")
        line = to_line(entry)[:-1]
        assert from_line(line) == entry._replace(path=printable(entry.path), to=printable(entry.to)), line
        assert not any(from_line(line[:size]) for size in range(len(line))), line

        damaged = bytearray(line)
        damaged[chance.randrange(len(line))] = chance.randrange(256)
        read = from_line(bytes(damaged))
        assert read is None or sum(a != b for a, b in zip(read, from_line(line))) <= 1, damaged


def recorded(*steps, is_directory=False):
    recorder = Recorder(lambda _, path: path == "/S/old")
    for seconds, *fields in steps:
        recorder.add(Entry(NOW + seconds * SECOND, *fields), is_directory)
    return [(entry.change, entry.login, entry.path) for entry in recorder.take()]


def saves_are_summarised():
    def write(seconds, login="anna", version=1):
        return seconds, "changed", login, version, "/S/db"

    assert len(recorded(write(0), write(299))) == 1
    for later in write(300), write(1, "ben"), write(1, version=2):
        assert len(recorded(write(0), later)) == 2
    saves = (0, "renamed", "anna", 1, "/S/a.tmp", "/S/old"), (0, "renamed", "anna", 1, "/S/b.tmp", "/S/new")
    assert recorded(*saves) == [("changed", "anna", "/S/old"), ("created", "anna", "/S/new")]
    passing = "/S/.::TMPNAME:D:1%2:a"
    assert recorded((0, "created", "anna", 1, passing), (0, "renamed", "anna", 1, passing, "/S/a"),
                    is_directory=True) == [("created", "anna", "/S/a")]


def joined_gaps_cover_the_originals():
    gaps, all_gaps = [], [storage.Gap(1000 * at, 1000 * at + 5, "stopped") for at in range(1, 300)]
    for gap in all_gaps:
        gaps = storage.with_gap(gaps, gap)
    assert len(gaps) == storage.GAPS_MAX
    assert all(any(kept.since <= gap.since and gap.until <= kept.until for kept in gaps) for gap in all_gaps)


def all_pages(fields):
    found, cursor = [], ""
    while cursor is not None:
        answer = search.search(Request({**fields, "cursor": cursor}))
        found += [(entry["kind"], entry["name"]) for entry in answer["entries"] if entry["kind"] != "gap"]
        cursor = answer.get("next")
    return found


def searches_match_a_model():
    """The entries span many segments, pages and batches, and the clock goes back twice."""
    search.PAGE, search.BATCH_BYTES, storage.SEGMENT_BYTES_MAX = 70, 30_000, 3000
    entries = [Entry(NOW + at % 200 * SECOND + at, chance.choice(CHANGES), chance.choice(["anna", "ben", "anna,ben"]),
                     0, f"/Shared/{name()}") for at in range(500)]
    writer = storage.Writer(0)
    for first in range(0, len(entries), 50):
        writer.save(entries[first:first + 50], NOW // SECOND)

    for _ in range(40):
        text, login = chance.choice(["", name()[:2].replace("\udcff", "")]), chance.choice(["", "anna"])
        change, since = chance.choice(["", *CHANGES]), NOW // SECOND + chance.randrange(100)
        until = since + chance.randrange(200)
        fields = {"search": text, "login": login, "change": change, "since": since, "until": until}
        expected = [(entry.change, printable(entry.path[1:])) for entry in sorted(entries, reverse=True)
                    if printable(text).lower() in printable(entry.path).lower() and login in entry.login
                    and change in entry.change and since <= entry.stamp // SECOND <= until]
        assert all_pages(fields) == expected, fields
    assert len(all_pages({})) == len(entries)


def bad_fields_are_named():
    for field, value in (("login", "../anna"), ("name", "Büro"), ("since", "yesterday"), ("cursor", -1),
                         ("change", "read"), ("search", "\ud800"), ("search", 7), ("path", "a" * 5000)):
        try:
            search.search(Request({field: value}))
        except Refused as refusal:
            assert refusal.field == field, refusal
        else:
            raise AssertionError(f"{field} is accepted")


def failed_writes_displace_nothing():
    writer = storage.Writer(0)

    def write(at):
        writer.save([Entry(NOW + at, "deleted", "carl", 0, "/Shared/a")], NOW // SECOND)

    with mock.patch.object(storage, "share_bytes", return_value=10 * storage.BLOCK_BYTES):
        write(0)
        with mock.patch.object(writer, "_write", side_effect=OSError(errno.ENOSPC, "full")):
            for at in range(1, 20):
                with contextlib.suppress(OSError):
                    write(at)
        write(20)
    assert [(each.number, each.first) for each in storage.segments("carl")] == [(0, NOW), (1, NOW + 20)]


def an_unreadable_segment_is_a_gap():
    path = storage.segments("ben")[0].path
    os.unlink(path)
    os.mkdir(path)
    answer = search.search(Request({"search": "no such name"}))
    assert "unreadable" in [entry["name"] for entry in answer["entries"]], answer


def gaps_of_one_second_are_listed_newest_first():
    gaps = [storage.Gap(1, 5, "overflow"), storage.Gap(5, 5, "not-saved")]
    assert [gap for _, gap in search.gap_rows(search.Query(b"", [], 0, NOW), gaps, True)] == gaps[::-1]


def a_failing_log_does_not_disturb_detection():
    watcher = watch.Watcher()
    watcher.counted.add(1)
    stop, stopper = os.pipe()
    os.close(stopper)
    watch.HEARTBEAT.unlink()
    with (mock.patch.object(watcher.log, "save", side_effect=OSError(errno.EROFS, "read-only")),
          mock.patch.object(watcher, "detect") as detect, mock.patch.object(watcher.queue, "subscribe") as subscribe):
        watcher.run(stop)
    assert detect.called and subscribe.called and watcher.counted == {1}
    assert not watch.HEARTBEAT.exists(), "the owner is never warned"


def a_session_outlasts_its_unread_events():
    watcher, ended = watch.Watcher(), watch.SESSIONS / "999999999" / "anna"
    ended.mkdir(parents=True)
    for count, is_kept in (events.BACKLOG_MAX, True), (1, False):
        with mock.patch.object(watcher, "read", return_value=count):
            watcher.tidy()
        assert ended.exists() == is_kept


lines_survive_any_name_and_damage()
saves_are_summarised()
joined_gaps_cover_the_originals()
searches_match_a_model()
bad_fields_are_named()
failed_writes_displace_nothing()
an_unreadable_segment_is_a_gap()
gaps_of_one_second_are_listed_newest_first()
a_failing_log_does_not_disturb_detection()
a_session_outlasts_its_unread_events()
