import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupProtection } from "../src/api/schema.ts";
import { hasLocks, lockText, protectionShown } from "../src/screens/backups/protection.ts";

const of = (kind: BackupProtection["kind"], reason = ""): BackupProtection => ({
  kind,
  reason,
  locked_until_unix_ms: kind === "locked" ? Date.UTC(2031, 5, 15) : 0,
  checked_unix_ms: 1,
  may_delete: true,
  note: "",
  missing_permission: "",
  failure: "",
});

test("only a destination that the pool cannot destroy is shown as good", () => {
  assert.match(protectionShown(of("locked")).word, /^Locked until .*2031/);
  assert.deepEqual(protectionShown(of("append-only")), { tone: "good", word: "Append-only" });
  assert.deepEqual(protectionShown(of("deletable")), { tone: "quiet", word: "Can be deleted from this pool" });
  assert.equal(protectionShown(of("unknown")).tone, "warn");
});

test("expired locks can be extended, and a backup without a date is not shown as locked", () => {
  assert.ok(hasLocks(of("locked")) && hasLocks(of("deletable", "lock-expired")));
  assert.ok(!hasLocks(of("deletable", "bypass")) && !hasLocks(undefined));
  assert.equal(lockText(0), "no known lock");
});
