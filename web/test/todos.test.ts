import assert from "node:assert/strict";
import { test } from "node:test";
import { NOW } from "../browser/scenes";
import type { Join } from "../src/api/types";
import { todos, TODOS_SHOWN, urgentCount, verdict } from "../src/screens/home/todos";
import type { Pool } from "../src/store/pool";
import { named, poolOf } from "./pools";

const of = (pool: Pool) => todos(pool, new Map(), NOW);
const buttons = (pool: Pool) => of(pool).map(({ button }) => button);

test("a safe pool has its sentence and nothing to do", () => {
  assert.deepEqual(verdict(poolOf("three")), { tone: "good", title: "You can lose any one machine.", text: "" });
  assert.deepEqual(of(poolOf("three")), []);
});

test("an empty pool leads to the first VM and the second machine, and does not call itself safe", () => {
  assert.deepEqual(buttons(poolOf("empty")), ["New VM", "Add a machine"]);
  assert.notEqual(verdict(poolOf("empty")).tone, "good");
});

test("a dead machine comes first, with the age of its oldest copy", () => {
  const pool = poolOf("broken", ({ vms }) => Object.assign(named(vms, "shop"), { copy_unix_ms: NOW - 3 * 3_600_000 }));
  const [first] = of(pool);
  assert.deepEqual(first?.act, { kind: "takeover", node: "attic" });
  assert.match(first.text, /^Their copies have data that is up to 3 h old/);
  assert.deepEqual([verdict(pool).tone, urgentCount(pool)], ["bad", 1]);
});

test("no takeover is offered without a copy that can start, nor for a machine that is only suspect", () => {
  const damaged = poolOf("broken", ({ vms }) => vms.forEach((vm) => (vm.copy_state = "damaged")));
  assert.equal(buttons(damaged)[0], "See backups");
  const suspect = poolOf("broken", ({ machines }) => Object.assign(named(machines, "attic"), { state: "suspect" }));
  assert.ok(![...buttons(damaged), ...buttons(suspect)].includes("Take over"));
});

test("the copies of a revoked machine can be taken over, and are named once", () => {
  const pool = poolOf("three", (scene) => {
    scene.whatIf = { safe: false, sentence: "You cannot lose office: it has the only copy of db, whose machine is revoked.", fix: "ppn takeover barn", nodes: [] };
    scene.status.alarms = [{ code: "takeover", text: "node barn is gone", fix: "if that machine is dead: ppn takeover barn" }];
  });
  assert.deepEqual(of(pool).map(({ act }) => act), [{ kind: "takeover", node: "barn" }]);
  assert.deepEqual(verdict(pool), { tone: "warn", title: "You cannot lose office.", text: "It has the only copy of db, whose machine is revoked." });
});

test("a VM without a copy gets one button, and is not told twice", () => {
  const pool = poolOf("three", (scene) => {
    Object.assign(named(scene.vms, "web"), { copy: "off", copy_state: "none" });
    scene.whatIf = { safe: false, node: "office", sentence: "You cannot lose office: web would be gone.", fix: "ppn protect web", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ act }) => act), [{ kind: "protect", vms: [named(pool.vms, "web")] }]);
});

test("strangers who ask to join do not push trouble off the list", () => {
  const pool = poolOf("broken", (scene) => (scene.joins = ["a", "b", "c"].map((id) => ({ ...(scene.joins[0] as Join), id }))));
  assert.deepEqual(of(pool).slice(0, TODOS_SHOWN).map(({ title }) => title), ["Bring back accounts and shop from attic", "garage asks to join", "Plug in cellar"]);
});

test("a failing disk offers to move the VMs", () => {
  const pool = poolOf("three");
  const { id, name } = named(pool.machines, "cellar");
  assert.deepEqual(todos(pool, new Map([[id, { id, name, status: "ok", disk_health: "failing" }]]), NOW)[0]?.act, { kind: "drain", node: "cellar" });
});

test("a node that cannot tell does not guess", () => {
  const sentence = "Whether you can lose a machine is not known: this machine has just started.";
  assert.equal(verdict(poolOf("empty", (scene) => (scene.whatIf = { safe: false, unknown: "started", sentence, fix: "", nodes: [] }))).tone, "quiet");
});

test("a machine that is down with copies is the one to look at", () => {
  const pool = poolOf("three", (scene) => {
    scene.vms = scene.vms.filter((vm) => vm.node !== "cellar");
    scene.whatIf = { safe: false, node: "office", sentence: "You cannot lose office: web would be gone.", fix: "switch on cellar, which has its copy", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ title, button }) => [title, button]), [["Switch cellar on", "See cellar"]]);
  assert.equal(verdict(pool).text, "web would be gone.");
});

test("the moment after a move, before the new copy begins, asks for no command", () => {
  const pool = poolOf("three", (scene) => {
    scene.whatIf = { safe: false, node: "office", sentence: "You cannot lose office: web would be gone.", fix: "ppn protect web", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ title }) => title), ["A first copy is on its way"]);
});
