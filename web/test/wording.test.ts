import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { problem, step } from "../../tests/browser/stand-in/scenes.ts";
import type { DiskSpace, Finding, Problem, Step } from "../src/api/schema.ts";
import { GIB } from "../src/lib/format.ts";
import { problemOfFinding, type Shown } from "../src/lib/problems.ts";
import { TEXTS } from "../src/screens/problems/texts/index.ts";
import { DRASTIC, placeholders, textOf, UNKNOWN, wordingOf } from "../src/screens/problems/wording.ts";
import { poolOf } from "./pools.ts";

const owner = { pool: poolOf("three"), may: { operate: true, own: true } };
const source = (file: string) => readFileSync(`../src/${file}`, "utf8");
const ACTIONS = new Map([...source("lib/base/steps.def").matchAll(/^STEP\((\w+), "([\w-]+)"/gm)].map(([, id, action]) => [id, action]));

function stepOf(id: string | undefined): Step | undefined {
  const action = ACTIONS.get(id);
  return action === undefined ? undefined : step(action, `ppn ${action}`, { node: "attic", vm: "web" });
}

function sample(marked: string): [string, unknown] {
  const key = marked.replace(/^[#@]/, "");
  return [key, marked.startsWith("#") ? 2 : marked.startsWith("@") ? ["a", "b"] : `<${key}>`];
}

/** One problem for each row of problems.def, with all of that row's values. */
const ROWS = [
  ...source("services/problem/core/problems.def").matchAll(
    /^PROBLEM\(\w+, "([\w-]+)", (?!PASSED)(\w+), (\w+), [^,]+, "([^"]*)", (\w+), (\w+),/gm,
  ),
].map(([, code = "", severity = "", type = "", keys = "", next, other]) =>
  problem(code, severity.toLowerCase() as Problem["severity"], {
    subject: { type: type.toLowerCase() as Problem["subject"]["type"], id: "", name: type === "VM" ? "web" : "attic" },
    values: Object.fromEntries(keys.split(" ").filter(Boolean).map(sample)),
    next: stepOf(next),
    other: stepOf(other),
  }),
);

const strings = (text: object): string[] => Object.values(text).filter((part) => typeof part === "string");
const required = (template: string) => placeholders(template.replace(/\[.*?\]/g, ""));
const variants = (code: string) => [TEXTS[code] ?? {}, ...(TEXTS[code]?.cases ?? [])];

function everything(one: Shown): string {
  const { title, says, details } = wordingOf(one, owner);
  return [title, says, ...details.map(({ text }) => text)].join("\n");
}

test("each code of problems.def has a text, and each text has a code", () => {
  assert.equal(ROWS.length, source("services/problem/core/problems.def").match(/^PROBLEM\(\w+, "[\w-]+", (?!PASSED)/gm)?.length);
  assert.deepEqual(Object.keys(TEXTS).sort(), [...new Set(ROWS.map(({ code }) => code))].sort(), "see src/screens/problems/texts");
});

test("a text reads only values that the daemon sends", () => {
  for (const [code, { cases = [] }] of Object.entries(TEXTS)) {
    const sent = ["name", ...ROWS.filter((row) => row.code === code).flatMap((row) => Object.keys(row.values))];
    const read = [...variants(code).flatMap(strings).flatMap(placeholders), ...cases.flatMap(({ when }) => when.has ?? when.is?.[0] ?? [])];
    assert.deepEqual(
      read.filter((key) => !sent.includes(key)),
      [],
      code,
    );
  }

  for (const row of ROWS) {
    const needed = strings(textOf(row) ?? {}).flatMap(required);
    assert.deepEqual(
      needed.filter((key) => key !== "name" && !(key in row.values)),
      [],
      `${row.code} ${row.next?.action}`,
    );
  }
});

test("a case depends only on steps and names that the daemon has", () => {
  const names = [
    "placement/what_if.c",
    "services/failover/route_what_if.c",
    "lib/model/guest_report.c",
    "lib/model/firewall.c",
    "services/problem/find_members.c",
  ]
    .map(source)
    .join();
  const conditions = Object.values(TEXTS).flatMap(({ cases = [] }) => cases.map(({ when }) => when));

  for (const { next, other, is } of conditions) {
    for (const action of [next, other]) assert.ok(action === undefined || [...ACTIONS.values()].includes(action), action);
    if (is?.[0] === "state" || is?.[0] === "cause_code") assert.ok(names.includes(`"${is[1]}"`), String(is));
  }
});

test("a problem still reads well if any of its values is missing", () => {
  for (const [code, { cases = [], ...base }] of Object.entries(TEXTS)) {
    for (const { when, ...text } of [{ ...base, when: undefined }, ...cases]) {
      const unfilled = strings(text).flatMap(required);
      assert.deepEqual(
        unfilled.filter((key) => !(key in UNKNOWN) && key !== when?.has),
        [],
        code,
      );
    }
  }

  for (const row of ROWS) {
    for (const values of [row.values, {}])
      assert.doesNotMatch(everything({ ...row, values }), /[{}[\]]|undefined| [ ,]| \.\s|\(\)/, row.code);
  }
  assert.equal(wordingOf(problem("failover-failed", "error"), owner).title, "A VM cannot fail over");
});

test("a problem says one sentence, without a command or the name of a button", () => {
  for (const code of Object.keys(TEXTS)) {
    for (const text of variants(code)) if ("says" in text) assert.match(String(text.says), /^(?!.*(\. |\bppn |sudo |`|: “)).*\.$/, code);
  }
});

test("no cause, warning or step of the machine is lost", () => {
  for (const row of ROWS) {
    const { button, details } = wordingOf(row, owner);
    const quoted = ["cause", "reason", "detail", "advice", "change", "sentence"].filter((key) => key in row.values);
    for (const key of quoted) assert.ok(everything(row).includes(`<${key}>`), `${row.code} ${key}`);

    const forgers = Object.keys(row.values).filter((key) => key.startsWith("untrusted_"));
    for (const key of forgers) assert.ok(wordingOf(row, owner).says.includes(`<${key}>`), `${row.code} ${key}`);

    const inDetails = details.flatMap(({ steps }) => steps);
    const elsewhere = [row.next, row.other].filter((one) => one && !inDetails.includes(one));
    assert.ok(elsewhere.length <= (button ? 1 : 0), row.code);
  }
});

test("a step that can lose data is never offered without its condition", () => {
  for (const row of ROWS) {
    const { details } = wordingOf(row, owner);
    for (const drastic of [row.next, row.other].filter((one) => DRASTIC.includes(one?.action ?? ""))) {
      const lead = details.find(({ steps }) => drastic && steps.includes(drastic))?.text;
      const isTheCure = drastic?.action === "revoke" && ["clone", "contradiction", "node-left", "node-replaced"].includes(row.code);
      assert.ok(isTheCure || /\b(if|otherwise|after)\b/i.test(lead ?? ""), `${row.code} ${drastic?.action}`);
    }
  }
});

test("a failed machine has one sentence, and its button opens the failover dialog", () => {
  const takeover = ROWS.find(({ code }) => code === "takeover");
  assert.ok(takeover);
  const { title, says, button } = wordingOf({ ...takeover, values: { vms: ["web", "db", "mail"], count: 40 } }, owner);

  assert.deepEqual(
    [title, says, button?.kind, button?.text],
    [
      "attic is offline",
      "Switch it on or, if it is dead, fail over to start web, db and 38 more on another machine.",
      "dialog",
      "Fail over",
    ],
  );
});

test("two VMs with one name are told apart by their IDs", () => {
  const [one = "", other = ""] = owner.pool.vms.map(({ id }) => id);
  const twins = problem("vm-name", "warning", { values: { vm: one, other_vm: other }, next: stepOf("RENAME") });
  assert.ok(everything(twins).includes(`Their IDs are ${one} and ${other}.`));
});

test("a corrupt disk's VM may still be running, and its recent work can then be saved", () => {
  for (const row of ROWS.filter(({ code }) => code === "disk-corrupt")) {
    assert.match(everything(row), /still running, first copy/);
    assert.doesNotMatch(everything(row), /stays off/);
  }
});

test("a value stays text, even if it looks like a placeholder", () => {
  const app = problem("app-problem", "error", { values: { cause: "[{name}] $& failed." } });
  assert.equal(wordingOf(app, owner).says, "The app reports: [{name}] $& failed.");
});

test("an unknown code shows the machine's own text", () => {
  for (const code of ["of-a-newer-version", "constructor"]) {
    const newer = problem(code, "error", {
      title: "It rains",
      text: "the roof leaks",
      fix: "see ppn ps",
      next: step("list-vms", "ppn ps"),
    });
    assert.equal(everything(newer), "It rains\nThe roof leaks.\nSee ppn ps.");
    assert.equal(wordingOf(newer, owner).button?.text, "See VMs");
  }
});

test("a check has the text of its problem", () => {
  const subject = { type: "vm", id: "", name: "web" } as const;
  const check: Finding = { code: "vm", problem_code: "vm-waiting", severity: "hint", subject, text: "VM web is waiting", fix: "wait" };
  const current: Finding = { ...check, problem_severity: "warning", values: { node: "attic" } };

  assert.equal(everything(problemOfFinding(current)), "web is waiting to start\nIt starts automatically as soon as attic can run it.");
});

test("a full disk lists what can be deleted, which is never the disk from before a failover", () => {
  const none = { snapshot_bytes: 0, replica_bytes: 0, reserved_bytes: 0, image_bytes: 0, unused_image_bytes: 0, thin_bytes: 0 };
  const full = (more: Pick<DiskSpace, "trash_bytes">) => {
    const space = { ...none, vm_bytes: 9 * GIB, superseded_bytes: 2 * GIB, ...more };
    return everything(problem("disk-full", "warning", { values: { disk_space: space, disk_space_node: "attic" } }));
  };

  assert.match(full({ trash_bytes: 0 }), /attic uses 9.* for VM disks and 2.* after a failover\. Nothing there is safe to delete/);
  assert.match(full({ trash_bytes: GIB }), /you can delete 1[.0]* GiB of removed VMs in the trash\.$/m);
});
