import assert from "node:assert/strict";
import { test } from "node:test";
import { accessChanges, accessTo } from "../src/screens/people/access.ts";
import { parsePorts } from "../src/screens/people/pcs.ts";

test("ports are numbers with commas or spaces between them", () => {
  assert.deepEqual(parsePorts(" 22,3389 65535, "), [22, 3389, 65535]);
  for (const text of ["", "0", "65536", "022", "1e3", "22-25", "rdp"]) assert.equal(parsePorts(text), undefined, text);
});

test("the form sends only the access that was changed in it", () => {
  const before = accessTo(["kept", "raised", "gone", "lowered", "lost"].map((id, at) => ({ id, name: id, operate: at > 2 })));
  assert.deepEqual(Object.values(accessChanges(before, before)).flat(), []);
  assert.deepEqual(accessChanges(before, { kept: "use", raised: "operate", gone: undefined, lowered: "use", added: "operate" }), {
    add_vms: ["added"],
    remove_vms: ["gone", "lost"],
    add_operate: ["raised", "added"],
    remove_operate: ["lowered"],
  });
});
