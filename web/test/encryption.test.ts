import assert from "node:assert/strict";
import { test } from "node:test";
import type { Encryption, Vm } from "../src/api/schema.ts";
import { demand, DEFAULT_VM_FORM } from "../src/screens/new/form.ts";
import { replicaRequirement, opening } from "../src/screens/shared/encryption.ts";

test("a new VM uses the pool's default unless the user chooses otherwise", () => {
  const sent = (encrypted: boolean | undefined) =>
    (JSON.parse(JSON.stringify(demand({ ...DEFAULT_VM_FORM, encrypted }, false))) as Vm).encrypted;
  assert.deepEqual([undefined, true, false].map(sent), [undefined, true, false]);
});

test("a replica needs the recovery phrase if its only helper is the VM's machine", () => {
  const vm = { encrypted: true, node: "a", copy_node: "b" } as Vm;
  const state = (opens: string, helped_by: string[]) => ({ nodes: [{ name: "b", opens, helped_by }] }) as Encryption;
  assert.match(replicaRequirement(vm, state("itself", ["a"])) ?? "", /enter the recovery phrase on b/);
  assert.equal(replicaRequirement(vm, state("itself", ["a", "c"])), undefined);
  assert.match(replicaRequirement(vm, state("rented", [])) ?? "", /cannot run the replica/);
  assert.equal(replicaRequirement({ ...vm, encrypted: false }, state("rented", [])), undefined);
});

test("a machine that has not confirmed a new recovery phrase is flagged", () => {
  const word = (more: object) => opening({ opens: "itself", helped_by: ["office"], ...more }).word;
  assert.deepEqual([{}, { behind: true }, { behind: true, opens: "away" }, { other_key: true }].map(word), [
    "Unlocks automatically",
    "Not confirmed",
    "Away",
    "Key mismatch",
  ]);
});
