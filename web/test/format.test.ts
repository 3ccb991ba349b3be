import assert from "node:assert/strict";
import { test } from "node:test";
import { path } from "../src/api/client.ts";
import { ago, bytes, causeAndStep, duration, GIB, list, nextStep } from "../src/lib/format.ts";
import { href, parseRoute } from "../src/lib/route.ts";
import { search, vmText } from "../src/lib/search.ts";
import { troubleFirst, vmState } from "../src/lib/states.ts";
import { actor, failureText } from "../src/screens/activity/words.ts";
import { poolOf } from "./pools.ts";

test("sizes, times and lists", () => {
  assert.deepEqual([0, 1023, 1024, GIB - 1, 1.5 * GIB, 20.4 * GIB].map(bytes), ["0 B", "1023 B", "1 KiB", "1 GiB", "1.5 GiB", "20 GiB"]);
  assert.deepEqual([-5, 59_400, 59_600, 5_400_000, 172_800_000].map(duration), ["0 s", "59 s", "1 min", "2 h", "2 days"]);
  assert.deepEqual(
    [0, undefined, 1_000_500, 700_000].map((time) => ago(time, 1_000_000)),
    ["never", "never", "just now", "5 min ago"],
  );
  assert.deepEqual(
    [[], ["a"], ["a", "b", "c"], ["a", "b", "c", "d"]].map((names) => list(names)),
    ["", "a", "a, b and c", "a, b and 2 more"],
  );
});

test("an error is split into cause and next step, but not inside an address", () => {
  assert.deepEqual(causeAndStep("10.0.0.1 is full; free space; then repeat"), ["10.0.0.1 is full.", "free space; then repeat"]);
  assert.deepEqual(causeAndStep("It is off. Start it."), ["It is off.", "Start it."]);
  assert.deepEqual(causeAndStep("no such VM"), ["no such VM", ""]);
});

test("a name stays one part of a route and of a path", () => {
  assert.deepEqual(parseRoute(href("vms", "a/b?c#d%")), ["vms", "a/b?c#d%"]);
  assert.deepEqual([parseRoute("#code=00"), parseRoute("#/%")], [[], ["#/%"]]);
  assert.equal(path`/v1/vms/${"../x?y"}/stop`, "/v1/vms/..%2Fx%3Fy/stop");
});

test("a search needs every word, and a shortened list starts with the items that need attention", () => {
  const { vms } = poolOf("broken");
  assert.deepEqual(
    search(vms, " CELLAR  stopped", vmText).map(({ name }) => name),
    ["sandbox"],
  );
  assert.deepEqual(
    troubleFirst(vms, vmState, 3).map(({ name }) => name),
    ["accounts", "shop", "files"],
  );
});

test("history names a person, a device or PPN", () => {
  assert.deepEqual(
    [actor("anna", "web", "ant"), actor("", "cli", "ant"), actor("phone", "device", "ant"), actor("", "pool", "ant")],
    ["anna on ant, in the web UI", "somebody on ant", "phone, a device connected through ant", "PPN (automatic) on ant"],
  );
});

test("an error gets general advice only if it has none of its own", () => {
  const next = { action: "list-tasks", arguments: {}, command: "ppn tasks" };
  const errors = [{ message: "it is busy" }, { message: "it is busy; wait" }, { message: "it is busy", next }];
  assert.deepEqual(
    errors.map((error) => nextStep({ code: "busy", ...error })),
    ["Try again in a moment.", "wait", ""],
  );
});

test("a history error without a message is described by its code", () => {
  const entry = { id: "a", time_unix_ms: 0, who: "", via: "web", node: "ant", action: "change", subject: "web", result: "failed" } as const;
  const errors = [undefined, { code: "invalid" }, { code: "read_only" }, { code: "invalid", message: "too large" }];
  assert.deepEqual(
    errors.map((error) => failureText({ ...entry, error })),
    [undefined, "The request was invalid", "Error: read only", "too large"],
  );
});
