import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { step } from "../../tests/browser/stand-in/scenes.ts";
import type { Problem } from "../src/api/schema.ts";
import { sentenceStart } from "../src/lib/format.ts";
import { STEPS, controlFor } from "../src/lib/steps.ts";
import { named, poolOf } from "./pools.ts";

const rows = readFileSync("../src/lib/base/steps.def", "utf8").matchAll(/^STEP\(\w+, "([\w-]+)", "([\w ]*)"/gm);
const DEFINED = new Map([...rows].map(([, action = "", names = ""]) => [action, names.split(" ")]));

const pool = poolOf("three", ({ machines }) => (named(machines, "attic").os = { release: "ab", packages_unix_ms: 0 }));
const owner = { pool, may: { operate: true, own: true } };

test("the table has a row for each action of steps.def, and no other", () => {
  assert.ok(DEFINED.size > 90, "the rows were not found");
  assert.deepEqual(
    [...DEFINED.keys()].filter((action) => !(action in STEPS)),
    [],
    "add these to src/lib/steps.ts",
  );
  assert.deepEqual(
    Object.keys(STEPS).filter((action) => !DEFINED.has(action)),
    [],
  );
});

test("a row uses only arguments that its action has", () => {
  for (const [action, row] of Object.entries(STEPS)) {
    const used = [...JSON.stringify(row).matchAll(/\{(\w+)\}|"of":"(\w+)"/g)].map(([, inText, of]) => inText ?? of ?? "");
    assert.deepEqual(
      used.filter((name) => !DEFINED.get(action)?.includes(name)),
      [],
      action,
    );
  }
});

test("a step is a link or a dialog, and without its argument it leads to the list", () => {
  assert.deepEqual(controlFor(step("start", "", { vm: "a/b" }), owner), { kind: "link", text: "Start a/b", href: "#/vms/a%2Fb" });
  assert.deepEqual(controlFor(step("start", ""), owner), { kind: "link", text: "Start a VM", href: "#/vms" });
  assert.deepEqual(controlFor(step("takeover", ""), owner), { kind: "link", text: "Fail over", href: "#/machines" });
  assert.deepEqual(controlFor(step("takeover", "", { node: "barn" }), owner), {
    kind: "dialog",
    text: "Fail over",
    opening: { dialog: "takeover", subject: "barn", problem: undefined },
  });
});

test("a step without a button, even an unknown one, is described for its machine", () => {
  for (const action of ["restart-daemon", "of-a-newer-version", "constructor"]) {
    const at = (node?: string, without_shell?: string) =>
      controlFor({ ...step(action, "sudo it", node === undefined ? {} : { node }), without_shell }, owner);
    const command = (node?: string) => ({ kind: "command", text: "sudo it", node });
    assert.deepEqual(
      [at("attic", "key o"), at("cellar", "key o"), at(undefined, "key o"), at("attic")],
      [{ kind: "words", text: "On attic: key o." }, command("cellar"), command(), command("attic")],
    );
  }
});

test("no dialog is offered that would be refused", () => {
  const unlock = (node: string) => step("unlock", "ppn unlock", { node });
  assert.equal(controlFor(unlock("attic"), owner).kind, "dialog");
  assert.equal(controlFor(unlock("office"), owner).kind, "command");
  assert.notEqual(controlFor(unlock("attic"), { pool, may: { operate: true, own: false } }).kind, "dialog");
  const disk = step("unlock-disk", "", { node: "attic" });
  assert.deepEqual(
    [controlFor(disk, owner).kind, controlFor(disk, owner, { values: { words: "a b" } } as Problem).kind],
    ["link", "dialog"],
  );
});

test("advice that begins with a command can be typed as it is shown", () => {
  assert.deepEqual(["sudo rm /etc/a", "ppn publish web", "plug it in"].map(sentenceStart), [
    "sudo rm /etc/a",
    "ppn publish web",
    "Plug it in",
  ]);
});

test("a screen that shows a sentence of the daemon also takes its advice", () => {
  const fields = new Set(readFileSync("../docs/reference/openapi.yaml", "utf8").match(/\b\w+(?=_advice:)/g));
  assert.ok(fields.size > 8, "the fields were not found");
  const screens = readdirSync("src/screens", { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".tsx"));
  const uses = screens.flatMap((file) => readFileSync(`src/screens/${file}`, "utf8").match(/<Prose .*? \/>/g) ?? []);
  // The `why` of a move's plan has no advice, unlike that of a drain.
  const shows = (use: string) => !use.includes("plan.why") && [...fields].some((field) => new RegExp(`\\.${field}\\b`).test(use));
  assert.deepEqual(
    uses.filter((use) => shows(use) && !use.includes(" advice=")),
    [],
  );
});
