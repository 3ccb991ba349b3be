import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppAction, Port } from "../src/api/schema.ts";
import { FOLDERS, PERSON } from "../../tests/browser/stand-in/app-status.ts";
import { problem, step } from "../../tests/browser/stand-in/scenes.ts";
import { GIB } from "../src/lib/format.ts";
import { officeHosts, publishedShare, type Reachable } from "../src/screens/app/office.ts";
import {
  accessOf,
  choiceOptions,
  type Entry,
  factRows,
  fieldsToSend,
  labelOf,
  partOf,
  grantingTeams,
  permissionsLine,
} from "../src/screens/app/status.ts";
import { proposedDisk } from "../src/screens/shared/sizes.ts";

const vm: Reachable = { id: "1", name: "files", state: "running", lan: true, lan_state: "ok", lan_address: "10.0.0.5" };
const folder: Entry = { kind: "folder", name: "plans", everyone: "read", rights: { [PERSON.id]: "write" } };

test("the office address is shown only while the pool reports that it works", () => {
  assert.deepEqual(officeHosts(vm, undefined, FOLDERS.facts), { address: "10.0.0.5", windows: "FILES", apple: "files.local" });
  for (const lan_state of [undefined, "disconnected", "no-address", "unreachable"] as const) {
    assert.equal(officeHosts({ ...vm, lan_state }, undefined, FOLDERS.facts), undefined);
    assert.equal(officeHosts({ ...vm, lan_state }, "10.0.0.9", FOLDERS.facts)?.windows, "10.0.0.9");
  }
  assert.equal(officeHosts({ ...vm, state: "lost" }, "10.0.0.9"), undefined);
});

test("only a working publication of the share's port counts", () => {
  const port = { vm_id: "1", port: 445, protocol: "tcp", addresses: ["fd00::9", "10.0.0.9"], problem: "" } as Port;
  assert.equal(publishedShare(vm, [port]), "10.0.0.9");
  assert.equal(
    publishedShare(vm, [
      { ...port, problem: "taken" },
      { ...port, port: 80 },
      { ...port, vm_id: "2" },
    ]),
    undefined,
  );
});

test("a person has at least what everyone has", () => {
  assert.deepEqual([accessOf(folder, PERSON.id), accessOf(folder, "other")], ["write", "read"]);
  assert.equal(permissionsLine(folder, [PERSON]), "Read and write: Jürgen · Read only: everyone");
  assert.equal(permissionsLine({ ...folder, everyone: "write", rights: { [PERSON.id]: "read" } }, [PERSON]), "Read and write: everyone");
});

test("a suspended person is shown without access", () => {
  const entry: Entry = { ...folder, overrides: { [PERSON.id]: "none" } };
  assert.equal(permissionsLine(entry, [PERSON]), "Read only: everyone except Jürgen");
  assert.equal(permissionsLine({ ...entry, everyone: "none" }, [PERSON]), "Nobody has access at the moment");
});

test("a quota is sent only when it was edited or cleared", () => {
  const action: AppAction = { name: "folder-quota", label: "", fields: [{ name: "quota", label: "", type: "text" }] };
  const entry: Entry = { ...folder, facts: [{ name: "quota", label: "", type: "bytes", value: 12345678 }] };
  assert.deepEqual(fieldsToSend(action, {}, entry), { name: "plans" });
  assert.deepEqual(fieldsToSend(action, { quota: "" }, entry), { name: "plans", quota: "" });
});

test("a form sends its defaults, but not an entry's unchanged values", () => {
  const [add, change] = FOLDERS.actions as [AppAction, AppAction];
  assert.deepEqual(fieldsToSend(add, { name: "a" }), { name: "a", everyone: "none", rights: {} });
  assert.deepEqual(fieldsToSend(change, {}, folder), { name: "plans" });
  assert.deepEqual(fieldsToSend(change, { everyone: "none" }, folder), { name: "plans", everyone: "none" });
});

test("items without a dedicated card are still shown", () => {
  const own = {
    facts: [{ name: "mails", label: "Mails", type: "number", value: 3 }],
    entries: [{ kind: "mailbox", name: "sales" }],
    actions: [{ name: "index", label: "Rebuild the index" }],
    jobs: [{ name: "index", label: "Index", state: "running" }],
  };
  assert.deepEqual(partOf({ ...FOLDERS, ...own }, "other"), own);
});

test("a disk grows to the size that the pool advises for that VM", () => {
  const next = step("grow-disk", "", { size: "1.5T" });
  const problems = [problem("guest-disk-full", "warning", { subject: { type: "vm", id: "1", name: "" }, next })];
  assert.equal(proposedDisk({ id: "1", disk_bytes: 5 * GIB }, problems), 1536 * GIB);
  assert.equal(proposedDisk({ id: "2", disk_bytes: 5 * GIB }, problems), 8 * GIB);
});

test("the name is shown where a recipe omits the label", () => {
  assert.deepEqual(factRows([{ name: "notice", value: "Closed" }]), [["notice", "Closed"]]);
  assert.deepEqual([labelOf({ name: "say" }), labelOf({ name: "say", label: "Change" })], ["say", "Change"]);
  assert.deepEqual(choiceOptions({ name: "day", choices: [{ value: "mon" }, { value: "tue", label: "Tuesday" }] }), [
    ["mon", "mon"],
    ["tue", "Tuesday"],
  ]);
});

test("a folder names the teams that have it, and a member sees which of theirs do", () => {
  const teams = ["Sales", "Board", "Office"].map((name) => ({ id: name, name, members: name === "Board" ? [] : [PERSON.id] }));
  const entry = { kind: "folder", name: "leads", rights: { Sales: "read", Board: "write" }, overrides: { [PERSON.id]: "read" } };
  assert.equal(permissionsLine(entry, [PERSON], teams), "Read and write: team Board · Read only: team Sales, Jürgen");
  assert.deepEqual(grantingTeams({ ...FOLDERS, teams }, entry, PERSON.id), ["Sales"]);
});
