// Tests the layout of a VM's page against the stand-in, as a step of story.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Problem } from "../../../web/src/api/schema.ts";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, type Visit } from "../lib/lab.ts";
import { makeScene, problem, step } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { chooseFromMenu, menuButton, openTab, tab } from "../lib/vm-page.ts";

const focused = (page: Page) => page.locator(":focus");
const heading = (page: Page, name: string) => page.getByRole("heading", { name, exact: true });

async function menuByKeyboard(page: Page): Promise<void> {
  const press = async (key: string, item: string) => {
    await page.keyboard.press(key);
    await page.getByRole("menuitem", { name: item, exact: true }).and(focused(page)).waitFor();
  };
  const escape = async () => {
    await page.keyboard.press("Escape");
    await menuButton(page).and(focused(page)).waitFor();
  };

  await menuButton(page).focus();
  await press("ArrowUp", "Remove");
  await press("ArrowDown", "Take snapshot");
  await checkScreen(page, "vm-menu");
  await escape();

  await press("Enter", "Take snapshot");
  await press("c", "Clone");
  await page.keyboard.press("Space");
  await heading(page, "Clone web").waitFor();
  await escape();

  await press("Space", "Take snapshot");
  await page.keyboard.press("Tab");
  await tab(page, "Overview").and(focused(page)).waitFor();
  assert.equal(await page.getByRole("menu").count(), 0);
}

async function emptySections(page: Page): Promise<void> {
  await heading(page, "Address").waitFor();
  assert.equal(await heading(page, "Notes").count(), 0);

  await chooseFromMenu(page, "Attach a USB device");
  await heading(page, "Configuration").waitFor();
  await button(page.getByRole("dialog"), "Close").click();
  assert.equal(await heading(page, "USB devices").count(), 0);
}

async function whyItIsSlow(page: Page, standIn: StandIn): Promise<void> {
  const [web] = standIn.scene.vms;
  assert.ok(web);
  const waits = { cpu_wait_percent: 76, disk_wait_ms: 120, waits_for_cpu: true, at_io_limit: true };
  await page.route("**/v1/figures", (route) => route.fulfill({ json: { nodes: [], vms: [{ id: web.id, status: "ok", ...waits }] } }));

  await openTab(page, "Overview");
  await page.getByText("76% of the time").waitFor();
  await page.getByText("120 ms per request").waitFor();
  await page.getByText("waits for a CPU, because office is busy").waitFor();
  await page.getByText("is at its disk I/O limit").waitFor();
  await page.getByRole("img", { name: "Disk wait peaked at 45 ms" }).waitFor();
  await checkScreen(page, "vm-slow");

  standIn.emit({ type: "vm-updated", vm: { ...web, state: "stopped" } });
  await page.getByText("76% of the time").waitFor({ state: "detached" });
  assert.equal(await page.getByText("Unknown", { exact: true }).count(), 5);
  await page.unroute("**/v1/figures");
}

async function faultOnEveryTab(page: Page, standIn: StandIn): Promise<void> {
  const [web] = standIn.scene.vms;
  assert.ok(web);
  standIn.emit({ type: "vm-updated", vm: { ...web, damage_lost_bytes: 4096, task: "scrub" } });
  await heading(page, "The disk is damaged").waitFor();
  await openTab(page, "Protection");
  const [fault, tabs] = [await heading(page, "The disk is damaged").boundingBox(), await tab(page, "Protection").boundingBox()];
  assert.ok(fault && tabs && fault.y < tabs.y);

  await menuButton(page).click();
  assert.ok(await page.getByRole("menuitem", { name: "Move", exact: true }).isDisabled());
  await checkScreen(page, "vm-damaged");
  await page.keyboard.press("Escape");
}

async function wordsOfHome(page: Page, standIn: StandIn): Promise<void> {
  const [web] = standIn.scene.vms;
  assert.ok(web);
  const report = (code: string, more: Partial<Problem>) => {
    const problems = [problem(code, "error", { subject: { type: "vm", id: web.id, name: web.name }, ...more })];
    standIn.emit({ type: "status", status: { ...standIn.scene.status, problems } });
  };

  const reason = "the disk is full";
  standIn.emit({ type: "vm-updated", vm: { ...web, state: "paused", reason } });
  await page.getByText("The VM is paused.").waitFor();
  report("vm-paused", { values: { node: web.node, reason } });
  await page.getByText("Free up disk space on office, and it resumes").waitFor();
  await page.getByText(`PPN reports: ${reason}`).waitFor();
  assert.equal(await page.getByText("The VM is paused.").count(), 0);

  const next = step("thaw", "ppn thaw web", { vm: "web" });
  report("vm-frozen", { values: { reason: "frozen. If the other machine is off: ppn thaw web" }, next });
  await page.getByText("web is frozen").waitFor();
  assert.equal(await button(page, "Thaw").count(), 1);
  await checkScreen(page, "vm-frozen");

  report("disk-corrupt", { values: { node: web.node } });
  await page.getByText("have the disk of office copied").waitFor();
  report("disk-corrupt", { subject: { type: "vm", id: "a-namesake", name: web.name } });
  await button(page, "Start anyway").waitFor({ state: "detached" });
}

export async function vmLayout(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const next = step("rename", "ppn rename web", { vm: "web" });
  standIn.scene.status.problems = [problem("from-a-newer-release", "warning", { next })];
  try {
    const address = await standIn.listen();
    const page = await here.open(address, { viewport: SIZES.phone });
    await page.getByRole("link", { name: "Rename web" }).click();
    await button(page.getByRole("dialog", { name: "Rename web" }), "Cancel").click();
    await page.waitForURL("**/#/vms/web");

    await menuByKeyboard(page);
    await emptySections(page);
    await whyItIsSlow(page, standIn);
    await faultOnEveryTab(page, standIn);
    await wordsOfHome(page, standIn);

    await page.goto(`${address}#/vms/files/details`);
    await page.getByRole("heading", { level: 1, name: "Shared folders" }).waitFor();
    await page.getByRole("link", { name: "Change the app" }).waitFor();
    await page.close();
  } finally {
    standIn.close();
  }
}
