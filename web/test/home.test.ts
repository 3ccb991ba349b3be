import assert from "node:assert/strict";
import { test } from "node:test";
import { MINUTE, NOW, problem, type Scene, SCENES, step } from "../../tests/browser/stand-in/scenes.ts";
import type { Machine, Problem, Task, Vm, WhatIf } from "../src/api/schema.ts";
import { troubleFirst } from "../src/lib/states.ts";
import { hostsOf, hostUrgency, vmUrgency } from "../src/screens/home/placement.ts";
import { allRisks } from "../src/screens/home/risks.ts";
import { isNewPool, offersEncryption, repeatsStep, stepsDone } from "../src/screens/home/setup.ts";
import { poolStatus, summary } from "../src/screens/home/status.ts";
import { applyEvents, type Pool } from "../src/store/pool.ts";
import { named, poolOf } from "./pools.ts";

type Change = (scene: Scene) => void;
type Loss = WhatIf["nodes"][number];

const SELFTEST_ID = "01900000-0000-705e-9f7e-57ed00000001";

const vmHas =
  (name: string, more: Partial<Vm>): Change =>
  (scene) =>
    Object.assign(named(scene.vms, name), more);
const machineHas =
  (name: string, more: Partial<Machine>): Change =>
  (scene) =>
    Object.assign(named(scene.machines, name), more);
const reports =
  (...problems: Problem[]): Change =>
  (scene) =>
    (scene.status.problems = problems);
const predicts =
  (...nodes: Loss[]): Change =>
  (scene) =>
    (scene.whatIf = { ...scene.whatIf, safe: nodes.every(({ safe }) => safe), nodes });

/** Three machines on which every VM runs, after the changes. */
const office = (...changes: Change[]): Pool =>
  poolOf("three", (scene) => [vmHas("sandbox", { state: "running" }), ...changes].forEach((change) => change(scene)));

function said(pool: Pool, live = true): string {
  const { tone, title } = poolStatus(pool, live);
  return `${tone}: ${title}`;
}

test("the status is green only while everything runs and nothing is at risk", () => {
  const massChange = problem("app-problem", "error", { values: { codes: ["mass-change"] } });
  const cases: [Change, string][] = [
    [reports(problem("a", "info")), "good: Everything is running"],
    [vmHas("web", { id: SELFTEST_ID, state: "failed" }), "good: Everything is running"],
    [reports(problem("a", "warning")), "warn: Everything is running"],
    [predicts({ node: "attic", safe: false }), "warn: Everything is running"],
    [reports(problem("usb-missing", "warning")), "warn: 1 problem needs your attention"],
    [reports(problem("a", "error"), problem("b", "error")), "bad: 2 problems need your attention"],
    [({ status }) => (status.implied_problems = [problem("a", "error")]), "bad: 1 problem needs your attention"],
    [reports(problem("a", "error"), massChange), "bad: Check your files for ransomware"],
    [machineHas("attic", { state: "dead" }), "bad: 1 machine is off"],
    [machineHas("attic", { state: "suspect" }), "warn: 1 machine is not responding"],
    [vmHas("web", { state: "failed" }), "bad: 1 VM is not running"],
    [vmHas("web", { state: "waiting", locked: true }), "bad: 1 VM is not running"],
    [vmHas("wiki", { health: "failed" }), "bad: 1 VM needs your attention"],
    [vmHas("files", { lan_state: "disconnected" }), "bad: 1 VM needs your attention"],
    [vmHas("wiki", { health: "starting" }), "busy: 1 VM is starting"],
    [vmHas("wiki", { health: "failed", task: "update" }), "busy: 1 VM is being updated"],
    [vmHas("web", { state: "stopped" }), "quiet: 1 VM is stopped"],
    [vmHas("files", { state: "stopped", health: "none" }), "warn: 1 VM is stopped"],
    [vmHas("web", { state: "unknown" }), "quiet: The status is not fully known"],
    [({ whatIf }) => (whatIf.unknown = "it has just started"), "quiet: The status is not fully known"],
    [({ status }) => Object.assign(status, { phase: "?", phase_code: "revoked" }), "bad: This machine was removed from the pool"],
  ];
  assert.deepEqual(
    cases.map(([change]) => said(office(change))),
    cases.map(([, expected]) => expected),
  );
  assert.equal(said(office(), false), "quiet: The status is not known");
});

