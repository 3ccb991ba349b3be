// The rules for running one action on many rows. Pure.
import type { Failure } from "../api/schema.ts";
import type { Tone } from "../lib/states.ts";

/**
 * The only routes that a bulk action may post to. Each is marked `.no_passkey` and HARMLESS in its routes.def, so it neither prompts
 * once for every row, nor needs a trusted device in a sealed pool.
 */
export const BULK_ROUTES = ["vms/*/start", "vms/*/stop", "vms/*/restart", "backups", "nodes/*/cordon", "nodes/*/uncordon"] as const;
export type BulkRoute = (typeof BULK_ROUTES)[number];

/** The most requests that all bulk actions have open at once. A browser allows six connections, and ppn-web 24 requests for a device. */
export const BULK_REQUESTS_MAX = 3;

export type Outcome = { state: "running" } | { state: "done" } | { state: "skipped"; why: string } | { state: "failed"; error: Failure };

/** Returns a function that runs jobs in the order of their arrival, at most `most` at a time. */
export function limiter(most: number): <T>(job: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let running = 0;

  return async (job) => {
    if (running < most) running++;
    else await new Promise<void>((resolve) => waiting.push(resolve));

    try {
      return await job();
    } finally {
      const next = waiting.shift();
      if (next) next();
      else running--;
    }
  };
}

/** "8 started, 1 failed, 1 skipped". `done` is the word for a success. */
export function summary(outcomes: readonly Outcome[], done: string): { tone: Tone; text: string; finished: boolean } {
  const number = (wanted: Outcome["state"]) => outcomes.filter(({ state }) => state === wanted).length;
  const parts: [number, string][] = [
    [number("done"), done.toLowerCase()],
    [number("failed"), "failed"],
    [number("skipped"), "skipped"],
    [number("running"), "in progress"],
  ];

  const finished = number("running") === 0;
  const text = parts.flatMap(([some, word]) => (some > 0 ? [`${some} ${word}`] : [])).join(", ");
  return { tone: number("failed") > 0 ? "bad" : finished && number("done") > 0 ? "good" : "quiet", text, finished };
}
