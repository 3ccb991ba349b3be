// The stand-in may say only what openapi.yaml lets the daemon say.
import { Ajv } from "ajv";
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { ANSWERS, firstEvents } from "../browser/answers";
import { makeScene } from "../browser/scenes";

type Json = Record<string, unknown>;
const spec = parse(readFileSync("../docs/reference/openapi.yaml", "utf8")) as Json;
const lookUp = (keys: string[]) => keys.reduce<unknown>((at, key) => (at as Json | undefined)?.[key], spec);

/** Without references, and closed to fields that it does not name. */
function closed(schema: unknown): unknown {
  if (typeof schema !== "object" || schema === null) return schema;
  if (Array.isArray(schema)) return schema.map(closed);
  if ("$ref" in schema) return closed(lookUp(String(schema.$ref).split("/").slice(1)));
  const copy = Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, closed(value)]));
  if (Array.isArray(copy.allOf)) {
    // Closed parts would refuse each other's fields, so they become one.
    const parts = copy.allOf as { properties?: Json; required?: string[] }[];
    const properties = Object.fromEntries(parts.flatMap((part) => Object.entries(part.properties ?? {})));
    return { type: "object", additionalProperties: false, properties, required: parts.flatMap((part) => part.required ?? []) };
  }
  return "properties" in schema ? { additionalProperties: false, ...copy } : copy;
}

const ajv = new Ajv({ strict: false, validateFormats: false, validateSchema: false, code: { optimize: false } });
const scenes = [makeScene("empty"), makeScene("three"), makeScene("broken")];

function check(route: string, type: string, answers: object[]): void {
  const [method = "", path = ""] = route.split(" ");
  const response = closed(lookUp(["paths", path, method.toLowerCase(), "responses", "200"])) as
    { content: Record<string, { schema: object }> } | undefined;
  assert.ok(response, `${route} is not in openapi.yaml`);
  const valid = ajv.compile(response.content[type]?.schema ?? false);
  for (const answer of answers) assert.ok(valid(JSON.parse(JSON.stringify(answer))), `${route}: ${JSON.stringify(valid.errors)}`);
}

for (const [route, make] of Object.entries(ANSWERS)) {
  test(route, () =>
    check(
      route,
      "application/json",
      scenes.map((scene) => ({ schema: 1, ...make(scene, "attic", new URLSearchParams("minutes=3")) })),
    ),
  );
}
test("GET /v1/events", () => check("GET /v1/events", "application/x-ndjson", scenes.flatMap(firstEvents)));
