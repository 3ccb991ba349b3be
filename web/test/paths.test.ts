import assert from "node:assert/strict";
import { test } from "node:test";
import { ANSWERS } from "../../tests/browser/stand-in/answers.ts";
import { makeScene } from "../../tests/browser/stand-in/scenes.ts";
import { anglesOf, bundle, describe, edgesOf, type PathRow, sitesOf } from "../src/screens/machines/paths.ts";

test("a pair has one edge with the worse of its two paths, and a machine that is down has none", () => {
  const edges = edgesOf(makeScene("broken").machines, [
    {
      node: "office",
      paths: [
        { to: "cellar", path: "lan" },
        { to: "attic", path: "none" },
        { to: "revoked", path: "lan" },
      ],
    },
    { node: "cellar", paths: [{ to: "office", path: "relayed-tcp", round_trip_us: 9 }] },
  ]);
  assert.deepEqual(edges, [{ a: "cellar", b: "office", kind: "relayed", roundTripUs: 9 }]);
  assert.equal(describe(edges), "1 pair needs a relay.");
});

test("50 machines are bundled by site, and a single broken pair is still shown", () => {
  const scene = makeScene("large");
  const { nodes } = ANSWERS["GET /v1/paths"]?.(scene, "", new URLSearchParams()) as { nodes: PathRow[] };
  const edges = edgesOf(scene.machines, [...nodes, { node: "desk-1", paths: [{ to: "desk-2", path: "none" }] }]);
  const sites = sitesOf(
    scene.machines.map(({ name }) => name),
    edges,
  );
  const { bundles, odd } = bundle(sites, edges);
  assert.deepEqual(
    sites.map((site) => site.length),
    [24, 14, 9, 1, 1, 1],
  );
  assert.deepEqual(
    [edges.length, bundles.length, bundles.filter(({ kind }) => kind === "relayed")],
    [1225, 15, [{ a: 1, b: 2, kind: "relayed" }]],
  );
  assert.deepEqual(
    odd.map(({ a, b }) => [a, b]),
    [["desk-1", "desk-2"]],
  );
  assert.equal(new Set(anglesOf(sites, true).values()).size, 50);
});
