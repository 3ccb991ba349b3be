// Measures what an open Home page costs its machine, and prints it as JSON. `tools/bench home` runs this once for each version.
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { launch, LOW_CPU, settled, SIZES } from "../lib/chromium.ts";
import { served } from "../lib/served.ts";

/** Lets the requests for the first screen finish. */
const LOADING_MS = 3000;

const [root = "", ppn = "", socket = "", daemon = "", seconds = ""] = process.argv.slice(2);

/** The CPU time of a process's threads. The scheduler counts it in nanoseconds, whereas /proc/PID/stat would round it to 10 ms. */
function cpuMs(pid: number): number {
  const ofThread = (thread: string) => parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"));
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + ofThread(thread), 0) / 1e6;
}

async function cpuWhileWaiting(pids: number[]): Promise<number> {
  const total = () => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
  const before = total();
  await sleep(Number(seconds) * 1000);
  return total() - before;
}

const browser = await launch(...LOW_CPU);
try {
  const page = await browser.newPage({ viewport: SIZES.desktop });
  const network = await page.context().newCDPSession(page);
  let bytes = 0;
  network.on("Network.dataReceived", ({ dataLength }) => (bytes += dataLength));
  await network.send("Network.enable");

  await served(ppn, socket, root, async (link, server) => {
    const pids = [Number(daemon), server];
    const closed = await cpuWhileWaiting(pids);

    await page.goto(link);
    await settled(page);
    await page.getByText(/\d+ VMs running/).waitFor();
    await sleep(LOADING_MS);
    bytes = 0;
    const open = await cpuWhileWaiting(pids);
    console.log(JSON.stringify({ closed_ms: closed, open_ms: open, bytes }));
  });
} finally {
  await browser.close();
}
