// Keeps the pool current from /v1/events, and connects again by itself.
import { readLines, send, toError } from "../api/client";
import type { PoolEvent } from "../api/types";
import { Cell, useCell } from "../lib/cell";
import { applyEvents, EMPTY_POOL, type Pool } from "./pool";

export interface Link {
  /** stale: the pool is as it was at `heardUnixMs`. */
  state: "connecting" | "live" | "stale";
  heardUnixMs: number;
  /** Counts connections: what was fetched during an earlier one may be old. */
  generation: number;
  problem: string;
}

const RETRY_MS = [250, 1000, 2000, 4000];

export const pool = new Cell<Pool>(EMPTY_POOL);
export const link = new Cell<Link>({ state: "connecting", heardUnixMs: 0, generation: 0, problem: "" });

export const usePool = (): Pool => useCell(pool);
export const useLink = (): Link => useCell(link);

let skewMs = 0;
/** The time by the node's clock, which wrote the times in the API. */
export const now = (): number => Date.now() + skewMs;

async function listen(signal: AbortSignal): Promise<void> {
  // The old view stays on the screen until the new one is whole.
  let first: PoolEvent[] | null = [];
  await readLines<PoolEvent>(await send("GET", "/v1/events?all=1", undefined, signal), (events) => {
    if (first === null) {
      pool.set(applyEvents(pool.value, events));
      return;
    }
    first = first.concat(events);
    const synced = events.find((event) => event.type === "synced");
    if (synced === undefined) return;
    skewMs = synced.time_unix_ms - Date.now();
    pool.set(applyEvents(EMPTY_POOL, first));
    link.set({ state: "live", heardUnixMs: Date.now(), generation: link.value.generation + 1, problem: "" });
    first = null;
  });
}

/** Runs until the signal ends it. */
export async function watchPool(signal: AbortSignal): Promise<void> {
  for (let failures = 0; !signal.aborted; failures++) {
    const problem = await listen(signal).then(() => "", (thrown: unknown) => toError(thrown).message);
    if (link.value.state === "live") failures = 0;
    link.set({ ...link.value, state: link.value.generation === 0 ? "connecting" : "stale", problem });
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS[failures] ?? RETRY_MS.at(-1)));
  }
}
