// Measures the web UI's size, how quickly it shows a change, and its load on the daemon. `tools/bench web` runs this.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import type { PoolEvent } from "../../../web/src/api/schema.ts";
import { launch, settled, SIZES } from "../lib/chromium.ts";
import { makeScene } from "../stand-in/scenes.ts";
import { routeOf, served } from "../lib/served.ts";
import { StandIn } from "../stand-in/stand-in.ts";

const GOALS = { firstBytes: 180_000, ms: 200, daemonBytes: 1_000_000 };
const CHANGES = 10;
/** The interval at which other VMs in the large pool change during the measurement. */
const CHURN_MS = 100;

const [root = "", ppn = "", socket = "", pid = "", work = ""] = process.argv.slice(2);

/** The total size of everything that a browser may fetch, except the licences and the xterm.js and noVNC chunks. */
function weight(): number {
  const assets = readdirSync(join(root, "assets"))
    .filter((name) => !name.endsWith(".gz"))
    .map((name) => join(root, "assets", name));
  const page = assets.filter(
    (file) => !file.endsWith(".js") || !/xterm-helper-textarea|Unexpected server connection/.test(readFileSync(file, "utf8")),
  );
  if (assets.length - page.length !== 2) throw new Error("the consoles are not two chunks of their own");
  return [join(root, "index.html"), join(root, "icon.svg"), ...page].reduce(
    (sum, file) => sum + statSync(file.endsWith(".woff2") ? file : `${file}.gz`).size,
    0,
  );
}

/** Opens Home, and returns the compressed size of the files that it needs. Scripts that it requests once it is shown do not count. */
async function firstPageBytes(page: Page, link: string): Promise<number> {
  await page.addInitScript(() => {
    const observer = new MutationObserver(() => {
      if (document.querySelector(".frame h1") === null) return;
      performance.mark("shown");
      observer.disconnect();
    });
    observer.observe(document, { subtree: true, childList: true });
  });
  await page.goto(link);
  await settled(page);
  return page.evaluate(async () => {
    await document.fonts.ready;
    const [shown] = performance.getEntriesByName("shown");
    if (shown === undefined) throw new Error("Home was not shown");
    return performance
      .getEntries()
      .filter((entry) => entry instanceof PerformanceResourceTiming)
      .filter(({ initiatorType, name, startTime }) => initiatorType !== "fetch" && !(name.endsWith(".js") && startTime > shown.startTime))
      .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0);
  });
}

/**
 * Returns the longest delay from an event to the frame that shows its change. `change` switches something on or off, and returns
 * the time of the event. `word` is visible while it is on.
 */
async function slowest(page: Page, word: string, change: (on: boolean) => Promise<number>): Promise<number> {
  let most = 0;
  await settled(page);
  for (let round = 0; round < CHANGES; round++) {
    const on = round % 2 === 0;
    const watch = await page.evaluateHandle(
      ([text, wanted]) => {
        const shown = () => document.querySelector("main")?.textContent.includes(text) === wanted;
        if (shown()) throw new Error(`"${text}" is as wanted before the change`);
        const drawn = new Promise<number>((resolve, reject) => {
          const observer = new MutationObserver(() => {
            if (!shown()) return;
            observer.disconnect();
            requestAnimationFrame(() => setTimeout(() => resolve(Date.now())));
          });
          observer.observe(document.body, { subtree: true, childList: true, characterData: true });
          setTimeout(() => reject(new Error(`"${text}" did not change`)), 20_000);
        });
        return { drawn };
      },
      [word, on] as const,
    );
    const happened = await change(on);
    most = Math.max(most, (await watch.evaluate(({ drawn }) => drawn)) - happened);
    await sleep(150);
  }
  return most;
}

function memory(): { own: number; resident: number } {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const field = (name: string) => 1024 * Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1]);
  return { own: field("RssAnon"), resident: field("VmRSS") };
}

/** Cordons or uncordons n2, and returns the timestamp of the event that n1 sends. */
function cordon(on: boolean): Promise<number> {
  return new Promise((resolve, reject) => {
    const request = get({ socketPath: socket, path: "/v1/events", timeout: 20_000 }, (response) => {
      createInterface(response)
        .on("error", reject)
        .on("line", (line) => {
          const event = JSON.parse(line) as PoolEvent;
          if (event.type === "synced")
            execFileSync(ppn, [on ? "cordon" : "uncordon", "n2"], { env: { PPN_SOCKET: socket }, stdio: "ignore" });
          if (event.node !== "n2" || event.detail?.cordoned !== on) return;
          resolve(event.time_unix_ms ?? NaN);
          request.destroy();
        });
    });
    request.on("error", reject).on("timeout", () => request.destroy(new Error("no event came")));
  });
}

