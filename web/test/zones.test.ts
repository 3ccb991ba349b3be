import assert from "node:assert/strict";
import { test } from "node:test";
import { zoneOptions } from "../src/lib/zones";

test("the pool's zone and the browser's come first, each once, and none comes last", () => {
  const names = (current: string) => zoneOptions(current, "Asia/Calcutta", ["America/New_York", "Asia/Calcutta"]).map(([name]) => name);
  assert.deepEqual(names(""), ["Asia/Calcutta", "America/New_York", "UTC", ""]);
  assert.deepEqual(names("Asia/Kolkata"), ["Asia/Kolkata", "Asia/Calcutta", "America/New_York", "UTC", ""]);
  assert.deepEqual(zoneOptions("", "America/New_York", [])[0], ["America/New_York", "America/New York"]);
});
