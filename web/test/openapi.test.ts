// This is the linter behind `redocly lint`. Unlike that command, the library has no telemetry and no update check.
import { createConfig, lint } from "@redocly/openapi-core";
import assert from "node:assert/strict";
import { test } from "node:test";
import { OPERATIONS, SPEC_FILE, violations } from "../openapi/spec.ts";

// Errors are described by `default`, consoles answer with 101, and the socket's host really is localhost.
const EXPECTED_WARNINGS = ["operation-4xx-response", "operation-2xx-response", "no-server-example.com"];

test("openapi.yaml passes Redocly's recommended rules", async () => {
  const problems = await lint({ ref: SPEC_FILE, config: await createConfig({ extends: ["recommended"] }) });
  const unexpected = problems.filter(({ severity, ruleId }) => severity === "error" || !EXPECTED_WARNINGS.includes(ruleId));
  assert.deepEqual(
    unexpected.map(({ ruleId, message, location }) => `${location[0]?.pointer ?? ""}: ${message} (${ruleId})`),
    [],
  );
});

function hasBareObject(schema: unknown): boolean {
  if (typeof schema !== "object" || schema === null) return false;
  if ("type" in schema && schema.type === "object" && !("additionalProperties" in schema)) return true;
  return Object.values(schema).some(hasBareObject);
}

test("every answer is typed", () => {
  for (const [route, responses] of OPERATIONS) {
    assert.ok(responses["101"] ?? responses["200"]?.content, `${route} has no content`);
    assert.ok(!hasBareObject(responses), `${route} has an object without properties`);

    // An approval returns the answer of whichever request it carries.
    const schema = responses["200"]?.content?.["application/json"]?.schema;
    assert.ok(!schema || "properties" in schema || route === "POST passkey/approvals", `${route} names no field`);
  }
});

test("the validator enforces fields that are required beside allOf", () => {
  const count = (file: object) => violations("GET backups/*/files", 200, "application/json", JSON.stringify({ schema: 1, ...file })).length;
  assert.equal(count({ name: "a", type: "file", size_bytes: 1, modified_unix_ms: 0 }), 0);
  assert.equal(count({ name: "a", type: "file", size_bytes: 1 }), 1);
});

test("the validator rejects wrong answers", () => {
  const count = (body: string, type = "application/json") => violations("GET time-zone", 200, type, body).length;
  assert.equal(count('{"schema":1,"zone":""}'), 0);
  assert.equal(count('{"schema":1,"zone":""}', "application/x-ndjson"), 1);
  for (const body of ['{"schema":1}', '{"schema":1,"zone":1}', '{"schema":1,"zone":"","more":1}', "{"]) assert.equal(count(body), 1, body);
});