async function inLab(page: Page): Promise<{ firstBytes: number; ms: number; own: number; resident: number }> {
  const before = memory();
  return served(ppn, socket, root, async (link) => {
    const most = { ...before };
    const firstBytes = await firstPageBytes(page, link);
    for (const route of ["", "vms", "machines", "machines/n1", "machines/n2", "activity", ""]) {
      await settled(page);
      await page.goto(routeOf(link, route));
      await settled(page);
      Object.assign(most, { own: Math.max(most.own, memory().own), resident: Math.max(most.resident, memory().resident) });
    }
    return {
      firstBytes,
      ms: await slowest(page, "Cordoned", cordon),
      own: most.own - before.own,
      resident: most.resident - before.resident,
    };
  });
}

async function inLargePool(page: Page): Promise<number[]> {
  const standIn = new StandIn(makeScene("large"), root);
  const { vms, machines } = standIn.scene;
  const [vm, machine] = [vms.find(({ name }) => name === "build-2"), machines[1]];
  const emit = (event: object) => {
    const time = Date.now();
    standIn.emit(event);
    return Promise.resolve(time);
  };
  let turn = 0;
  const churn = setInterval(
    () => standIn.emit({ type: "vm-updated", vm: { ...vms[500 + (turn++ % 500)], copy_unix_ms: Date.now() } }),
    CHURN_MS,
  );
  try {
    await standIn.listenAt(join(work, "stand-in.sock"));
    return await served(ppn, join(work, "stand-in.sock"), root, async (link) => {
      const stopping = (on: boolean) => emit({ type: "vm-updated", vm: { ...vm, state: on ? "stopping" : "running" } });
      await page.goto(link);
      const home = await slowest(page, "Stopping", stopping);
      await page.goto(routeOf(link, "vms"));
      const list = await slowest(page, "Stopping", stopping);
      await page.goto(routeOf(link, "machines"));
      return [
        home,
        list,
        await slowest(page, "Down", (on) =>
          emit({ type: on ? "node-dead" : "node-alive", detail: { ...machine, state: on ? "dead" : "alive" } }),
        ),
      ];
    });
  } finally {
    clearInterval(churn);
    standIn.close();
  }
}

const browser = await launch();
try {
  const page = await browser.newPage({ viewport: SIZES.desktop });
  const bytes = weight();
  const lab = await inLab(page);
  const [home = NaN, list = NaN, map = NaN] = await inLargePool(page);
  const rows: [string, number, number, string][] = [
    ["the first page, compressed", lab.firstBytes / 1000, GOALS.firstBytes / 1000, "kB"],
    ["all screens, compressed, without the consoles", bytes / 1000, Infinity, "kB"],
    [`event to screen, slowest of ${CHANGES}: lab of 3 nodes`, lab.ms, GOALS.ms, "ms"],
    ["the same, 50 nodes and 1,000 VMs: Home", home, GOALS.ms, "ms"],
    ["the same: VMs", list, GOALS.ms, "ms"],
    ["the same: Machines, when one dies", map, GOALS.ms, "ms"],
    ["ppn-node with an open page: more memory of its own", lab.own / 1000, GOALS.daemonBytes / 1000, "kB"],
  ];
  for (const [what, value, goal, unit] of rows)
    console.log(`${what.padEnd(54)} ${value.toFixed(0).padStart(5)} ${unit}${goal < Infinity ? `   promised: under ${goal}` : ""}`);
  console.log(`${"the same with the code that it mapped (RSS)".padEnd(54)} ${(lab.resident / 1000).toFixed(0).padStart(5)} kB`);
  console.log(
    JSON.stringify({
      schema: 1,
      bench: "web",
      first_bytes: lab.firstBytes,
      bytes,
      lab_ms: lab.ms,
      large_ms: [home, list, map],
      own_bytes: lab.own,
      rss_bytes: lab.resident,
    }),
  );
  process.exitCode = rows.every(([, value, goal]) => value < goal) ? 0 : 1;
} finally {
  await browser.close();
}
