// tests/system/web/owner browser: the owner creates a passkey on a phone, and manages the pool from it. n3 asks to join.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, ppn, run, until, visit } from "../lib/lab.ts";
import { addAuthenticator, trustRoot } from "../lib/passkey.ts";
import { openPerson } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

const [labTool = "", folder = ""] = process.argv.slice(2);
const show = (page: Page, screen: string) => page.goto(`https://pool.ppn/#/${screen}`);

async function check(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `${name}.png`) });
}

async function addDevice(page: Page, name: string, opener: string): Promise<void> {
  await button(page, opener).click();
  await page.getByRole("dialog").getByLabel("Name").fill(name);
  await check(page, `owner-add-${name}`);
  await confirm(page, "Add the device");
  await page.getByRole("img", { name: `QR code for ${name}` }).waitFor();
  await confirm(page, "Done");
}

async function importServer(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await show(page, "new");
  await button(page, "Import a server").click();
  await dialog.getByLabel("File").setInputFiles(join(folder, "server.raw"));
  await dialog.getByLabel("Data disks").setInputFiles(join(folder, "data.raw"));
  await dialog.getByLabel("CPUs").fill("2");
  await dialog.getByLabel("Memory").fill("0.125");
  await check(page, "owner-import");
  if (await dialog.getByLabel("Allow emulation").count()) await dialog.getByLabel("Allow emulation").check();
  await confirm(page, "Import");
  await page.getByText("2 CPUs, 128 MiB memory, 2 MiB disk, 1 data disk (3 MiB)").first().waitFor();
}

async function activity(page: Page): Promise<void> {
  const rows = (hasText: RegExp) => page.getByRole("row").filter({ hasText });
  await show(page, "activity");
  await rows(/Admitted n3/).waitFor();
  assert.match(await rows(/Asked to admit n3/).innerText(), /Not approved/);
  assert.equal(await rows(/Änna to People/).count(), 1);
  assert.equal(await rows(/Failed|signature|[0-9a-f]{32}/).count(), 0);
  await check(page, "owner-activity");
}

await trustRoot(folder);

await visit("n2", async (here) => {
  const page = await here.open("http://pool.ppn/", { viewport: SIZES.phone });
  const unlocks = await addAuthenticator(page);
  await here.step("plain HTTP leads to HTTPS, and that to the passkey", async () => {
    await page.getByRole("link", { name: "Open https://pool.ppn" }).click();
    await button(page, "Create a passkey").waitFor();
    await check(page, "owner-passkey");
    await button(page, "Create a passkey").click();
    await button(page, "Create a passkey").waitFor({ state: "detached" });
  });
  await here.step("only an unlocked passkey admits a machine", async () => {
    await show(page, "machines");
    await button(page, "Admit n3").click();
    await unlocks(false);
    await button(page, "The words match: admit").click();
    await page
      .getByRole("dialog")
      .getByText(/The passkey request failed.* NotAllowedError: ./)
      .waitFor();
    assert.doesNotMatch(await ppn("n1", "nodes"), /n3/);
    await check(page, "owner-refused");
    await unlocks(true);
    await button(page, "The words match: admit").click();
    await page.getByText("3 of 3 machines up").waitFor();
  });
  await here.step("a console opens only with the passkey", async () => {
    await show(page, "vms/books");
    await unlocks(false);
    await openTab(page, "Console");
    await page.getByText("The passkey request failed").waitFor();
    await openTab(page, "Overview");
    await unlocks(true);
    await show(page, "vms/books/screen");
    await page.getByText("Connected", { exact: true }).waitFor();
    await page.locator(".glass canvas[width='720']").waitFor();
    await check(page, "owner-console");
  });
  await here.step("a server with two disks is imported with the passkey", () => importServer(page));
  await here.step("a person, devices, and the switch of encryption", async () => {
    await show(page, "people");
    await button(page, "Add a person").click();
    await page.getByRole("dialog").getByLabel("Name").fill("Änna");
    await confirm(page, "Add the person");
    await show(page, "settings/devices");
    await addDevice(page, "tablet", "Add a device");
    await openPerson(page, "Änna");
    await addDevice(page, "hers", "Add a device for Änna");
    await show(page, "settings/encryption");
    await button(page, "Encrypt new VMs").click();
    await button(page, "Stop encrypting new VMs").waitFor();
  });
  await here.step("Activity has one row for each approved action, and keeps the request that was not approved", () => activity(page));
  await here.step("without the first machine, it blocks a device and removes the person", async () => {
    await run(labTool, "off", "n1");
    await until("n2 misses n1", async () => /n1 .*(dead|unreachable)/.test(await ppn("n2", "nodes")));
    await show(page, "settings/devices");
    await button(page, "Remove tablet").click();
    await confirm(page, "Remove");
    await page.getByText("Blocked", { exact: true }).waitFor();
    await openPerson(page, "Änna");
    await button(page, "Remove Änna").click();
    await confirm(page, "Remove");
    await show(page, "settings/devices");
    await page.getByText("This device’s user has been removed").waitFor();
    await check(page, "owner-devices");
  });
});
