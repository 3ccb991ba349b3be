import assert from "node:assert/strict";
import { test } from "node:test";
import { passkeyFailure } from "../src/api/passkey.ts";

test("a passkey's failure has the browser's error, and advises a retry only where that helps", () => {
  const text = (name: string) => passkeyFailure(new DOMException("no such suffix", name)).message;
  assert.match(text("NotAllowedError"), /Try again.* NotAllowedError: no such suffix$/);
  for (const name of ["SecurityError", "NotSupportedError", "ConstraintError"]) {
    assert.ok(text(name).endsWith(`${name}: no such suffix`));
    assert.doesNotMatch(text(name), /Try again/);
  }
});
