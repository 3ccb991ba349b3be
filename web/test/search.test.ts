import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Person } from "../src/api/schema.ts";
import { DESTINATIONS, findResults } from "../src/screens/search/results.ts";
import { poolOf } from "./pools.ts";

const pool = poolOf("three");
const people = [{ id: "5f", name: "Änna Web", vms: [] }] as unknown as Person[];
const links = (query: string) => findResults(pool, people, query).map(({ href }) => href);

void test("a machine comes before the VMs that run on it", () => {
  const [first, ...rest] = links("attic");
  assert.equal(first, "#/machines/attic");
  assert.ok(rest.length > 0 && rest.every((link) => link.startsWith("#/vms/")));
});

void test("an exact name comes first, and case, accents and spaces do not matter", () => {
  assert.deepEqual(links(" WEB ").slice(0, 2), ["#/vms/web", "#/people/5f"]);
  assert.deepEqual(links("anna"), ["#/people/5f"]);
  assert.deepEqual(links("(.*"), []);
});

void test("every tab of Settings can be found by its name", () => {
  const tabs = [...readFileSync("src/screens/settings/Settings.tsx", "utf8").matchAll(/key: "(.+?)", text: "(.+?)"/g)];
  assert.ok(tabs.length > 0);
  for (const [, key, text = ""] of tabs) assert.equal(links(text)[0], `#/settings/${key}`);

  const known = tabs.map(([, key]) => `#/settings/${key}`);
  for (const { kind, href } of DESTINATIONS) assert.ok(kind !== "Setting" || known.includes(href), href);
});
