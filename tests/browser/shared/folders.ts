// Tests the screens of shared folders against the stand-in, as a step of story.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { GIB } from "../../../web/src/lib/format.ts";
import { appStatus, failure, FOLDERS, PERSON } from "../stand-in/app-status.ts";
import { administer } from "./folders-tools.ts";
import { button, confirm, checkScreen, posted, type Visit } from "../lib/lab.ts";
import { makeScene, problem, step } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go } from "../lib/steps.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

type Report = (change: Partial<Vm>) => void;

async function submitted(page: Page, name: string, end: string): Promise<Record<string, unknown>> {
  const body = await posted(page.getByRole("dialog"), name, end);
  await page.getByRole("dialog").waitFor({ state: "detached" });
  return body;
}

async function address(page: Page, report: Report): Promise<void> {
  await page.getByText("Steps for Windows").click();
  await page.getByLabel("Steps for").selectOption("windows");
  await page.getByRole("listitem").getByText("\\\\FILES", { exact: true }).waitFor();
  await checkScreen(page, "folders");
  report({ lan_state: "unreachable" });
  await page.getByText("Not reachable from the office").waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /FILES|192\.168\.1\.40|Running/);
}

async function rightsAndFailures(page: Page): Promise<void> {
  const permission = page.getByRole("dialog").getByLabel(PERSON.name);
  await button(page, "Change: Shared").click();
  assert.deepEqual(await permission.locator("option").allInnerTexts(), ["Read and write"]);
  await page.getByRole("dialog").getByLabel("Everyone").selectOption("none");
  assert.equal(await permission.inputValue(), "none");
  await confirm(page, "Cancel");

  await button(page, "Change: payroll").click();
  assert.equal(await permission.inputValue(), "read");
  await permission.selectOption("none");
  assert.deepEqual(await submitted(page, "Change", "/folder-change"), { fields: { name: "payroll", rights: { [PERSON.id]: "none" } } });
  await button(page, "Show 2 failures").click();
  assert.deepEqual(await posted(page, "Show more", "/import-failures"), { fields: { name: "import-1", offset: "1" } });
  await page.getByText("second.pst").waitFor();
  await page.getByText("<b>locked</b>.xlsx").waitFor();
  await confirm(page, "Close");
}

async function usbDisk(page: Page, report: Report): Promise<void> {
  const disk = { id: "1058:25a2", name: "Elements", serial: "", port: "1-2" };
  const fields = [{ name: "disk", label: "Disk", type: "choice", choices: [{ value: "sdb1", label: "Fotos" }] }];
  const actions = FOLDERS.actions.map((action) => (action.name === "import-usb" ? { ...action, fields } : action));
  await page.route(/\/usb-devices\?/, (route) => route.fulfill({ json: { devices: [disk] } }));
  await chooseFromMenu(page, "Copy from a USB disk");
  assert.deepEqual(await posted(page, "Attach Elements at port 1-2", "/attach"), { device: "1-2" });
  report({ usb_devices: [{ ...disk, node: "office", state: "needs-restart" }] });
  await button(page, "Restart files").waitFor();
  await page.route(/\/app$/, (route) => route.fulfill({ json: { ...FOLDERS, actions } }));
  report({ usb_devices: [{ ...disk, node: "office", state: "attached" }] });
  assert.deepEqual(await submitted(page, "Copy from a USB disk", "/import-usb"), { fields: { disk: "sdb1" } });
  await button(page, "Detach Elements").click();
  assert.deepEqual(await submitted(page, "Detach", "/detach"), { device: disk.id });
}

async function passkeyAndConversion(page: Page): Promise<void> {
  const openWith = async (status: number, json: object) => {
    await go(page, "Home");
    await page.getByRole("list", { name: "Problems" }).waitFor();
    await page.route(/\/app$/, (route) => route.fulfill({ status, json }));
    await go(page, "Folders");
  };
  await openWith(403, { error: { code: "signature", message: "" } });
  await button(page, "Use the passkey").waitFor();
  await openWith(200, { ...appStatus("", false), outdated: true });
  await page.getByText("The folders are unavailable while").waitFor();
  await page.getByRole("link", { name: "Convert" }).click();
  await button(page, "Preview changes").waitFor();
}

export async function folders(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const vm = standIn.scene.vms.find(({ name }) => name === "files");
  assert.ok(vm);
  const report: Report = (change) => standIn.emit({ type: "vm-updated", vm: Object.assign(vm, change) });
  const next = step("grow-disk", "ppn resize files --disk 333G", { vm: "files", size: "333G" });
  standIn.scene.status.problems = [problem("guest-disk-full", "warning", { subject: { type: "vm", id: vm.id, name: "files" }, next })];
  try {
    const page = await here.open(await standIn.listen());
    await page.route(/\/(change|attach|detach|folder-change|import-usb)$/, (route) => route.fulfill({ json: {} }));
    await page.route(/\/import-failures$/, (route) => route.fulfill({ json: { failures: [failure("second.pst")] } }));
    await button(page, "Grow the disk").click();
    assert.deepEqual(await submitted(page, "Grow", "/change"), { disk_bytes: 333 * GIB });
    await administer(page);
    await address(page, report);
    report({ disk_usage: { used_bytes: GIB, total_bytes: GIB, level: "full", grows_live: true } });
    await page.getByText("Deleted and overwritten files still use disk space").waitFor();
    await rightsAndFailures(page);
    await button(page, "Restore files from a backup").click();
    await page.getByRole("dialog").getByLabel("Backup", { exact: true }).waitFor();
    await page.keyboard.press("Escape");
    await usbDisk(page, report);
    await passkeyAndConversion(page);
    await page.close();
  } finally {
    standIn.close();
  }
}
