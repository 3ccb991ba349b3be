import assert from "node:assert/strict";
import { test } from "node:test";
import type { PoolEvent, Task } from "../src/api/schema.ts";
import { replicaState } from "../src/lib/states.ts";
import { replicaAge, fate } from "../src/screens/vm/words.ts";
import { applyEvents, findVm, FINISHED_TASKS_MAX, HISTORY_MAX, type Pool, vmKey } from "../src/store/pool.ts";
import { named, poolOf } from "./pools.ts";
import { seeded } from "./random.ts";

const apply = (pool: Pool, ...events: Omit<PoolEvent, "time_unix_ms">[]) =>
  applyEvents(
    pool,
    events.map((event) => ({ time_unix_ms: 0, ...event })),
  );
const pool = poolOf("broken");
const web = named(pool.vms, "web");
const task = pool.tasks[0] as Task;

test("a change touches only its own list, which stays in the order of names", () => {
  const next = apply(
    pool,
    { type: "vm-updated", vm: { ...web, name: "a10" } },
    { type: "vm-updated", vm: { ...web, id: "new", name: "a9" } },
  );
  assert.deepEqual(
    next.vms.map(({ name }) => name),
    ["a9", "a10", "accounts", "files", "sandbox", "shop", "wiki"],
  );
  assert.equal(next.machines, pool.machines);
  assert.equal(named(pool.vms, "web"), web);
});

test("items that are removed, trashed, admitted or revoked leave their lists", () => {
  const next = apply(
    pool,
    { type: "vm-removed", vm: web },
    { type: "vm-updated", vm: { ...named(pool.vms, "wiki"), state: "trashed" } },
    { type: "join-ended", join: pool.joins[0] },
    { type: "node-removed", node_id: named(pool.machines, "attic").id },
  );
  assert.deepEqual([next.vms.length, next.joins.length, next.machines.map(({ name }) => name)], [4, 0, ["cellar", "office"]]);
});

test("events of a later release are only counted, and an entry of the signed log is not added to the history", () => {
  const next = apply(pool, { type: "weather" as never }, { type: "log-entry", entry: { id: "x" } as never });
  assert.deepEqual({ ...next, seen: {} }, { ...pool, seen: {} });
  assert.equal(next.seen.weather, 1);
});

test("a finished task stays finished; finished ones and history are bounded, running ones stay", () => {
  const done = { ...task, finished: true, state: "done" } as const;
  assert.equal(apply(pool, { type: "task-updated", task: done }, { type: "task-updated", task }).tasks[0]?.state, "done");
  const many = Array.from({ length: 600 }, (_, index): PoolEvent[] => [
    { type: "task-updated", task: { ...done, id: `t${index}`, created_unix_ms: task.created_unix_ms + 1 + index } },
    {
      type: "history",
      entry: {
        id: `h${index}`,
        time_unix_ms: index,
        who: "",
        via: "pool",
        node: "office",
        action: "backup",
        subject: "",
        result: "done",
      } as const,
    },
  ]);
  const next = apply(pool, ...many.flat());
  assert.deepEqual(
    [next.tasks.length, next.tasks.at(-1), next.history.length, next.history[0]?.id],
    [FINISHED_TASKS_MAX + 1, task, HISTORY_MAX, "h599"],
  );
});

test("events give the same pool one by one and together", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const below = seeded(seed);
    const events = Array.from({ length: 30 }, (_, index): PoolEvent => {
      const id = `vm${below(5)}`;
      return { type: below(3) === 0 ? "vm-removed" : "vm-updated", vm: { ...web, id, name: id, revision: index } };
    });
    assert.deepEqual(
      events.reduce((old, event) => apply(old, event), pool),
      apply(pool, ...events),
      `seed ${seed}`,
    );
  }
});

