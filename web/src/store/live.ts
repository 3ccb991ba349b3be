// Keeps the pool's state up to date from /v1/events, and reconnects automatically.
import { ask, readLines, toError } from "../api/client.ts";
import type { PoolEvent } from "../api/schema.ts";
import { Cell, useCell } from "../lib/cell.ts";
import { applyEvents, EMPTY_POOL, type Pool } from "./pool.ts";

export interface Link {
  /** While the link is stale, the pool is shown as it was at `heardUnixMs`. */
  state: "connecting" | "live" | "stale";
  heardUnixMs: number;
  /** Counts connections. Data that was fetched during an earlier connection may be out of date. */
  generation: number;
  /** Why the last connection ended, if the server gave a reason. */
  problem: string;
}

const RETRY_MS = [250, 1000, 2000, 4000];
/** Three of the daemon's heartbeat intervals. */
const SILENCE_MS = 15_000;

export const pool = new Cell<Pool>(EMPTY_POOL);
export const link = new Cell<Link>({ state: "connecting", heardUnixMs: 0, generation: 0, problem: "" });

export const usePool = (): Pool => useCell(pool);
export const useLink = (): Link => useCell(link);

let skewMs = 0;
let heardUnixMs = 0;

/** The current time by the node's clock, which is the clock that the API's times refer to. */
export const now = (): number => Date.now() + skewMs;

/** Runs one connection until it closes, times out or is aborted. */
async function listen(connection: AbortController): Promise<void> {
  // Collect events until "synced", so that the old state stays on the screen until the new one is complete.
  let first: PoolEvent[] | null = [];
  let watchdog = setTimeout(() => connection.abort(), SILENCE_MS);
  const onEvents = (events: PoolEvent[]) => {
    clearTimeout(watchdog);
    watchdog = setTimeout(() => connection.abort(), SILENCE_MS);
    if (first === null) {
      heardUnixMs = Date.now();
      const news = events.filter((event) => event.type !== "heartbeat");
      if (news.length > 0) pool.set(applyEvents(pool.value, news));
      return;
    }
    first = first.concat(events);
    const synced = events.find((event) => event.type === "synced");
    if (synced === undefined) return;
    heardUnixMs = Date.now();
    skewMs = (synced.time_unix_ms ?? heardUnixMs) - heardUnixMs;
    pool.set(applyEvents(EMPTY_POOL, first));
    link.set({ state: "live", heardUnixMs, generation: link.value.generation + 1, problem: "" });
    first = null;
  };
  try {
    await readLines(await ask("GET", "/v1/events?all=1&brief=1", undefined, connection.signal), onEvents);
  } finally {
    clearTimeout(watchdog);
  }
}

/** Starts listening for events, and returns a function that stops it. */
export function watchPool(): () => void {
  let connection: AbortController | undefined;
  let retry: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;
  let wanted = true;

  const ended = (problem: string) => {
    connection = undefined;
    if (link.value.state === "live") failures = 0;
    link.set({ ...link.value, state: link.value.generation === 0 ? "connecting" : "stale", heardUnixMs, problem });
    retry = setTimeout(connect, RETRY_MS[failures++] ?? RETRY_MS.at(-1));
  };
  const connect = () => {
    clearTimeout(retry);
    if (!wanted || connection !== undefined) return;
    connection = new AbortController();
    listen(connection).then(
      () => ended(""),
      (thrown: unknown) => ended(toError(thrown).status === 0 ? "" : toError(thrown).message),
    );
  };
  const rest = () => {
    wanted = false;
    connection?.abort();
  };

  // A browser allows six connections per host across all tabs, so a hidden tab stops listening when another tab starts. Each tab
  // broadcasts its start time, so that two tabs that start together do not both stop. A tab that closes broadcasts null.
  const tabs = new BroadcastChannel("ppn-events");
  let since = 0;
  tabs.onmessage = ({ data }: MessageEvent<number | null>) => {
    if (data === null && !wanted) begin();
    else if (data !== null && data > since && document.hidden) rest();
    else if (data !== null && data < since && wanted) tabs.postMessage(since); // the other tab may have opened after it was sent
  };
  const begin = () => {
    wanted = true;
    since = Date.now() + Math.random();
    tabs.postMessage(since);
    connect();
  };
  const wake = () => {
    if (!document.hidden || connection === undefined) begin();
  };
  const leave = () => {
    if (wanted) tabs.postMessage(null);
  };
  document.addEventListener("visibilitychange", wake);
  addEventListener("pagehide", leave);
  wake();
  return () => {
    document.removeEventListener("visibilitychange", wake);
    removeEventListener("pagehide", leave);
    leave();
    tabs.close();
    rest();
  };
}
