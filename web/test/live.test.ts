import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { watchPool } from "../src/store/live.ts";

function installPage(fetch: (url: string, options: { signal: AbortSignal }) => Promise<Response>): void {
  const window = new EventTarget();
  Object.assign(globalThis, {
    document: Object.assign(new EventTarget(), { hidden: true }),
    addEventListener: window.addEventListener.bind(window),
    removeEventListener: window.removeEventListener.bind(window),
    fetch,
  });
}

test("exactly one hidden tab listens, even if they started together or one was closed", async (context) => {
  // The second tab draws the earlier time, and was not yet there to hear the first.
  const fractions = [0.9, 0.1];
  context.mock.method(Date, "now", () => 1000);
  context.mock.method(Math, "random", () => fractions.shift() ?? 0.5);

  const { fetch } = globalThis;
  const open = new Set<number>();
  let opened = 0;
  installPage(
    (_url, { signal }) =>
      new Promise((_resolve, reject) => {
        const stream = opened++;
        open.add(stream);
        signal.addEventListener("abort", () => {
          open.delete(stream);
          reject(new Error("aborted"));
        });
      }),
  );
  const onlyOneListens = async () => {
    for (let tries = 0; open.size !== 1 && tries < 500; tries++) await pause(10);
    assert.equal(open.size, 1);
  };
  const tabs = [watchPool(), watchPool()];
  try {
    await onlyOneListens();
    await pause(20);
    await onlyOneListens();
    const [listener = 0] = open;
    tabs.splice(listener, 1)[0]?.();
    await onlyOneListens();
  } finally {
    for (const close of tabs) close();
    Object.assign(globalThis, { fetch });
  }
});
