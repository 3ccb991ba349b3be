// Sends the requests of bulk actions, and waits for their results. Waiting uses the pool's events, so it holds no connection open.
import { ApiError, followTask, path, request, toError } from "../api/client.ts";
import type { Answer, Task } from "../api/schema.ts";
import { newId } from "../lib/id.ts";
import { pool } from "../store/live.ts";
import type { Pool } from "../store/pool.ts";
import { BULK_REQUESTS_MAX, type BulkRoute, limiter } from "./batch.ts";

/** An event can be missed while a connection is down, so a task that has not been reported as finished is fetched at this interval. */
const TASK_CHECK_MS = 60_000;

const limited = limiter(BULK_REQUESTS_MAX);

/** Posts to a route, with `id` in place of its "*". */
export const post = <T>(route: BulkRoute, id: string, body?: object): Promise<T> =>
  limited(() => request<T>("POST", `/v1/${route.replace("*", encodeURIComponent(id))}`, body));

/** Resolves with the first value that `find` returns as the pool changes, or with undefined after `limitMs`. */
export function awaitPool<T>(find: (pool: Pool) => T | undefined, limitMs: number): Promise<T | undefined> {
  return new Promise((resolve) => {
    const end = (found?: T) => {
      stop();
      clearTimeout(timer);
      resolve(found);
    };
    const check = () => {
      const found = find(pool.value);
      if (found !== undefined) end(found);
    };

    const timer = setTimeout(end, limitMs);
    const stop = pool.watch(check);
    check();
  });
}

async function fetchTask(task: Task): Promise<Task> {
  try {
    return (await limited(() => request<Answer<"task">>("GET", path`/v1/tasks/${task.id}?node=${task.node_id}`))).task;
  } catch (thrown) {
    // The task continues while the browser is offline, and the frame already reports that.
    if (toError(thrown).code === "offline") return task;
    throw new ApiError("unknown", `${task.node} did not report the result. Check Activity before trying again.`);
  }
}

/** Starts a task, which its machine queues, and waits for it to finish. Throws unless the task succeeds. */
export async function postTask(route: BulkRoute, id: string, body: object = {}): Promise<void> {
  let { task } = await post<Answer<"task">>(route, id, { id: newId(), ...body });
  const ended = ({ tasks }: Pool) => tasks.find((other) => other.id === task.id && other.finished);

  while (!task.finished) task = (await awaitPool(ended, TASK_CHECK_MS)) ?? (await fetchTask(task));
  await followTask(task);
}
