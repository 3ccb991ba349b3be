import assert from "node:assert/strict";
import { test } from "node:test";
import { zoneOptions, zoneWithTime } from "../src/lib/zones.ts";

test("the pool's zone and the browser's come first, each once, and the empty choice comes last", () => {
  const names = (current: string) => zoneOptions(current, "Asia/Calcutta", ["America/New_York", "Asia/Calcutta"]).map(([name]) => name);
  assert.deepEqual(names(""), ["Asia/Calcutta", "America/New_York", "UTC", ""]);
  assert.deepEqual(names("Asia/Kolkata"), ["Asia/Kolkata", "Asia/Calcutta", "America/New_York", "UTC", ""]);
  assert.deepEqual(zoneOptions("", "America/New_York", [])[0], ["America/New_York", "America/New York"]);
});

test("a zone is shown with its local time", () => {
  assert.equal(zoneWithTime("Etc/GMT+3", new Date(0)), "Etc/GMT+3, where it is 21:00");
  assert.equal(zoneWithTime("Mars/Olympus", new Date(0)), "Mars/Olympus");
});