test("an error of a newer version turns every pool red", () => {
  for (const name of SCENES) assert.match(said(poolOf(name, reports(problem("new", "error")))), /^bad/, name);
});

test("an empty pool is ready, but does not call itself safe", () => {
  assert.equal(said(poolOf("empty")), "busy: Your pool is ready to set up");
  assert.equal(said(poolOf("empty", reports(problem("pool-without-kvm", "warning")))), "warn: Your pool is ready to set up");
  assert.deepEqual(summary(poolOf("empty"), NOW), ["1 machine up", "No VMs yet"]);
});

test("a restore is the status until it has finished, and a schedule ticks the backups", () => {
  const task = { id: "1", kind: "restore-all", finished: false, created_unix_ms: NOW } as Task;
  const during = applyEvents(poolOf("empty"), [{ type: "task-updated", task }]);
  assert.equal(said(during), "busy: Restoring from a backup");
  assert.equal(
    said(applyEvents(during, [{ type: "task-updated", task: { ...task, finished: true } }])),
    "busy: Your pool is ready to set up",
  );

  const done = stepsDone(office(), { selftest: { passed: false }, scheduled: true, alertChannels: 0 });
  assert.deepEqual(done, { machine: true, selftest: false, vm: true, backups: true, alerts: false });
  const hints = [problem("no-backups", "info"), problem("no-alerts", "info"), problem("no-alerts", "warning")];
  assert.deepEqual(
    hints.map((hint) => repeatsStep(hint, done)),
    [false, true, false],
  );
});

test("encryption is offered while it is off and two own machines could unlock each other", () => {
  const offered = (on: boolean, ...ways: ("paper" | "swap" | "rented")[]) =>
    offersEncryption({ on, nodes: ways.map((opens) => ({ opens })) });
  assert.deepEqual(
    [offered(false, "paper", "swap"), offered(false, "paper"), offered(false, "paper", "rented"), offered(true, "paper", "paper")],
    [true, false, false, false],
  );
});

test("a pool is new until its oldest VM is two weeks old", () => {
  const created = NOW - 40_000 * MINUTE;
  assert.deepEqual([isNewPool(poolOf("empty"), NOW), isNewPool(office(), created + MINUTE), isNewPool(office(), NOW)], [true, true, false]);
});

test("what the what-if result knows is a risk, unless a problem reports it", () => {
  const risks = (...changes: Change[]) =>
    allRisks(office(...changes)).map(({ code, subject, values }) => [code, subject.name, values.cause_code].join(" ").trim());
  const bare: Loss = { node: "attic", safe: false, code: "lost", next: step("protect", "") };
  const losses = predicts(bare, { node: "office", safe: false, code: "vpn" }, { node: "cellar", safe: false, code: "vpn" });

  assert.deepEqual(risks(losses), ["what-if attic lost", "what-if office vpn"]);
  assert.deepEqual(risks(losses, reports(problem("no-copy", "warning"), problem("hint", "info"))), [
    "no-copy bakery",
    "what-if office vpn",
    "hint bakery",
  ]);
  assert.deepEqual(risks(losses, machineHas("cellar", { state: "dead" })), []);
  assert.deepEqual(risks(predicts({ node: "attic", safe: true, needs_paper: true, usb_vm: "web", outbound_vm: "web" })), [
    "what-if attic keys",
    "what-if attic usb",
    "what-if attic outbound",
  ]);
});

test("the map has each VM and replica on its machine, and keeps trouble in sight", () => {
  const names = (vms: readonly Vm[]) => vms.map(({ name }) => name).join();
  assert.deepEqual(
    hostsOf(office(vmHas("web", { copy_state: "first" }))).map(({ machine, vms, replicas }) => [machine.name, names(vms), names(replicas)]),
    [
      ["attic", "accounts,shop", "wiki"],
      ["cellar", "files,sandbox", "accounts,shop"],
      ["office", "wiki,web", "files,sandbox"],
    ],
  );

  const [host] = troubleFirst(hostsOf(poolOf("hundred", vmHas("vm-98", { copy_state: "none" }))), hostUrgency, 1);
  assert.equal(names(troubleFirst(host?.vms ?? [], vmUrgency, 1)), "vm-98");
});
