import assert from "node:assert/strict";
import { test } from "node:test";
import { hasKvm } from "../src/lib/states.ts";
import { opening } from "../src/screens/shared/encryption.ts";
import { targetLimitation } from "../src/screens/vm/words.ts";
import { named, poolOf } from "./pools.ts";

const laptop = named(poolOf("three").machines, "office");
const pi = { ...laptop, name: "pi", arch: "aarch64", runs_vms: false };

test("the KVM of an arm64 machine does not count", () => {
  assert.deepEqual([laptop, pi].map(hasKvm), [true, false]);
});

test("a replica on an arm64 machine has to move before it starts", () => {
  assert.deepEqual(
    ["pi", "office", "", undefined].filter((name) => targetLimitation(name, [laptop, pi])),
    ["pi"],
  );
});

test("an arm64 machine gets no advice about encrypted VMs", () => {
  const member = { opens: "swap" as const, helped_by: [] };
  assert.deepEqual([opening(member).tone, opening(member, false).tone], ["warn", "quiet"]);
  assert.equal(opening({ ...member, other_key: true }, false).tone, "bad");
});
