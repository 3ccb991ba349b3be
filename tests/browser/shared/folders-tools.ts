// Helpers for the stories about shared folders. Their arguments are the test's folder and the names of steps.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, run, type Visit, visit } from "../lib/lab.ts";
import { go } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

export const [work = ""] = process.argv.slice(2);
/** The timeout for the first setup and for opening a backup for the first time, which are slow on a busy machine. */
const SLOW = { timeout: 1_500_000 };

/** Values that were read from the web UI are saved in files, because a later step may run in another process. */
export const note = (name: string, text: string) => writeFileSync(join(work, `noted-${name}`), text);
export const noted = (name: string) => readFileSync(join(work, `noted-${name}`), "utf8");
export const card = (page: Page, name: string) => page.locator(".card").filter({ has: page.getByRole("heading", { name, exact: true }) });
export const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
export const onPc = (...words: string[]) => run("ip", "netns", "exec", `ppn-${process.env.PPN_LAB_NAME ?? ""}-n8`, ...words);

/** Returns smbclient's output, even if it fails. `input` is a command whose output is piped to smbclient. */
export function smb(who: string, share: string, command: string, input = "echo written"): Promise<string> {
  const script = `${input} | LC_ALL=C.UTF-8 smbclient -s /dev/null -t 120 "$@" 2>&1; true`;
  return onPc("sh", "-c", script, "sh", `//${noted("address")}/${share}`, "-U", noted(who), "-c", command);
}

/** smbclient exits after a "put" from its standard input, so a second run reads the file back. */
export async function assertWrites(who: string, share: string, name: string): Promise<void> {
  assert.doesNotMatch(await smb(who, share, `put - ${name}`), /NT_STATUS/);
  assert.match(await smb(who, share, `get ${name} -`), /^written$/m);
}

export async function pictures(page: Page, name: string): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  const before = page.viewportSize() ?? SIZES.desktop;
  await assertAccessible(page);
  for (const size of ["phone", "desktop"] as const) {
    await page.setViewportSize(SIZES[size]);
    const [width, height] = await page.evaluate(() => [document.documentElement.scrollWidth, document.documentElement.scrollHeight]);
    assert.ok(width <= SIZES[size].width, `${name} is wider than a ${size}`);
    if (folder === undefined) continue;
    if ((await page.getByRole("dialog").count()) === 0) await page.setViewportSize({ width, height });
    await page.screenshot({ path: join(folder, `story-${name}-${size}.png`) });
  }
  await page.setViewportSize(before);
}

/** Opens the tab of the shared folders that has their logins, permissions, imports and checks. */
export async function administer(page: Page): Promise<void> {
  await go(page, "Folders");
  await openTab(page, "Administration");
}

export async function officeAddress(page: Page): Promise<string> {
  return (
    await page
      .getByText(/^smb:\/\/[\d.]+$/)
      .first()
      .innerText()
  ).replace("smb://", "");
}

export async function shownLogin(dialog: Locator): Promise<string> {
  const value = (what: string) =>
    dialog
      .locator(".copy")
      .filter({ has: button(dialog.page(), `Copy the ${what}`) })
      .first()
      .innerText();
  return `${(await value("username")).trim()}%${(await value("password")).trim()}`;
}

/** Waits for `expected`, but fails immediately if the web UI shows an error. */
export async function succeeds(page: Page, expected: Locator): Promise<void> {
  await expected.or(page.getByRole("alert")).first().waitFor(SLOW);
  assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
}

export async function play(steps: Partial<Record<string, (page: Page, here: Visit) => Promise<void>>>): Promise<void> {
  await visit("n1", async (here) => {
    const page = await here.open(await here.link());
    for (const name of process.argv.slice(3)) {
      const step = steps[name];
      assert.ok(step, `there is no step ${name}`);
      await here.step(name, () => step(page, here));
    }
  });
}
