import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { NOW, problem, type SceneName } from "../../tests/browser/stand-in/scenes.ts";
import type { Problem } from "../src/api/schema.ts";
import { helpFiles } from "../scripts/help.ts";
import { byUrgency, firstRows, helpOf, subjectLink, urgentCount } from "../src/screens/problems/rows.ts";
import { updatesText } from "../src/screens/machines/updates.ts";
import { applyEvents } from "../src/store/pool.ts";
import { named, poolOf } from "./pools.ts";

const poolWith = (name: SceneName, ...problems: Problem[]) => applyEvents(poolOf(name), [{ type: "problems", time_unix_ms: 0, problems }]);

test("a mass change comes before the full disk that it causes", () => {
  const problems = [problem("guest-disk-full", "error"), { ...problem("app-problem", "error"), values: { codes: ["mass-change"] } }];
  assert.equal(firstRows(byUrgency(problems))[0]?.problem.code, "app-problem");
});

test("an event replaces the list", () => {
  assert.deepEqual([urgentCount(poolOf("broken")), urgentCount(poolWith("broken"))], [2, 0]);
});

test("many problems with one code do not push others off the first rows", () => {
  const rows = firstRows(["a", "a", "b", "a", "c", "d"].map((code) => problem(code, "error")));
  assert.deepEqual(
    rows.map((row) => [row.problem.code, row.alike]),
    [
      ["a", 2],
      ["b", 0],
      ["c", 0],
    ],
  );
});

test("a problem leads to its machine or VM, if that is still there", () => {
  const pool = poolOf("three");
  const subjects: Problem["subject"][] = [
    { type: "vm", id: named(pool.vms, "web").id, name: "" },
    { type: "node", id: "", name: "attic" },
    { type: "node", id: "", name: "barn" },
    { type: "pool", id: "", name: "" },
  ];
  assert.deepEqual(
    subjects.map((subject) => subjectLink(problem("a", "error", { subject }), pool)?.text),
    ["Open web", "See attic", undefined, undefined],
  );
});

test("each code of problems.def has the section to which Home links", () => {
  const rows = readFileSync("../src/services/problem/core/problems.def", "utf8").matchAll(/^PROBLEM\(\w+, "([\w-]+)", (?!PASSED)/gm);
  const links = [...rows].map(([, code = ""]) => helpOf(problem(code, "error")).slice("/help/".length).split("#"));
  const files = helpFiles("../docs", "");
  assert.ok(links.length > 100, "the rows were not found");
  assert.deepEqual(
    links.filter(([file = "", anchor = ""]) => !String(files.get(file)).includes(` id="${anchor}"`)),
    [],
  );
});

test("a machine with old package lists is not shown as up to date", () => {
  const updates = (pending: number, security: number, days = 1) => ({ pending, security, lists_unix_ms: NOW - days * 86_400_000 });
  const texts = [undefined, updates(0, 0), updates(1, 0), updates(5, 2), updates(0, 0, 40)].map((one) => updatesText(one, NOW));
  assert.deepEqual(texts, [undefined, undefined, "1 update", "5 updates, 2 for security", "Updates not checked for 40 days"]);
});
