import assert from "node:assert/strict";
import { test } from "node:test";
import type { Vm } from "../src/api/schema.ts";
import { search, vmText } from "../src/lib/search.ts";
import { demand, DEFAULT_VM_FORM } from "../src/screens/new/form.ts";

const plain: Vm = { id: "1", name: "plain", node: "attic", state: "running", request_id: "1", memory_bytes: 1 };
const vms = [plain, { ...plain, name: "web", tags: ["shop", "test"] }, { ...plain, name: "db", tags: ["eshop", "test"] }];
const names = (found: readonly Vm[]) => found.map(({ name }) => name);

void test("the search finds parts of tags", () => {
  assert.deepEqual(names(search(vms, "shop", vmText)), ["web", "db"]);
});

void test("a new VM gets the typed tags", () => {
  const sent = (tags: string) => (demand({ ...DEFAULT_VM_FORM, tags }, false) as Vm).tags;
  assert.deepEqual(sent(" shop,test; role=web "), ["shop", "test", "role=web"]);
  assert.equal(sent(" "), undefined);
});
