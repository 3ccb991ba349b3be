// A machine's checks, log and reboot, and a restore in place; tests/system/web/maintenance starts it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";
import { pickTime } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

const go = (page: Page, name: string) => page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();

async function shows(page: Page, name: string, text: string | RegExp): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  await page.getByRole("dialog").getByText(text).waitFor();
  await assertAccessible(page);
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("the bug report", async () => {
    await go(page, "Machines");
    const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Save a bug report").click()]);
    const report = readFileSync(await file.path(), "utf8");
    assert.match(report, /event=member network=pool-1 name=node-\d/);
    assert.doesNotMatch(file.suggestedFilename() + report, /\bn2\b|pinned/);
  });
  await here.step("the checks and the log of another machine", async () => {
    await go(page, "Machines");
    await page.getByRole("rowheader").getByRole("link", { name: "n2" }).click();
    await button(page, "Run the checks").click();
    await page.getByText(/checks passed/).click();
    await shows(page, "checks", /member of .* as n2/);
    await button(page, "Close").click();
    await button(page, "View log").click();
    await shows(page, "log", /<b>text<\/b> \?/);
    await button(page, "Close").click();
  });
  await here.step("its hardware report", async () => {
    const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Hardware report").click()]);
    const report = readFileSync(await file.path(), "utf8");
    assert.match(report, /"virtualization"/);
    assert.doesNotMatch(file.suggestedFilename() + report, /n2/);
  });
  await here.step("a reboot", async () => {
    await button(page, "Reboot").click();
    await page.getByText("Keeps running on n1, then moves back.").waitFor();
    await shows(page, "reboot", "Will be shut down and started again");
    await confirm(page, "Reboot");
  });
  await here.step("a restore in place", async () => {
    await pickTime(page, "web", /Backup/);
    await shows(page, "restore", "web keeps its name");
    await confirm(page, "Restore");
    await openTab(page, "Protection");
    await page.getByText("before-restore-1", { exact: true }).waitFor();
  });
});
