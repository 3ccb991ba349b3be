import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { HistoryEntry } from "../src/api/schema.ts";
import { ACTIONS, APP_ACTIONS } from "../src/screens/activity/actions.ts";
import { entrySentence, failureText, noteOf, resultOf, withoutApproved } from "../src/screens/activity/words.ts";
import { poolOf } from "./pools.ts";

const pool = poolOf("three");
const DONE = { id: "a", time_unix_ms: 0, who: "phone", via: "device", node: "ant", action: "", subject: "", result: "done" } as const;
const entry = (fields: Partial<HistoryEntry>): HistoryEntry => ({ ...DONE, ...fields });
const text = (fields: Partial<HistoryEntry>) => entrySentence(entry(fields), pool);

/** Returns the joined contents of the files below a folder of the repository. */
function sources(folder: string, name: RegExp): string {
  const files = readdirSync(`../${folder}`, { recursive: true, encoding: "utf8" }).filter((file) => name.test(file));
  return files.map((file) => readFileSync(`../${folder}/${file}`, "utf8")).join("\n");
}

const captures = (source: string, pattern: RegExp): string[] => [...source.matchAll(pattern)].map((match) => match[1] ?? "");
const quoted = (source: string): string[] => captures(source, /"([^"]*)"/g);

/** `known` is a code that the search must find, so that the test cannot pass by finding nothing. */
function assertTexts(codes: string[], table: Record<string, string>, ...known: string[]): void {
  for (const code of known) assert.ok(codes.includes(code), `${code} was not found in the sources`);
  assert.deepEqual(
    codes.filter((code) => !(code in table)),
    [],
  );
}

test("each route that the history records has a text", () => {
  const codes = captures(sources("src", /routes\.def$/), /^ROUTE\(([^)]*)\)/gm).flatMap((row) => {
    const named = /\.history = "(.*?)"/.exec(row)?.[1];
    const reads = /\bGET,/.test(row) && !row.includes("CONSOLE");
    if (named !== undefined) return named;
    return reads || row.includes("no_history") ? [] : (quoted(row)[0]?.split("/").at(-1) ?? "");
  });
  assertTexts(codes, ACTIONS, "add person", "admit", "screen");
});

test("each kind of task, automatic action and log entry has a text", () => {
  const source = sources("src", /\.[ch]$/);
  const valueOf = (name: string) => quoted(name)[0] ?? captures(source, new RegExp(`#define ${name} +"(.*)"`, "g"))[0] ?? name;
  const kinds = captures(source, /struct node_task_kind \w+ = \{\s*\.name = ([^,]+),/g).map(valueOf);
  const automatic = captures(source, /_entry(?: \w+ = |\))\{\s*\.action = "(.*?)"/g);
  const recorded = captures(source, /^ +node_tasks_record\([^,]+,([^,]+),/gm).flatMap(quoted);
  // The history renames the log entries "device" and "rights".
  const signed = captures(source, /admission_kind_name\(enum[^;{]*\{[^{]*\{([^}]*)\}/g)
    .flatMap(quoted)
    .filter((kind) => kind !== "device" && kind !== "rights");

  assertTexts([...kinds, ...captures(source, /\bKIND\("(.*?)"/g)], ACTIONS, "proof", "salvage", "snapshot-rm");
  assertTexts([...automatic, ...recorded, ...signed], ACTIONS, "sync", "delete backup", "accept damage", "admin-add");
});

test("each action of a shipped app has a text", () => {
  const tables = captures(sources("recipes", /\.py$/), /^ACTIONS\b[^=]*= \{([^}]*)\}/gm);
  assertTexts(captures(tables.join(), /"([a-z-]+)":/g), APP_ACTIONS, "folder-rollback", "import-notes");
});

test("a sentence follows the result", () => {
  const rollback = { action: "app folder-rollback", subject: "files", item: "Projects" };
  assert.deepEqual(
    (["done", "running", "failed", "cancelled"] as const).map((result) => text({ ...rollback, result })),
    ["Rolled back Projects", "Rolling back Projects", "Could not roll back Projects", "Asked to roll back Projects"],
  );
  assert.equal(text({ ...rollback, within_item: true }), "Restored a file or subfolder in Projects");
  assert.equal(text({ ...rollback, item: undefined }), "Rolled back a folder");
  assert.equal(text({ ...rollback, item: "{subject:x} $&" }), "Rolled back {subject:x} $&");
  assert.equal(noteOf(entry({ ...rollback, note: "Projects" }), "Rolled back Projects"), undefined);
  assert.equal(noteOf(entry({ ...rollback, note: "Projects" }), "Undid a rollback"), "Projects");
});

test("a name replaces an ID", () => {
  const { id, name } = pool.machines[0] ?? assert.fail();
  assert.equal(text({ action: "admit", subject: id.slice(0, 63) }), `Admitted ${name}`);
  assert.equal(text({ action: "admit", subject: "09".repeat(31) }), "Admitted a machine");
});

test("an unknown action shows the machine's own text", () => {
  assert.equal(text({ action: "defragment disk", subject: "web" }), "Defragment disk web");
  assert.equal(text({ action: "app reindex", subject: "wiki" }), "Reindex in wiki");
  assert.equal(text({ action: "constructor" }), "Constructor");
});

test("only a refusal that was approved afterwards is omitted", () => {
  const refused = entry({ action: "remove", subject: "web", result: "failed", error: { code: "signature" } });
  const done = entry({ action: "remove", subject: "web", approved: true });

  assert.deepEqual(withoutApproved([done, { ...refused, approved: true }, refused]), [done, refused]);
  assert.deepEqual([text(refused), resultOf(refused).word, failureText(refused)], ["Asked to remove web", "Not approved", undefined]);
});
