import assert from "node:assert/strict";
import { test } from "node:test";
import type { Backup, RestoreItem, Snapshot, Vm } from "../src/api/schema.ts";
import { outcome, unpublishedText } from "../src/screens/backups/outcome.ts";
import { byDay, dayTitle, type Moment, shortened } from "../src/screens/recover/moments.ts";
import {
  backupMoments,
  candidates,
  replicaMoments,
  snapshotMoments,
  startsByDefault,
  type StoredBackup,
  trashMoments,
} from "../src/screens/recover/sources.ts";
import { poolOf } from "./pools.ts";

const HOUR_MS = 3_600_000;
const at = (day: number, hour: number, minute = 0) => new Date(2026, 2, day, hour, minute).getTime();
const [web] = poolOf("three").vms as [Vm];

const stored = (vm: string, time: number, key = "usb", more: Partial<Backup> = {}): StoredBackup => ({
  backup: { id: `${vm}${time}`, vm, name: `${vm}-${time}`, sequence: 1, time_unix_ms: time, data_bytes: 1, this_pool: true, ...more },
  destination: { key, location: `s3:${key}`, kind: "s3", repository: key },
});

test("a day ends at midnight, and not after 24 hours", () => {
  assert.equal(dayTitle(at(1, 0), at(1, 23, 59)), "Today");
  assert.equal(dayTitle(at(0, 23, 59), at(1, 0)), "Yesterday");
  assert.equal(dayTitle(at(0, 0), at(1, 23, 59)), "Yesterday");
  assert.notEqual(dayTitle(at(1 - 365, 12), at(9, 12)), dayTitle(at(1, 12), at(9, 12)));
});

test("a short timeline has the end of each recent day, and hides nothing that is marked or selected", () => {
  const hourly = Array.from({ length: 240 }, (_, age): Moment => ({ id: `${age}`, unixMs: at(20, 23 - age), source: "" }));
  Object.assign(hourly[200] ?? {}, { mark: { tone: "bad", text: "Damaged" } });
  const days = byDay(hourly.reverse(), at(20, 23, 30));
  assert.equal(days.length, 10);

  const ids = shortened(days, "30").map(({ moments }) => moments.map(({ id }) => id).join());
  assert.deepEqual(ids, ["0,1,2", "24,25,26,30", "48,49,50", "72,73,74", "200"]);
});

test("only the disk that the latest restore replaced is offered as Undo", () => {
  const snapshots = ["before-restore-2", "before-revert-1", "before-update-1"].map((name, time): Snapshot => ({
    name,
    id: name,
    created_unix_ms: time,
    guest: "stopped",
  }));
  const marks = snapshotMoments(web, snapshots).map(({ mark }) => mark?.text);
  assert.deepEqual(marks, [undefined, "Undo", undefined]);
});

test("a replica is offered only instead of a VM that cannot run", () => {
  assert.equal(replicaMoments(web).length, 0);
  assert.equal(replicaMoments({ ...web, state: "lost" }).length, 1);
  assert.equal(replicaMoments({ ...web, disk_corrupt: true }).length, 1);
  assert.equal(replicaMoments({ ...web, state: "lost", copy_state: "first" }).length, 0);
});

test("the trash is matched by ID, and includes the newer state of a VM that went back in time", () => {
  const trash = [
    { ...web, trash_hours: 7 * 24 - 30 },
    { ...web, id: "namesake" },
    { ...web, id: "newer", rewound_vm: web.id, trash_hours: 7 * 24 },
  ];
  const times = trashMoments(web.id, trash, true, 100 * HOUR_MS).map(({ unixMs }) => unixMs / HOUR_MS);
  assert.deepEqual(times, [70, 100]);
});

test("a disk that was set aside does not claim to be from the day that the trash's count suggests", () => {
  const title = (entry: Partial<Vm>, inPool: boolean) => trashMoments(web.id, [{ ...web, ...entry }], inPool, 0)[0]?.title;
  assert.equal(title({}, false), "When removed");
  assert.equal(title({}, true), "This day or earlier");
  assert.equal(title({ divergence: "confirmed" }, false), "This day or earlier");
});

test("a VM from the trash is started by default only if no other VM may be doing its work", () => {
  const removed = { ...web, id: "removed", name: "till", divergence: "none" };
  assert.ok(startsByDefault(removed, [web]));
  for (const twin of [{ id: web.id }, { name: web.name }, { rewound_vm: web.id }, { divergence: "possible" }])
    assert.ok(!startsByDefault({ ...removed, ...twin }, [web]), JSON.stringify(twin));
});

test("backups name their destination only if there are several, and show their damage", () => {
  const all = [stored("a", 1), stored("a", 1, "cloud", { damaged: true }), stored("b", 2)];
  const described = (id: string) => backupMoments(id, all).map(({ source, mark }) => `${source} ${mark?.text ?? ""}`.trim());
  assert.deepEqual(described("a"), ["Backup at s3:usb", "Backup at s3:cloud Damaged"]);
  assert.deepEqual(described("b"), ["Backup"]);
  assert.equal(new Set(backupMoments("a", all).map(({ id }) => id)).size, 2);
});

test("a restored VM has the backups and the trashed disk of its original, which is not listed as removed", () => {
  const original = { ...web, id: "original", name: "till", current_vm: web.id };
  const all = [stored("original", 1, "usb", { current_vm: web.id }), stored(web.id, 2)];
  assert.equal(backupMoments(web.id, all).length, 2);
  assert.equal(trashMoments(web.id, [original], true, 0).length, 1);
  assert.deepEqual(candidates([web], [original], all), [{ id: web.id, name: web.name }]);
  assert.ok(!startsByDefault({ ...original, divergence: "none" }, [web]));
});

test("each VM is listed once, under its latest name", () => {
  const trash = [web, { ...web, id: "removed" }];
  const listed = candidates([web], trash, [stored(web.id, 1), stored("removed", 1), stored("old", 1), stored("old", 2)]);
  assert.deepEqual(
    listed.map(({ id, name, remains }) => [id, name, remains?.split(" ")[0]]),
    [
      [web.id, web.name, undefined],
      ["removed", web.name, "In"],
      ["old", "old-2", "Last"],
    ],
  );
});

test("a restore has succeeded only if no VM is missing", () => {
  const item = (kind: string, state: RestoreItem["state"]): RestoreItem => ({ id: kind, kind, name: "", title: "", state, text: "" });
  const items = [item("vm", "done"), item("vpn", "done"), item("person", "done"), item("device", "unavailable"), item("vm", "skipped")];
  assert.deepEqual(outcome(items, false), {
    tone: "good",
    title: "The restore succeeded.",
    text: "PPN restored 1 VM and 2 settings. What it could not restore is listed below.",
  });
  assert.equal(outcome([...items, item("vm", "unavailable")], false).title, "The restore finished, but 1 VM is missing.");
  assert.equal(outcome([item("vpn", "failed")], true).tone, "bad");
});

test("a restored VM's old domains are called public or internal", () => {
  assert.match(unpublishedText("vault.test/internal", "web"), /published the internal domain vault\.test\. Nothing is published for web/);
  assert.match(unpublishedText("8080:80/tcp shop.test", "web"), /published port 8080:80\/tcp and the public domain shop\.test\./);
});
