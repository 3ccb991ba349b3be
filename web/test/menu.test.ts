import assert from "node:assert/strict";
import { test } from "node:test";
import { itemAfterKey, menuPosition } from "../src/ui/menu-rules.ts";

test("a menu stays inside the window and never covers its button", () => {
  const view = { width: 390, height: 700 };
  for (const height of [40, 300, 900])
    for (let top = 0; top <= 660; top += 30)
      for (const right of [40, 200, 390, 600]) {
        const at = menuPosition({ top, bottom: top + 40, right }, { width: 220, height }, view);
        const bottom = at.top + Math.min(height, at.maxHeight);
        assert.ok(at.left >= 0 && at.left + 220 <= view.width && at.top >= 0 && bottom <= view.height);
        assert.ok(at.top >= top + 40 || bottom <= top);
        assert.ok(at.maxHeight >= Math.min(height, 300));
      }
});

test("arrows wrap around, and a letter finds the next item that starts with it", () => {
  const texts = ["Move", "Resize", "Remove"];
  const from = (at: number, keys: string[]) => keys.map((key) => itemAfterKey(texts, at, key));
  assert.deepEqual(from(0, ["ArrowDown", "ArrowUp", "End", "r", "x", "Enter"]), [1, 2, 2, 1, undefined, undefined]);
  assert.deepEqual(from(2, ["ArrowDown", "Home", "R", "m"]), [0, 0, 1, 0]);
});
