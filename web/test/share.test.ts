import assert from "node:assert/strict";
import { test } from "node:test";
import { shareLocation } from "../src/screens/backups/share.ts";

test("only the URL of a new share is decoded", () => {
  assert.equal(shareLocation(" smb://nas/Office%20Backup/B%C3%BCro", false), "smb://nas/Office Backup/Büro");
  assert.equal(shareLocation("smb://nas/a%20b", true), "smb://nas/a%20b");
  assert.equal(shareLocation("nas/backup", false), "//nas/backup");
  for (const exact of ["\\\\nas\\a%20b", "smb://nas/100%"]) assert.equal(shareLocation(exact, false), exact);
});
