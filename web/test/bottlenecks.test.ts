import assert from "node:assert/strict";
import { test } from "node:test";
import { advice, waitFacts, type Waits } from "../src/screens/vm/bottlenecks.ts";

const values = (waits: Waits | undefined) => waitFacts(waits).map(([, value]) => value);
const SLOW: Waits = { status: "ok", cpu_wait_percent: 76.4, disk_wait_ms: 0.254, at_cpu_limit: false, at_io_limit: true, shrunk: true };

test("a wait that is not known is never shown as zero", () => {
  assert.deepEqual(values(SLOW), ["76% of the time", "0.25 ms per request", "No", "Yes", "Yes"]);
  assert.deepEqual(values({ status: "ok", cpu_wait_percent: 0, disk_operations_per_s: 0 }).slice(0, 2), [
    "0% of the time",
    "No requests completed",
  ]);
  for (const waits of [undefined, { status: "ok" } as const, { ...SLOW, status: "silent" } as const])
    assert.deepEqual(new Set(values(waits)), new Set(["Unknown"]));
});

test("advice follows the daemon's verdicts, and not the numbers", () => {
  const [limit = "", shrunk = "", ...others] = advice(SLOW, "attic");
  assert.match(limit, /I\/O limit/);
  assert.match(shrunk, /attic is short of memory/);
  assert.deepEqual(others, []);
  assert.deepEqual(advice({ ...SLOW, status: "silent" }, "attic"), []);
});
