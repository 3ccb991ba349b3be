import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRoute } from "../src/lib/route.ts";
import { tabOf, vmTabs } from "../src/screens/vm/sections.ts";

const [plain, app, share] = [{}, { app: "compose" }, { app: "files", app_url: "\\\\files" }];

test("the links of earlier releases open the tab that has what they showed", () => {
  const opened = (hasConsole: boolean) => [undefined, "details", "console", "screen", "other"].map((word) => tabOf(app, word, hasConsole));
  assert.deepEqual(opened(true), ["overview", "details", "console", "console", "overview"]);
  assert.deepEqual(opened(false), ["overview", "details", "overview", "overview", "overview"]);
});

test("a link to a VM's addresses opens the tab that has them", () => {
  assert.deepEqual([tabOf(plain, "address", true), tabOf(app, "address", true)], ["overview", "details"]);
});

test("each tab's link opens that tab", () => {
  for (const vm of [plain, app, share, { windows: true }])
    for (const { text, href } of vmTabs(vm, "a/b", "overview", true).filter((tab) => tab.text !== "Files")) {
      const [, key, section] = parseRoute(href);
      assert.equal(key, "a/b");
      assert.equal(vmTabs(vm, key, tabOf(vm, section, true), true).find((tab) => tab.current)?.text, text);
    }
});
