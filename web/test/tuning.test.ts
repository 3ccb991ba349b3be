import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_VM_FORM, demand } from "../src/screens/new/form.ts";
import { ioLimitsText, tuningChanges, typedTuning } from "../src/screens/shared/tuning.ts";

test("only edited values are sent, and an empty field removes a limit", () => {
  const vm = { priority: 5, io_limit_bytes_per_s: 10_000_000, iops_limit: 100 };
  const typed = typedTuning(vm);
  assert.deepEqual(tuningChanges(vm, typed), {});
  assert.deepEqual(tuningChanges(vm, { ...typed, min_memory_bytes: "450" }), { min_memory_bytes: 450 << 20 });
  assert.deepEqual(tuningChanges(vm, { ...typed, iops_limit: "" }), { iops_limit: 0 });
  assert.deepEqual(tuningChanges(vm, { ...typed, io_limit_bytes_per_s: "1.5" }), { io_limit_bytes_per_s: 1_572_864 });
});

test("a new VM has only the values that were entered", () => {
  const body = demand({ ...DEFAULT_VM_FORM, tuning: { ...DEFAULT_VM_FORM.tuning, priority: "7", iops_limit: "0" } }, false);
  assert.ok("priority" in body && body.priority === 7);
  assert.ok(!("iops_limit" in body) && !("io_limit_bytes_per_s" in body));
});

test("limits are shown only if they are set", () => {
  assert.equal(ioLimitsText({ io_limit_bytes_per_s: 0, iops_limit: 0 }), "");
  assert.equal(ioLimitsText({ io_limit_bytes_per_s: 20 << 20, iops_limit: 50 }), "20 MiB/s, 50 operations/s");
});