test("a link uses the id where a name could mean another VM", () => {
  const twins = apply(pool, { type: "vm-updated", vm: { ...web, id: "twin" } });
  assert.equal(vmKey(pool, web), "web");
  assert.equal(vmKey(pool, { ...web, by_id_only: true }), web.id);
  assert.equal(findVm(twins, vmKey(twins, web))?.id, web.id);
});

const three = poolOf("three");
const shop = named(three.vms, "shop");
const home = named(three.machines, shop.node);
const spare = named(three.machines, shop.copy_node ?? "");
const becomes = (machine: typeof home, state: "dead" | "alive"): PoolEvent => ({ type: `node-${state}`, detail: { ...machine, state } });
const taken = { ...shop, node: spare.name, node_id: spare.id, copy_node: undefined };
const shops = (now: Pool) => now.vms.filter(({ id }) => id === shop.id).map(({ node, state }) => `${state} on ${node}`);

test("a VM is unreachable while its machine is dead, although no event of the VM says so", () => {
  const dead = apply(three, becomes(home, "dead"));
  assert.deepEqual([shops(dead), named(dead.vms, "shop").last_state], [[`lost on ${home.name}`], "running"]);
  assert.deepEqual(shops(apply(dead, becomes(home, "alive"))), [`running on ${home.name}`]);
  assert.deepEqual(shops(apply(pool, becomes(home, "alive"))), [`running on ${home.name}`]);
  assert.equal(apply(three, becomes(home, "alive")).vms, three.vms);
});

test("a VM that was failed over stays listed when its old machine returns and trashes its disk", () => {
  let now = apply(apply(three, becomes(home, "dead")), { type: "vm-updated", vm: taken });
  const old = { ...shop, by_id_only: true };
  for (const event of [
    becomes(home, "alive"),
    { type: "vm-updated", vm: { ...old, state: "stopped" as const } },
    { type: "vm-updated", vm: { ...old, state: "trashed" as const } },
    { type: "vm-removed", vm: old },
  ] satisfies PoolEvent[]) {
    now = apply(now, event);
    assert.deepEqual(shops(now), [`running on ${spare.name}`]);
  }
});

test("a moved VM is listed once, in whichever order its machines report it", () => {
  for (const by_id_only of [false, true]) {
    const events: PoolEvent[] = [
      { type: "vm-updated", vm: { ...taken, by_id_only } },
      { type: "vm-removed", vm: shop },
    ];
    for (const order of [events, [...events].reverse()])
      assert.deepEqual(shops(order.reduce((old, event) => apply(old, event), three)), [`running on ${spare.name}`]);
  }
});

test("a dead machine's trashed and failed-over VMs do not reappear as lost", () => {
  const dead = apply(three, becomes(home, "dead"));
  assert.deepEqual(shops(apply(dead, { type: "vm-updated", vm: { ...shop, state: "lost", last_state: "trashed" } })), []);
  assert.deepEqual(shops(apply(apply(dead, { type: "vm-updated", vm: taken }), { type: "vm-removed", vm: taken })), []);
});

test("a replica on a dead machine is shown as a warning", () => {
  const vm = named(apply(three, becomes(spare, "dead")).vms, "shop");
  assert.deepEqual(
    [replicaState(vm).tone, replicaAge(vm, 0).tone, fate(vm)],
    ["warn", "warn", `Failover is not possible until ${spare.name} is back`],
  );
});

test("replica times change only that time, and only for the machine that lists the VM", () => {
  const times = (node: string | undefined): PoolEvent => ({ type: "replica-times", node_id: node, times: { [shop.id]: 7, unknown: 8 } });
  assert.deepEqual(
    apply(three, times(shop.node_id)).vms,
    three.vms.map((vm) => (vm === shop ? { ...vm, copy_unix_ms: 7 } : vm)),
  );
  assert.deepEqual(apply(three, times(spare.id)).vms, three.vms);
  assert.deepEqual(named(apply(three, times(shop.node_id), { type: "vm-updated", vm: shop }).vms, "shop"), shop);
});
