import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { drawn, settled, SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, ppn, until, type Visit } from "../lib/lab.ts";

export const [LAB = "", WORK = "", ...CHOSEN] = process.argv.slice(2);
/** The browser's own address in the lab. */
export const DESK = "10.99.9.1";
export const MARKUP = "<img src=x onerror=alert(1)>";

export type Part = (page: Page, here: Visit) => Promise<void>;

/** Returns the JSON output of `ppn`, for comparison with what the web UI shows. */
export const cliJson = async <T>(...words: string[]): Promise<T> => JSON.parse(await ppn("n1", ...words, "--json")) as T;
export const vms = async (): Promise<Vm[]> => (await cliJson<{ vms: Vm[] }>("ps")).vms;

export async function vmIs(name: string, wanted: Partial<Vm>): Promise<void> {
  const condition = (vm: Vm) => vm.name === name && Object.entries(wanted).every(([key, value]) => vm[key as keyof Vm] === value);
  await until(`${name} has ${JSON.stringify(wanted)}`, async () => (await vms()).some(condition));
}

export const logHas = (name: string, text: string): Promise<void> =>
  until(`${name} prints ${text}`, async () => (await ppn("n1", "logs", name)).includes(text));
export const field = (within: Page | Locator, label: string): Locator => within.getByLabel(label, { exact: true });
export const dialog = (page: Page): Locator => page.getByRole("dialog");
export const tick = (page: Page, name: string, on = true): Promise<void> => page.getByRole("checkbox", { name }).setChecked(on);
export const choose = (page: Page, title: string): Promise<void> => page.getByRole("radio", { name: new RegExp(`^${title}( |$)`) }).check();
export const sees = (within: Page | Locator, text: string | RegExp): Promise<void> => within.getByText(text).first().waitFor();

export async function go(page: Page, route: string): Promise<void> {
  await page.goto(`${new URL(page.url()).origin}/#/${route}`);
  await drawn(page);
  await page.locator("main .loading:not(dialog *)").first().waitFor({ state: "detached" });
  await settled(page);
}

/** Presses a button whose result is shown for only a few seconds. On a busy machine, polling could miss it. */
export async function pressAndSee(page: Page, name: string, text: string): Promise<void> {
  const watch = await page.evaluateHandle((wanted) => {
    const state = { seen: false };
    new MutationObserver((_, observer) => {
      state.seen = new XMLSerializer().serializeToString(document.body).includes(wanted);
      if (state.seen) observer.disconnect();
    }).observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true });
    return state;
  }, text);
  await button(page, name).click();
  await until(`the page says "${text}"`, () => watch.evaluate(({ seen }) => seen));
}

/** Opens a dialog, fills in its fields by their labels, and submits it. */
export async function act(page: Page, opener: string, action: string, fields: Record<string, string> = {}): Promise<void> {
  await button(page, opener).click();
  for (const [label, text] of Object.entries(fields)) await field(dialog(page), label).fill(text);
  await confirm(page, action);
}

/** Submits a form that must fail with this cause. */
export async function isRefused(within: Page | Locator, action: string, cause: RegExp): Promise<void> {
  await button(within, action).click();
  await within.getByRole("alert").filter({ hasText: cause }).first().waitFor();
}

/** Checks that the current screen passes axe and fits on a phone. */
export async function checkScreen(page: Page, name: string): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  const before = page.viewportSize() ?? SIZES.desktop;
  await assertAccessible(page);
  for (const [size, colorScheme] of [
    ["phone", "dark"],
    ["desktop", "light"],
  ] as const) {
    if (size === "desktop" && before.width < SIZES.desktop.width) continue;
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await drawn(page);
    await until(`${name} fits a ${size}`, () =>
      page.evaluate(() =>
        [document.documentElement, ...document.querySelectorAll("dialog")].every((box) => box.scrollWidth <= box.clientWidth),
      ),
    );
    if (folder === undefined) continue;
    mkdirSync(folder, { recursive: true });
    await page.evaluate(() => scrollTo(0, 0));
    await page.screenshot({ path: join(folder, `${name}-${size}.png`), fullPage: (await dialog(page).count()) === 0 });
  }
}
