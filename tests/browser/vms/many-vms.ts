// tests/system/web/many-vms: the VM list with 100 stopped VMs on ten machines. The first VM of each machine has the tag "shop".
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Locator, Page, Route } from "playwright-core";
import { BULK_REQUESTS_MAX } from "../../../web/src/table/batch.ts";
import { SIZES } from "../lib/chromium.ts";
import { button, confirm, ppn, run, until, visit } from "../lib/lab.ts";
import { checkScreen, go, LAB, sees, vms, WORK } from "../stories/month-tools.ts";
import { bulkButton, results, rowTick } from "../lib/table.ts";

const KEYS_MAX = 60;
const SHOP = Array.from({ length: 10 }, (_, index) => `vm-${index + 1}-1`);

const all = (result: string, names = SHOP) => names.map((name) => `${name} ${result}`);
const running = async () => (await vms()).flatMap(({ name, state }) => (state === "running" ? [name] : [])).sort();

async function tabTo(target: Locator, key = "Tab"): Promise<void> {
  for (let keys = 0; !(await target.evaluate((element) => element === document.activeElement)); keys++) {
    assert.ok(keys < KEYS_MAX, "the keyboard does not reach the control");
    await target.page().keyboard.press(key);
  }
}

async function filterAndSort(page: Page): Promise<void> {
  const names = () => page.getByRole("rowheader").getByRole("link").allInnerTexts();
  await go(page, "vms");
  await sees(page, "0 of 100 VMs running");

  await page.getByLabel("Filter by machine").selectOption("n10");
  await page.getByRole("searchbox", { name: "Search VMs" }).fill("vm-10-1");
  await button(page, "Name").click();
  await button(page, "Name").click();
  await page.reload();
  await sees(page, "2 VMs found");
  assert.deepEqual(await names(), ["vm-10-10", "vm-10-1"]);

  await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: "VMs" }).click();
  await until("all VMs are listed", async () => (await names()).length === 100);
}

/** Uses only the keyboard, and counts the requests that are open at once. */
async function startTen(page: Page): Promise<void> {
  let [open, most] = [0, 0];
  await page.route("**/v1/vms/*/start", async (route) => {
    most = Math.max(most, ++open);
    const response = await route.fetch();
    open--;
    await route.fulfill({ response });
  });

  await tabTo(button(page, "shop"));
  await page.keyboard.press("Enter");
  await sees(page, "10 VMs found");
  await tabTo(rowTick(page, "all VMs"));
  for (const key of SHOP.flatMap(() => ["ArrowDown", "Space"])) await page.keyboard.press(key);
  await sees(page, "10 selected");
  await checkScreen(page, "many-selected");

  await tabTo(bulkButton(page, "Start"), "Shift+Tab");
  await page.keyboard.press("Enter");
  assert.deepEqual(await results(page), all("Started"));
  assert.deepEqual(await running(), [...SHOP].sort());
  assert.ok(most > 0 && most <= BULK_REQUESTS_MAX, `${most} requests were open at once`);
  await checkScreen(page, "many-started");

  await page.keyboard.press("Escape");
  await page.locator(".listing:focus").waitFor();
}

async function backUpSelected(page: Page): Promise<void> {
  const chosen = ["vm-1-2", "vm-1-3", "vm-2-2", "vm-3-1"];
  await ppn("n1", "backup", "vm-1-4", "--to", join(WORK, "backups"), "--system-disk");
  await go(page, "backups");
  for (const name of chosen) await rowTick(page, name).check();
  await bulkButton(page, "Back up").click();
  await button(page.getByRole("dialog"), "Back up").click();

  assert.deepEqual(await results(page), all("Backed up", chosen));
  await confirm(page, "Done");
  await go(page, "backups?state=Has+a+backup");
  await sees(page, "5 VMs found");
}

/** The request is held back until the dialog has closed. */
async function restartInBackground(page: Page): Promise<void> {
  let hold: (route: Route) => void = () => undefined;
  const held = new Promise<Route>((resolve) => (hold = resolve));
  await page.route("**/v1/vms/*/restart", hold);

  await go(page, "vms");
  for (const name of ["vm-2-1", "vm-2-2"]) await rowTick(page, name).check();
  await bulkButton(page, "Restart").click();
  await button(page.getByRole("dialog"), "Restart").click();
  await page.getByRole("list", { name: "Results" }).waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await (await held).continue();
  await sees(page, "1 restarted, 1 skipped");
}

async function stopWithOneLost(page: Page): Promise<void> {
  await run(LAB, "off", "n10");
  await go(page, "vms?tag=shop");
  await page.getByRole("cell", { name: "Unreachable" }).waitFor();
  await rowTick(page, "all VMs").check();
  await bulkButton(page, "Stop").click();
  await button(page.getByRole("dialog"), "Stop").click();

  assert.deepEqual(await results(page), ["vm-10-1 Failed", ...all("Stopped", SHOP.slice(0, -1))]);
  assert.deepEqual(await running(), []);
  await checkScreen(page, "many-stopped");
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link(), { viewport: SIZES.phone });
  await page.locator("h1").waitFor();
  await here.step("the filters and the order survive a reload", () => filterAndSort(page));
  await here.step("ten VMs start in one action", () => startTen(page));
  await here.step("the selected VMs are backed up", () => backUpSelected(page));
  await here.step("a restart continues without its dialog", () => restartInBackground(page));
  await here.step("one unreachable VM does not keep the others from stopping", () => stopWithOneLost(page));
});
