// SPDX-License-Identifier: ISC
// Takes a VM through its life with a client that network/automation generates from openapi.yaml, as ./api.ts.
import createClient from "openapi-fetch";
import type { components, paths } from "./api";

const pool = createClient<paths>({ baseUrl: "http://pool.ppn", headers: { "PPN-Client": "test" } });
const params = { path: { vm: "typed" } };
const id = (digit: number) => `00000000-0000-4000-8000-00000000000${digit}`;

function check(condition: unknown, what: unknown): asserts condition {
  if (!condition) throw new Error(JSON.stringify(what));
}

async function succeeds<T>(request: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await request;
  check(data, error);
  return data;
}

async function finishes({ task }: { task: components["schemas"]["Task"] }): Promise<void> {
  while (!task.finished) {
    await new Promise((resolve) => setTimeout(resolve, 200));
    task = (await succeeds(pool.GET("/v1/tasks/{task}", { params: { path: { task: task.id } } }))).task ?? task;
  }
  check(task.state === "done", task);
}

const body = { image: "halting", name: "typed", node: "n1", memory_bytes: 64 << 20, disk_bytes: 128 << 20, allow_emulation: true };
const { vm } = await succeeds(pool.POST("/v1/vm-creations", { body }));
check(vm.name === "typed" && vm.state === "running", vm);

const repeated = await succeeds(pool.POST("/v1/vm-creations", { body: { ...body, id: vm.id } }));
check(repeated.vm.id === vm.id, repeated);
const duplicate = await pool.POST("/v1/vm-creations", { body });
check(duplicate.response.status === 409 && duplicate.error?.error.code === "exists", duplicate);
const unplaced = await pool.POST("/v1/vm-creations", { body: { ...body, name: "unplaced", labels: { absent: "yes" } } });
check(unplaced.error?.error.code === "no_candidate", unplaced);

await succeeds(pool.POST("/v1/vms/{vm}/change", { params, body: { restart: "never" } }));
const changed = await succeeds(pool.GET("/v1/vms/{vm}", { params }));
check(changed.vm.restart === "never", changed);

await finishes(await succeeds(pool.POST("/v1/vms/{vm}/snapshots", { params, body: { id: id(1), name: "first" } })));
const { snapshots } = await succeeds(pool.GET("/v1/vms/{vm}/snapshots", { params }));
check(snapshots[0]?.name === "first", snapshots);

await succeeds(pool.POST("/v1/vms/{vm}/kill", { params }));
await succeeds(pool.DELETE("/v1/vms/{vm}", { params }));
const missing = await pool.GET("/v1/vms/{vm}", { params: { path: { vm: "missing" } } });
check(missing.response.status === 404, missing);
