import assert from "node:assert/strict";
import { test } from "node:test";
import type { Vm } from "../src/api/schema.ts";
import { replicaState, vmState } from "../src/lib/states.ts";
import { type AppStatus, flushing, partOf } from "../src/screens/app/status.ts";
import { replicaAge, mayRetrySync, syncState } from "../src/screens/vm/words.ts";

const books = {
  name: "books",
  node: "ant",
  state: "running",
  copy: "own",
  copy_state: "current",
  copy_node: "bee",
  copy_unix_ms: 1000,
  sync: true,
  sync_state: "in-step",
  sync_witnessed: true,
  sync_cost: "the cost",
} as Vm;
const words = (vm: Vm) => [syncState(vm).word, replicaState(vm).word, replicaAge(vm, 31_000).word];

test("a replica that is in sync has no age", () => {
  assert.deepEqual(words(books), ["In sync", "In sync on bee", "On bee"]);
  assert.deepEqual(syncState(books).texts, ["every save is stored on both ant and bee", "the cost"]);
  assert.match(syncState({ ...books, sync_witnessed: false }).texts.join(), /up to a specific time/);
});

test("the last report is ignored once either machine is gone", () => {
  for (const gone of [{ state: "lost" }, { replica_down: true }, { sync_state: "unknown" }, { sync_state: "of-a-later-release" }]) {
    const vm = { ...books, ...gone } as Vm;
    assert.notEqual(syncState(vm).tone, "good");
    assert.doesNotMatch(words(vm).join(), /In sync/);
    assert.match(replicaAge(vm, 31_000).word, /30 s old/);
  }
});

test("shared folders count as flushing only if they say so", () => {
  const saying = (...values: string[]): AppStatus => ({
    schema: 1,
    data: "",
    facts: values.map((value) => ({ name: "flushes-writes", label: "", type: "text", value })),
    entries: [],
    actions: [],
    jobs: [],
    problems: [],
    people: [],
  });
  assert.deepEqual([saying(), saying("no"), saying("yes")].map(flushing), ["unable", "no", "yes"]);
  assert.deepEqual(partOf(saying("yes"), "other").facts, []);
});

test("a retry is offered after a fault, once the replica's machine is back", () => {
  const degraded: Vm = { ...books, sync_state: "degraded" };
  assert.deepEqual([books, degraded, { ...degraded, replica_down: true }].map(mayRetrySync), [false, true, false]);
});

test("a fault shows its cause, and a VM that cannot save is not green", () => {
  const degraded: Vm = { ...books, sync_state: "degraded", sync_note: "the cause" };
  assert.ok(syncState(degraded).texts.includes("the cause"));
  assert.equal(replicaState(degraded).tone, "warn");
  assert.deepEqual(vmState({ ...books, sync_state: "waiting" }), { tone: "bad", word: "Writes blocked" });
});

test("an encrypted Windows VM is shown as only partly in sync", () => {
  assert.match(syncState({ ...books, windows: true, encrypted: true }).texts.join(), /^an encrypted Windows VM may still lose/);
});

test("a VM with a damaged disk does not look healthy", () => {
  assert.deepEqual(vmState({ ...books, damage_lost_bytes: 65536 }), { tone: "bad", word: "Disk damaged" });
  assert.deepEqual(vmState({ ...books, state: "stopped", disk_corrupt: true }), { tone: "bad", word: "Disk corrupt" });
  assert.deepEqual(vmState({ ...books, state: "lost", disk_corrupt: true }), vmState({ ...books, state: "lost" }));
});
