import { existsSync } from "node:fs";
import { type Browser, chromium, type Page } from "playwright-core";

export const SIZES = { desktop: { width: 1280, height: 800 }, tablet: { width: 820, height: 1100 }, phone: { width: 390, height: 800 } };
export type Size = keyof typeof SIZES;

const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

/** Launches Debian's Chromium. The headless shell is preferred, because it has the same engine but does not draw a browser window. */
export function launch(...args: string[]): Promise<Browser> {
  const executablePath = process.env.PPN_CHROMIUM ?? (existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : "/usr/bin/chromium");
  return chromium.launch({ executablePath, args: ["--disable-gpu", ...args] });
}

/** Options that save CPU time in a test: fewer processes, and no optimising compiler for tabs that live for seconds. */
export const LOW_CPU = [
  "--in-process-gpu",
  "--disable-software-rasterizer",
  // This replaces Playwright's list, so all features but the first are copied from there.
  "--enable-features=NetworkServiceInProcess2,CDPScreenshotNewSurface,SkipListAccountsWithoutGaiaCookies",
  "--js-flags=--no-turbofan --no-maglev --single-threaded-gc --min-semi-space-size=16",
];

/** Waits until the browser has rendered a frame and run the effects that follow it. */
export async function drawn(page: Page): Promise<void> {
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(resolve)))));
}

/** Waits until all loading indicators are gone. */
export async function settled(page: Page): Promise<void> {
  await page.locator("h1").waitFor();
  await page.evaluate(async () => {
    for (let calm = 0, tries = 0; calm < 3 && tries < 100; tries++) {
      calm = document.querySelector("main .loading:not(dialog *)") === null ? calm + 1 : 0;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  });
}
