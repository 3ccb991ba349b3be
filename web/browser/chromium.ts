import { type Browser, chromium, type Page } from "playwright-core";

export const SIZES = { desktop: { width: 1280, height: 800 }, tablet: { width: 820, height: 1100 }, phone: { width: 390, height: 800 } };
export type Size = keyof typeof SIZES;

/** Debian's Chromium. */
export const launch = (): Promise<Browser> =>
  chromium.launch({ executablePath: process.env.PPN_CHROMIUM ?? "/usr/bin/chromium", args: ["--disable-gpu"] });

/** Waits until the page has been drawn, and has run the effects that follow a drawing. */
export async function drawn(page: Page): Promise<void> {
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(resolve)))));
}

/** Waits until nothing on the page is loading. */
export async function settled(page: Page): Promise<void> {
  await page.locator("h1").waitFor();
  for (let calm = 0, tries = 0; calm < 3 && tries < 100; tries++) {
    calm = (await page.locator("main .loading:not(dialog *)").count()) === 0 ? calm + 1 : 0;
    await page.waitForTimeout(100);
  }
}
