import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { Vm } from "../src/api/schema.ts";
import { href, parseRoute } from "../src/lib/route.ts";
import { reached, whyNotRestart, whyNotStop } from "../src/screens/vms/power.ts";
import { BULK_ROUTES, limiter, type Outcome, summary } from "../src/table/batch.ts";
import { arrange, choose, formatView, isFiltered, optionsOf, parseView, type Rules, sortedBy, unfiltered } from "../src/table/view.ts";
import { seeded } from "./random.ts";

interface Row {
  name: string;
  size?: number;
  tags: string[];
}

const ROWS: Row[] = [
  { name: "web-10", size: 9, tags: ["shop", "test"] },
  { name: "plain", tags: [] },
  { name: "web-9", size: 100, tags: ["eshop", "test"] },
  { name: "db", size: 9, tags: ["shop"] },
];
const TAG = { key: "tag", title: "tag", values: (row: Row) => row.tags };
const RULES: Rules<Row> = {
  columns: [{ key: "name", sort: (row) => row.name }, { key: "size", sort: (row) => row.size }, { key: "tags" }],
  filters: [TAG],
  text: (row) => row.name,
};
const shown = (query: string) => arrange(ROWS, RULES, parseView(query)).map(({ name }) => name);

test("sorting compares numbers by value, keeps equal rows in order, and puts missing values last", () => {
  assert.deepEqual(shown("sort=name"), ["db", "plain", "web-9", "web-10"]);
  assert.deepEqual(shown("sort=size"), ["web-10", "db", "web-9", "plain"]);
  assert.deepEqual(shown("sort=-size"), ["web-9", "web-10", "db", "plain"]);
});

test("a heading sorts up, then down, and then restores the list's own order", () => {
  const press = (query: string) => formatView(sortedBy(parseView(query), "name"));
  assert.deepEqual(["sort=-size", "sort=name", "q=a&sort=-name"].map(press), ["sort=name", "sort=-name", "q=a"]);
});

test("a filter needs all its values and matches them whole, together with the search", () => {
  assert.deepEqual(shown("tag=shop"), ["web-10", "db"]);
  assert.deepEqual(shown("tag=shop&tag=test"), ["web-10"]);
  assert.deepEqual(shown("tag=test&q=9+WEB"), ["web-9"]);
  assert.equal(formatView(unfiltered(parseView("tag=test&q=9&sort=name"))), "sort=name");
});

test("a chosen value that no row has is still offered", () => {
  assert.deepEqual(optionsOf(ROWS, TAG, parseView("tag=gone")), ["eshop", "gone", "shop", "test"]);
});

test("unknown and malformed parts of a link are ignored", () => {
  for (const query of ["sort=tags", "sort=-", "colour=red", "tag=", "%zz=%&&=", "__proto__=1&constructor=2"]) {
    assert.deepEqual(shown(query), shown(""), query);
    assert.equal(isFiltered(parseView(query), RULES), false, query);
  }
});

test("any view survives the URL, and does not change the route", () => {
  const below = seeded(1);
  const text = () => Array.from({ length: 1 + below(6) }, () => "aü?&=#/%+ ".charAt(below(10))).join("");

  for (let round = 0; round < 500; round++) {
    const view = choose({ query: text(), sort: text(), chosen: new Map() }, "tag", [...new Set([text(), text()])]);
    const name = text();
    const url = new URL(`http://pool.ppn/${href("machines", name)}?${formatView(view)}`);

    assert.deepEqual(parseRoute(url.hash), ["machines", name]);
    assert.deepEqual(parseView(url.hash.slice(url.hash.indexOf("?") + 1)), view);
  }
});

test("the limiter runs jobs in order, never too many at once, and continues after a failure", async () => {
  const limited = limiter(3);
  const started: number[] = [];
  let [running, most] = [0, 0];
  const job = (index: number) =>
    limited(async () => {
      started.push(index);
      most = Math.max(most, ++running);
      for (let turns = index % 4; turns >= 0; turns--) await turn();
      running--;
      if (index % 2 === 1) throw new Error("refused");
    });

  const indexes = Array.from({ length: 20 }, (_, index) => index);
  const results = await Promise.allSettled(indexes.map(job));
  await Promise.all([20, 22, 24, 26].map(job));

  assert.equal(most, 3);
  assert.deepEqual(started.slice(0, 20), indexes);
  assert.equal(results.filter(({ status }) => status === "rejected").length, 10);
});

test("the summary counts every result, and is never good after a failure", () => {
  const failed: Outcome = { state: "failed", error: { code: "busy", message: "" } };
  const skipped: Outcome = { state: "skipped", why: "" };

  assert.deepEqual(summary([{ state: "done" }, skipped], "Started"), { tone: "good", text: "1 started, 1 skipped", finished: true });
  assert.deepEqual(summary([skipped], "Started"), { tone: "quiet", text: "1 skipped", finished: true });
  assert.deepEqual(summary([{ state: "running" }, failed, { state: "done" }], "Backed up"), {
    tone: "bad",
    text: "1 backed up, 1 failed, 1 in progress",
    finished: false,
  });
});

test("a start has failed only if the VM fails after the request", () => {
  const vm = (state: Vm["state"]): Vm => ({ id: "1", name: "web", node: "attic", state, request_id: "1", memory_bytes: 1 });

  assert.equal(reached("running", vm("failed"), false), undefined);
  assert.equal(reached("running", vm("starting"), true), undefined);
  assert.equal(reached("running", vm("failed"), true), false);
  assert.equal(reached("running", vm("running"), true), true);
  assert.equal(reached("stopped", vm("stopping"), true), undefined);
  assert.equal(reached("stopped", vm("lost"), true), false);
});

test("a bulk action leaves out the VMs whose unsaved work it would lose", () => {
  const vm: Vm = { id: "1", name: "web", node: "attic", state: "running", request_id: "1", memory_bytes: 1 };

  assert.deepEqual([whyNotStop(vm), whyNotRestart(vm), whyNotStop({ ...vm, state: "waiting" })], [false, false, false]);
  for (const why of [whyNotStop, whyNotRestart]) {
    assert.match(String(why({ ...vm, disk_corrupt: true })), /would not start again/);
    assert.match(String(why({ ...vm, state: "paused" })), /unsaved data/);
    assert.match(String(why({ ...vm, sync_state: "waiting" })), /unsaved data/);
    assert.equal(why({ ...vm, state: "stopped", disk_corrupt: true }), "It is not running.");
  }
});

test("bulk actions use only routes that need neither a passkey nor a trusted device", () => {
  const rows = readdirSync("../src", { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith("routes.def"))
    .flatMap((file) => readFileSync(`../src/${file}`, "utf8").match(/^ROUTE\([^)]*\)/gm) ?? []);

  for (const route of BULK_ROUTES) {
    const row = rows.find((one) => /,\s+POST,\s+"([^"]+)"/.exec(one)?.[1] === route);
    assert.match(row ?? "", /PAGE_OPERATE,\s+HARMLESS,[^)]*\.no_passkey = true/, route);
  }
});
