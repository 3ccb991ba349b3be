import assert from "node:assert/strict";
import { test } from "node:test";
import { NOW } from "../browser/scenes";
import type { Effect, Join } from "../src/api/types";
import { remedy } from "../src/screens/home/remedy";
import { todos, TODOS_SHOWN, urgentCount, verdict } from "../src/screens/home/todos";
import { updatesText } from "../src/screens/machines/updates";
import type { Pool } from "../src/store/pool";
import { named, poolOf } from "./pools";

const of = (pool: Pool) => todos(pool, new Map(), NOW);
const buttons = (pool: Pool) => of(pool).map(({ button }) => button);

test("a safe pool has its sentence and nothing to do", () => {
  assert.deepEqual(verdict(poolOf("three")), { tone: "good", title: "You can lose any one machine.", text: "" });
  assert.deepEqual(of(poolOf("three")), []);
});

test("security updates are something to do, and old lists do not pass for being up to date", () => {
  const pool = poolOf("three");
  const updates = (pending: number, security: number, days = 1) => ({ pending, security, lists_unix_ms: NOW - days * 86_400_000 });
  const titles = (security: number) => {
    const { id, name } = named(pool.machines, "attic");
    return todos(pool, new Map([[id, { id, name, status: "ok", updates: updates(5, security) }]]), NOW).map(({ title }) => title);
  };
  assert.deepEqual([titles(0), titles(2)], [[], ["Install the security updates of attic"]]);
  const texts = [undefined, updates(0, 0), updates(1, 0), updates(5, 2), updates(0, 0, 40)].map((one) => updatesText(one, NOW));
  assert.deepEqual(texts, [undefined, undefined, "1 update", "5 updates, 2 for security", "Updates not checked for 40 days"]);
});

test("a release of PPN OS whose packages are over a month old is something to do", () => {
  const pool = poolOf("three");
  const titles = (days: number) => {
    const machines = pool.machines.map((machine) => (machine.name === "attic" ? { ...machine, os: { release: "ab", packages_unix_ms: NOW - days * 86_400_000 } } : machine));
    return todos({ ...pool, machines }, new Map(), NOW).map(({ title }) => title);
  };
  assert.deepEqual([titles(30), titles(31)], [[], ["Upgrade attic"]]);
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
    scene.whatIf = { safe: false, sentence: "If office fails, the only copy of db would be gone. Also at risk: web.", fix: "ppn takeover barn", nodes: [] };
    scene.status.alarms = [{ code: "takeover", text: "node barn is gone", fix: "if that machine is dead: ppn takeover barn" }];
  });
  assert.deepEqual(of(pool).map(({ act }) => act), [{ kind: "takeover", node: "barn" }]);
  assert.deepEqual(verdict(pool), { tone: "warn", title: "If office fails, the only copy of db would be gone.", text: "Also at risk: web." });
});

test("a VM without a copy gets one button, and is not told twice", () => {
  const pool = poolOf("three", (scene) => {
    Object.assign(named(scene.vms, "web"), { copy: "off", copy_state: "none" });
    scene.whatIf = { safe: false, node: "office", sentence: "If office fails, web would be gone.", fix: "ppn protect web", nodes: [] };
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
    scene.whatIf = { safe: false, node: "office", sentence: "If office fails, web would be gone.", fix: "switch on cellar, which has its copy", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ title, button }) => [title, button]), [["Switch cellar on", "See cellar"]]);
  assert.equal(verdict(pool).title, "If office fails, web would be gone.");
});

test("the moment after a move, before the new copy begins, asks for no command", () => {
  const pool = poolOf("three", (scene) => {
    scene.whatIf = { safe: false, node: "office", sentence: "If office fails, web would be gone.", fix: "ppn protect web", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ title }) => title), ["A first copy is on its way"]);
});

test("no copy is on its way while the only other machines are dead", () => {
  const pool = poolOf("three", (scene) => {
    scene.vms = scene.vms.filter((vm) => vm.node === "office");
    for (const machine of scene.machines.filter(({ name }) => name !== "office")) machine.state = "dead";
    scene.whatIf = { safe: false, node: "office", sentence: "If office fails, web would be gone.", fix: "wait for its first copy: ppn protect web", nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ title }) => title).filter((title) => !title.endsWith(" is down")), []);
});

test("a pool without usable KVM is not called ready", () => {
  const pool = poolOf("empty", ({ machines }) => machines.forEach((machine) => (machine.kvm = "runs")));
  assert.deepEqual([verdict(pool).tone, of(pool)[0]?.key], ["warn", "kvm"]);
  assert.equal(verdict(poolOf("empty")).title, "Your pool is ready.");
});

test("after a takeover the dead machine leads the list", () => {
  const pool = poolOf("three", (scene) => {
    scene.vms = scene.vms.filter((vm) => vm.node !== "cellar");
    named(scene.machines, "cellar").state = "dead";
  });
  assert.deepEqual(of(pool).map(({ title }) => title), ["cellar is down"]);
});

test("advice becomes a button, and its command is shown only where a terminal is needed", () => {
  const pool = poolOf("three");
  const { id } = named(pool.vms, "web");
  const cases: [Partial<Effect>, string, string][] = [
    [{ kind: "tunnels", fix: "add each again, then remove the old one: see ppn devices" }, "Add each again, then remove the old one.", "See devices"],
    [{ kind: "tunnels", fix: "switch the VPN on: ppn vpn on" }, "Switch the VPN on.", "Set up the VPN"],
    [{ kind: "vpn", fix: "in your router, forward UDP port 51819" }, "In your router, forward UDP port 51819.", "Set up the VPN"],
    [{ id, fix: "add a second machine of your own: sudo ppn enroll USER@HOST" }, "Add a second machine of your own.", "Add a machine"],
    [{ id, fix: "ppn protect web" }, "", "Keep a copy"],
    [{ id, fix: "see why its copy is behind: ppn show web" }, "See why its copy is behind.", "Open web"],
    [{ id, fix: "its machine is down; switch that on, or: ppn takeover attic" }, "Its machine is down; switch that on.", "Take over"],
    [{ kind: "admin-key", fix: "make a second root key: ppn key new FILE, then ppn admin add NAME KEY" }, "Make a second root key.", "Show the fix"],
  ];
  for (const [effect, text, button] of cases) {
    const step = remedy(pool, { blocks: true, text: "", fix: "", ...effect });
    assert.deepEqual([step?.text, step?.button], [text, button]);
  }
});

test("a first copy that is held up is not said to be on its way", () => {
  const pool = poolOf("three", (scene) => {
    const effect = { blocks: true, id: named(scene.vms, "web").id, text: "web would be gone", fix: "its first copy is held up: the VM's node needs 900 MiB more" };
    scene.whatIf = { safe: false, node: "office", sentence: "If office fails, web would be gone.", fix: effect.fix, effect, nodes: [] };
  });
  assert.deepEqual(of(pool).map(({ tone, text }) => [tone, text]), [["warn", "Its first copy is held up: the VM's node needs 900 MiB more."]]);
});
