import assert from "node:assert/strict";
import { test } from "node:test";
import { withWays } from "../src/lib/advice";

const shown = (text: string) => withWays(text).map((part) => (typeof part === "string" ? part : `[${part.button}](${part.href})`)).join("");

test("a command that is a whole clause becomes a button", () => {
  assert.equal(shown("see ppn ps"), "[See VMs](#/vms)");
  assert.equal(shown("There is no such image. See `ppn image ls`."), "There is no such image. [See images](#/settings/images)");
  assert.equal(shown("VM web is stopped; start it: ppn start web"), "VM web is stopped; start it: [Open web to start it](#/vms/web)");
  assert.equal(shown("see ppn why attic; see ppn tasks. Then wait"), "[Open attic](#/machines/attic); [See activity](#/activity). Then wait");
});

test("other commands, and other texts, stay as they are", () => {
  const texts = ["", "run: sudo ppn setup", "ppn move web --to attic", "ppn start VM", "wait until ppn nodes shows it", "ppn trash empty", "ppn constructor", "see ppn ps there", "ppn show web.attic"];
  assert.deepEqual(texts.map(shown), texts);
});
