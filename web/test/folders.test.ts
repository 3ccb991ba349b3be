import assert from "node:assert/strict";
import { test } from "node:test";
import { FOLDERS } from "../../tests/browser/stand-in/app-status.ts";
import type { Backup } from "../src/api/schema.ts";
import { logOptions, NO_FILTER } from "../src/screens/app/changes.ts";
import { backupStates, diskFolder, itemFields, onDisk, readUrl, suggestedState, versionStates } from "../src/screens/app/states.ts";
import { type Entry, upgradeGains } from "../src/screens/app/status.ts";
import { recentJob } from "../src/screens/app/versions.ts";

const at = (day: number, hour: number) => new Date(2026, 2, day, hour).getTime();
const NOW = at(10, 18);

function version(day: number, hour: number, ...flags: string[]): Entry {
  const facts = [{ name: "saved", value: at(day, hour) / 1000 }, ...flags.map((name) => ({ name, value: "yes" }))];
  return { kind: "version", name: `${day}-${hour}`, facts };
}

test("an unchanged file is listed once for each day, and the version from before an alarm is suggested", () => {
  const today = [version(10, 12), version(10, 11, "repeated"), version(10, 10)];
  const yesterday = [version(9, 17, "repeated"), version(9, 16, "repeated"), version(9, 15, "repeated", "before-alarm")];
  const states = versionStates([...today, ...yesterday], NOW);
  assert.deepEqual(
    states.map(({ id }) => id),
    ["10-12", "10-10", "9-17", "9-15"],
  );

  const backup = { id: "b", unixMs: NOW, source: "Backup", backup: { id: "b", destination: "usb" } };
  assert.equal(suggestedState([backup, ...states])?.id, "9-15");
  assert.equal(suggestedState([backup, ...states.slice(0, 2)])?.id, "10-12");
  assert.equal(suggestedState([backup])?.id, "b");
});

test("a damaged backup is marked, and is suggested only if there is nothing else", () => {
  const backups = [{ id: "sound" }, { id: "suspect", suspect: true }, { id: "damaged", damaged: true }, { id: "other", vm: "mail" }].map(
    (more, time): Backup => ({
      vm: "files",
      name: "files",
      sequence: time,
      time_unix_ms: time,
      data_bytes: 1,
      this_pool: true,
      ...more,
    }),
  );
  const destination = { key: "usb", location: "s3:usb", kind: "s3", repository: "usb" } as const;
  const states = backupStates("files", destination, { backups }, false);
  assert.deepEqual(
    states.map(({ mark }) => mark?.text),
    [undefined, "May be damaged", "Damaged"],
  );
  assert.equal(suggestedState(states)?.id, "usb/sound");
  assert.equal(suggestedState(states.slice(2))?.id, "usb/damaged");
});

test("a read keeps odd names intact, and has no URL if the API would refuse its length", () => {
  const url = readUrl("vm", "folder-files", ["Büro", "a&b=c #%+?"], { search: "x y", recursive: true, version: undefined });
  const query = Object.fromEntries(new URL(url ?? "", "http://pool.ppn").searchParams);
  assert.deepEqual(query, { path: "Büro/a&b=c #%+?", search: "x y", recursive: "true" });
  assert.equal(readUrl("vm", "folder-files", ["Shared", "山".repeat(80), "山".repeat(80)], {}), undefined);
  assert.equal(readUrl("vm", "folder-files", ["Shared"], { search: "山".repeat(27) }), undefined);
});

test("an item is found in a backup, even if its folder's directory has another name", () => {
  const folder = diskFolder(["anna", "Offers"], "/srv/folders/data/homes/5f/Offers");
  assert.equal(onDisk(folder, ["anna", "Notes", "a.txt"]), "/srv/folders/data/homes/5f/Notes/a.txt");
  assert.deepEqual(itemFields(["anna", "Notes", "a.txt"]), { name: "anna", path: "Notes/a.txt" });
});

test("a search of the change log includes the last minute of its period, and leaves out what is empty", () => {
  const options = logOptions({ ...NO_FILTER, since: "2026-03-09T08:00", until: "2026-03-10T18:00" });
  assert.equal(
    readUrl("a", "folder-log", [], options),
    `/v1/vms/a/app/folder-log?path=%2F&since=${at(9, 8) / 1000}&until=${NOW / 1000 + 59}`,
  );
});

test("an upgrade is offered with exactly what the recipe does not have", () => {
  const without = (...names: string[]) =>
    upgradeGains({ ...FOLDERS, actions: FOLDERS.actions.filter(({ name }) => !names.includes(name)) });
  assert.deepEqual(without(), []);
  assert.match(without("folder-files").join(), /^browsing and downloading the current files$/);
  assert.match(without("folder-files", "folder-quota").join(), /current files.*size limits/);
  assert.deepEqual(without("folder-add", "folder-files"), []);
});

test("the latest rollback is shown while it runs, and for a day", () => {
  const shown = (state: string, day: number) =>
    recentJob(
      { ...FOLDERS, jobs: [{ name: "job", kind: "version", state, facts: [{ name: "started", value: at(day, 12) / 1000 }] }] },
      NOW,
    );
  assert.deepEqual([shown("done", 10), shown("running", 8), shown("done", 8)].map(Boolean), [true, true, false]);
});
