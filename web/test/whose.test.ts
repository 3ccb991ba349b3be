import assert from "node:assert/strict";
import { test } from "node:test";
import { admissionTerms, inviteTerms } from "../src/screens/machines/whose.ts";

test("a default never tells the daemon that a machine is the owner's", () => {
  assert.deepEqual(admissionTerms(""), {});
  assert.deepEqual(inviteTerms("office"), {});
});

test("a choice is sent", () => {
  assert.deepEqual(admissionTerms("own"), { rights: "host,operate" });
  assert.deepEqual(admissionTerms("rented"), { rights: "host,rented" });
  assert.deepEqual(inviteTerms("own", true), { own: true });
  assert.deepEqual(inviteTerms("rented", true), { rights: "host,relay,rented" });
});
