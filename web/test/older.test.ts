// These messages come from 0.4.0-dev, and must not be changed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { step } from "../browser/scenes.ts";
import type { Status, Step } from "../src/api/schema.ts";
import { problemsOf, stepsOf } from "../src/lib/older.ts";
import { named, poolOf } from "./pools.ts";

const mixed = poolOf("three", ({ machines }) => (named(machines, "attic").features = ["move"]));
const short = (one: Step | undefined) => one && [one.action, ...Object.values(one.arguments)].join(" ").trim();
const problem = (code: string, text: string, fix: string) => problemsOf({ alarms: [{ code, text, fix }] } as Status)[0];

test("a text is read only in a pool with an older node, and only if it has no step", () => {
  const text = "see ppn why attic; try again when ppn nodes shows it";
  assert.deepEqual(stepsOf(undefined, text, poolOf("three")), []);
  assert.deepEqual(
    stepsOf({}, text, mixed).map(({ command }) => command),
    ["ppn why attic", "ppn nodes"],
  );
  assert.deepEqual(stepsOf({ next: step("status", "") }, text, mixed).map(short), ["status"]);
});

test("an ordinary word is not mistaken for a name", () => {
  assert.deepEqual(stepsOf({}, "then ppn start here, or ppn constructor", mixed), []);
  assert.deepEqual(stepsOf({}, "if they are off, use ppn thaw", mixed, "web").map(short), ["thaw web"]);
});

test("the alarms of an older node have their steps", () => {
  const steps = (code: string, fix: string) => [problem(code, "", fix)?.next, problem(code, "", fix)?.other].map(short);
  assert.deepEqual(steps("takeover", "if that machine is dead: ppn takeover barn"), ["takeover barn", undefined]);
  assert.deepEqual(steps("away", "on another machine: ppn unlock a-1. If it was stolen: ppn revoke a-1"), ["unlock a-1", "revoke a-1"]);
  assert.deepEqual(steps("backup-failed", 'see ppn backups. It is tried again by itself; "ppn backup VM" tries at once'), [
    "list-backups",
    undefined,
  ]);
  assert.deepEqual(steps("unsealed", "press p, then s"), ["show-sealing", undefined]);
});

test("the alarm of a locked disk gives its machine, its words and its cause", () => {
  const fix = 'you know why it is locked: ppn unlock attic --words "THE WORDS ON ITS SCREEN". If it was stolen: ppn revoke attic';
  const locked = (cause: string) =>
    problem("disk-locked", `the disk of node attic is locked${cause}, and it asks for its key with the words: a b`, fix);
  assert.deepEqual([short(locked("")?.next), locked("")?.values], ["unlock-disk attic", { cause: undefined, words: "a b" }]);
  assert.equal(locked(" (its firmware has changed)")?.values.cause, "its firmware has changed");
});

test("alarms are left alone if there are problems", () => {
  assert.deepEqual(problemsOf({ problems: [], alarms: [{ code: "away", text: "", fix: "" }] } as unknown as Status), []);
});
