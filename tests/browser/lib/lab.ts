// Helpers for testing the web UI against a real lab, which the calling script has created (tests/lib/web.sh).
import assert from "node:assert/strict";
import { type ChildProcessByStdio, execFile, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect, promisify } from "node:util";
import { type Browser, type BrowserContextOptions, errors, type Locator, type Page } from "playwright-core";
import { violations } from "./axe.ts";
import { launch, LOW_CPU, settled, SIZES } from "./chromium.ts";
import { speakNonsense } from "./nonsense.ts";

/** Only a test that fails waits this long. On a busy machine a guest needs minutes to boot. */
const WAIT_MS = 400_000;
const DESCRIBE_MS = 60_000;
const POLL_MS = 500;

const bin = process.env.PPN_BIN ?? "";
const environment = (node: string) => ({
  ...process.env,
  PPN_SOCKET: `/run/ppn-lab/${process.env.PPN_LAB_NAME ?? ""}/nodes/${node}/ppn.sock`,
});

export async function run(program: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(program, words, { timeout: WAIT_MS })).stdout;
}

export async function ppn(node: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(join(bin, "ppn"), words, { env: environment(node), timeout: WAIT_MS })).stdout;
}

export async function until(what: string, condition: () => Promise<unknown>): Promise<void> {
  const end = performance.now() + WAIT_MS;
  while (!(await condition())) {
    if (performance.now() > end) throw new errors.TimeoutError(`Waited in vain until ${what}`);
    await sleep(POLL_MS);
  }
}

export const button = (within: Page | Locator, name: string | RegExp): Locator => within.getByRole("button", { name, exact: true });

/** Presses a button in the open dialog, and waits until the dialog closes. Fails if the dialog shows an error. */
export async function confirm(page: Page, name: string | RegExp): Promise<void> {
  const dialog = page.getByRole("dialog").filter({ has: button(page, name) });
  await button(dialog, name).click();
  await until("the dialog closes", async () => {
    assert.deepEqual(await dialog.getByRole("alert").allInnerTexts(), []);
    return (await dialog.count()) === 0;
  });
}

export async function assertAccessible(page: Page): Promise<void> {
  await settled(page);
  assert.deepEqual(await violations(page), [], `axe on ${page.url()}`);
}

/** Checks the screen, and saves a screenshot in the folder PPN_SCREENSHOTS if that is set. */
export async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `${name}.png`) });
}

/** Presses the button, and returns the body that it posts to the path with this suffix. */
export async function posted(within: Page | Locator, name: string, end: string): Promise<Record<string, unknown>> {
  const pressed = button(within, name);
  const asked = pressed.page().waitForRequest((request) => request.method() === "POST" && request.url().endsWith(end));
  const [sent] = await Promise.all([asked, pressed.click()]);
  return sent.postDataJSON() as Record<string, unknown>;
}

/** One browser and one `ppn web` process, which is started when the first link is needed. */
export class Visit {
  /** Script errors, violations of the content security policy, and requests to other origins. */
  readonly faults: string[] = [];
  /** If true, tabs that are opened from now on receive nonsense instead of the daemon's messages. */
  nonsense = false;
  readonly browser: Browser;
  private readonly node: string;
  private server?: ChildProcessByStdio<Writable, Readable, null>;
  private links?: AsyncIterator<string, undefined>;

  constructor(browser: Browser, node: string) {
    this.browser = browser;
    this.node = node;
  }

  async link(): Promise<string> {
    this.server?.stdin.write("\n");
    this.server ??= spawn(join(bin, "ppn"), ["web", "--no-open", "--json"], {
      env: environment(this.node),
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.links ??= createInterface(this.server.stdout)[Symbol.asyncIterator]();
    const { value } = await this.links.next();
    assert.ok(value, "ppn web has ended");
    return (JSON.parse(value) as { url: string }).url;
  }

  /** Opens a tab that shares no state with the others. */
  async open(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const { host } = new URL(url);
    const page = await this.browser.newPage({ viewport: SIZES.desktop, reducedMotion: "reduce", ...options });
    const check = (asked: string) =>
      /^(data|blob):/.test(asked) || new URL(asked).host === host || this.faults.push(`a request to ${asked}`);
    page.setDefaultTimeout(WAIT_MS);
    page.on("request", (request) => check(request.url()));
    page.on("websocket", (socket) => check(socket.url()));
    page.on("pageerror", (error) => this.faults.push(error.stack ?? error.message));
    page.on("console", (message) => message.text().includes("Content Security Policy") && this.faults.push(message.text()));
    if (process.env.PPN_TRACE) await page.context().tracing.start({ snapshots: true });
    if (this.nonsense) await speakNonsense(page);
    await page.goto(url);
    return page;
  }

  /** Opens the web UI as the device does. The certificate is not verified, which https.ts does. */
  openAsDevice(options: BrowserContextOptions = {}): Promise<Page> {
    return this.open("https://pool.ppn/", { ignoreHTTPSErrors: true, ...options });
  }

  async step(title: string, work: () => Promise<void>): Promise<void> {
    console.log(`-- ${title} (${Math.round(process.uptime())}s)`);
    await work();
    assert.deepEqual(this.faults, []);
  }

  /** Prints the content and activity of each tab after a failure. A tab that hangs does not prevent this for the others. */
  async describe(error: unknown): Promise<void> {
    const folder = process.env.PPN_FAILURE_FOLDER ?? mkdtempSync(join(tmpdir(), "ppn-failure-"));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "error.txt"), [inspect(error), ...this.faults].join("\n"));
    for (const [index, page] of this.browser
      .contexts()
      .flatMap((context) => context.pages())
      .entries()) {
      page.setDefaultTimeout(DESCRIBE_MS);
      if (process.env.PPN_TRACE)
        await page
          .context()
          .tracing.stop({ path: join(folder, `trace-${index}.zip`) })
          .catch(console.log);
      console.log(`---- ${page.url()}\n${await page.locator("body").ariaSnapshot().catch(String)}`);
      await page.screenshot({ path: join(folder, `tab-${index}.png`) }).catch(console.log);
    }
  }

  /** Stops this visit's `ppn web`. The browser stays open, because another visit may share it. */
  stop(): void {
    this.server?.kill();
  }

  async close(): Promise<void> {
    this.stop();
    await this.browser.close();
  }
}

export async function visit(node: string, story: (visit: Visit) => Promise<void>): Promise<void> {
  const current = new Visit(await launch(...LOW_CPU), node);
  try {
    await story(current);
  } catch (thrown) {
    console.log(thrown, current.faults);
    process.exitCode = 1;
    await current.describe(thrown);
  } finally {
    await current.close();
  }
}
