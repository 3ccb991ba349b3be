import assert from "node:assert/strict";
import { test } from "node:test";
import type { PoolEvent, Task } from "../src/api/types";
import { applyEvents, findVm, FINISHED_TASKS_MAX, HISTORY_MAX, type Pool, vmKey } from "../src/store/pool";
import { named, poolOf } from "./pools";
import { seeded } from "./random";

const apply = (pool: Pool, ...events: Omit<PoolEvent, "time_unix_ms">[]) => applyEvents(pool, events.map((event) => ({ time_unix_ms: 0, ...event })));
const pool = poolOf("broken");
const web = named(pool.vms, "web");
const task = pool.tasks[0] as Task;

test("a change touches only its own list, which stays in the order of names", () => {
  const next = apply(pool, { type: "vm-updated", vm: { ...web, name: "a10" } }, { type: "vm-updated", vm: { ...web, id: "new", name: "a9" } });
  assert.deepEqual(next.vms.map(({ name }) => name), ["a9", "a10", "accounts", "files", "sandbox", "shop", "wiki"]);
  assert.equal(next.machines, pool.machines);
  assert.equal(named(pool.vms, "web"), web);
});

test("what is removed, trashed, admitted or revoked leaves", () => {
  const next = apply(pool,
    { type: "vm-removed", vm: web }, { type: "vm-updated", vm: { ...named(pool.vms, "wiki"), state: "trashed" } },
    { type: "join-ended", join: pool.joins[0] }, { type: "node-removed", node_id: named(pool.machines, "attic").id });
  assert.deepEqual([next.vms.length, next.joins.length, next.machines.map(({ name }) => name)], [4, 0, ["cellar", "office"]]);
});

test("events of a later release are only counted, and an entry of the signed log is no history", () => {
  const next = apply(pool, { type: "weather" }, { type: "log-entry", entry: { id: "x" } as never });
  assert.deepEqual({ ...next, seen: {} }, { ...pool, seen: {} });
  assert.equal(next.seen.weather, 1);
});

test("a finished task stays finished; finished ones and history are bounded, running ones stay", () => {
  const done = { ...task, finished: true, state: "done" } as const;
  assert.equal(apply(pool, { type: "task-updated", task: done }, { type: "task-updated", task }).tasks[0]?.state, "done");
  const many = Array.from({ length: 600 }, (_, index) => [
    { type: "task-updated", task: { ...done, id: `t${index}`, created_unix_ms: task.created_unix_ms + 1 + index } },
    { type: "history", entry: { id: `h${index}`, time_unix_ms: index, who: "", via: "pool", node: "office", action: "backup", subject: "", result: "done" } as const },
  ]);
  const next = apply(pool, ...many.flat());
  assert.deepEqual([next.tasks.length, next.tasks.at(-1), next.history.length, next.history[0]?.id], [FINISHED_TASKS_MAX + 1, task, HISTORY_MAX, "h599"]);
});

test("events give the same pool one by one and together", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const below = seeded(seed);
    const events = Array.from({ length: 30 }, (_, index) => {
      const id = `vm${below(5)}`;
      return { type: below(3) === 0 ? "vm-removed" : "vm-updated", vm: { ...web, id, name: id, revision: index } };
    });
    assert.deepEqual(events.reduce((old, event) => apply(old, event), pool), apply(pool, ...events), `seed ${seed}`);
  }
});

test("a link uses the id where a name could mean another VM", () => {
  const twins = apply(pool, { type: "vm-updated", vm: { ...web, id: "twin" } });
  assert.equal(vmKey(pool, web), "web");
  assert.equal(vmKey(pool, { ...web, by_id_only: true }), web.id);
  assert.equal(findVm(twins, vmKey(twins, web)), web);
});
