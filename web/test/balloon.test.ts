import assert from "node:assert/strict";
import { test } from "node:test";
import { minimumText } from "../src/screens/vm/balloon.ts";

test("a minimum is shown with the guest's state and its share", () => {
  assert.equal(minimumText({ min_memory_bytes: 0, balloon_state: "off", memory_share_bytes: 0 }), "");
  assert.match(minimumText({ min_memory_bytes: 450 << 20, balloon_state: "no-driver" }), /^450 .*no balloon driver/);
  assert.match(minimumText({ min_memory_bytes: 450 << 20, balloon_state: "ready", memory_share_bytes: 500 << 20 }), /limited to 500 /);
});
