// The stand-in's responses must conform to openapi.yaml.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ANSWERS, firstEvents } from "../../tests/browser/stand-in/answers.ts";
import { makeScene } from "../../tests/browser/stand-in/scenes.ts";
import { violations } from "../openapi/spec.ts";

const scenes = [makeScene("empty"), makeScene("three"), makeScene("broken")];

function check(route: string, type: string, answers: object[]): void {
  for (const answer of answers) assert.deepEqual(violations(route, 200, type, JSON.stringify(answer)), []);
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
