// Takes the screenshots in docs/images from a real lab. tools/screenshots runs this.
import type * as xterm from "@xterm/xterm";
import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { drawn, launch, settled } from "../lib/chromium.ts";
import { routeOf, served } from "../lib/served.ts";

/** Defined in the browser by the script of xterm.js. */
declare const Terminal: typeof xterm.Terminal;

const WIDTH = 1200;
const LINUX_CONSOLE: xterm.ITheme = { foreground: "#aaaaaa", blue: "#0000aa", brightCyan: "#55ffff", brightWhite: "#ffffff" };

const [root = "", out = "", ppn = "", socket = "", screenCommand = "", ...screenArguments] = process.argv.slice(2);

async function shootHome(page: Page, link: string): Promise<void> {
  await page.goto(link);
  await page.getByText("You can lose any one machine").waitFor();
  await page.getByRole("button", { name: "Hide the checklist" }).click();
  await settled(page);

  await page.setViewportSize({ width: WIDTH, height: await page.evaluate(() => document.documentElement.scrollHeight) });
  await page.screenshot({ path: join(out, "home.png") });
}

async function shootConsole(page: Page, link: string): Promise<void> {
  await page.setViewportSize({ width: WIDTH, height: 680 });
  await page.emulateMedia({ colorScheme: "dark" });
  await page.goto(routeOf(link, "vms/web/console"));
  await page.locator(".xterm-rows", { hasText: /\w/ }).waitFor();
  await settled(page);
  await page.screenshot({ path: join(out, "vm.png") });
}

async function shootOsScreen(page: Page): Promise<void> {
  // Check the output, not the exit code: without a keyboard, the program draws its screen once and then fails.
  const { stdout, stderr } = spawnSync(screenCommand, screenArguments, { encoding: "utf8", input: "", timeout: 120_000 });
  if (!/phase +member/.test(stdout)) throw new Error(`The PPN OS screen does not show a pool member:\n${stdout}${stderr}`);

  const packages = createRequire(import.meta.url);
  await page.setContent('<!doctype html><body style="width: fit-content; padding: 12px; background: black">');
  await page.addStyleTag({ path: packages.resolve("@xterm/xterm/css/xterm.css") });
  await page.addScriptTag({ path: packages.resolve("@xterm/xterm") });

  await page.evaluate(
    ({ text, theme }) => {
      const terminal = new Terminal({ cols: 80, rows: 30, convertEol: true, fontFamily: "monospace", theme });
      terminal.open(document.body);
      return new Promise<void>((resolve) => {
        terminal.write(text, resolve);
      });
    },
    { text: stdout, theme: LINUX_CONSOLE },
  );
  await drawn(page);
  await page.locator("body").screenshot({ path: join(out, "os-screen.png") });
}

const browser = await launch();
try {
  const page = await browser.newPage({ viewport: { width: WIDTH, height: 670 }, reducedMotion: "reduce" });
  page.setDefaultTimeout(120_000);
  await served(ppn, socket, root, async (link) => {
    await shootHome(page, link);
    await shootConsole(page, link);
  });
  await shootOsScreen(await browser.newPage());
} finally {
  await browser.close();
}
