import assert from "node:assert/strict";
import { test } from "node:test";
import { accessChanges, accessTo } from "../src/screens/people/access.ts";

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
