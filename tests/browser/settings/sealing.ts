// Tests sealing; tests/system/web/sealing starts this. n1 is sealed and serves the web UI, n2 has changed firmware, and n3 runs Debian.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Sealing, Vm } from "../../../web/src/api/schema.ts";
import { assertAccessible, button, confirm, ppn, until, Visit, visit } from "../lib/lab.ts";
import { addAuthenticator, trustRoot } from "../lib/passkey.ts";
import { emptySystem, go, problem } from "../lib/steps.ts";
import { openTab, tab } from "../lib/vm-page.ts";

const [folder = "", release = ""] = process.argv.slice(2);
const policy = async () => JSON.parse(await ppn("n1", "sealing", "--json")) as Sealing;
const vm = async (name: string) => (JSON.parse(await ppn("n1", "ps", "--json")) as { vms: Vm[] }).vms.find((one) => one.name === name);
const row = (page: Page, name: string) => page.getByRole("listitem").filter({ has: page.getByText(name, { exact: true }) });

async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `${name}.png`), fullPage: true });
}

async function change(page: Page, verb: string, subject: string): Promise<void> {
  await button(page, `${verb} ${subject}`).click();
  await confirm(page, verb);
}

async function convert(page: Page, opener: string, action: string, done: string): Promise<void> {
  await button(page, opener).click();
  await button(page.getByRole("dialog"), action).click();
  await page.getByRole("dialog", { name: done }).or(page.getByRole("dialog").getByRole("alert")).waitFor();
  assert.deepEqual(await page.getByRole("dialog").getByRole("alert").allInnerTexts(), []);
  await page.keyboard.press("Escape");
}

async function lists(here: Visit, page: Page): Promise<void> {
  await here.step("a device is trusted, and then not", async () => {
    await change(page, "Trust", "phone");
    assert.deepEqual(
      (await policy()).devices.map(({ name }) => name),
      ["phone"],
    );
    await change(page, "Stop trusting", "phone");
    assert.deepEqual((await policy()).devices, []);
  });
  await here.step("a release is withdrawn, and its machine removed", async () => {
    const release = (await policy()).releases.find(({ nodes }) => nodes.includes("n2"));
    await change(page, "Withdraw", `the release ${release?.sha256.slice(0, 16) ?? ""}`);
    await row(page, "n2").getByText("its release is withdrawn").waitFor();
    await change(page, "Remove", "the seal of n2");
    await row(page, "n2").getByText("Nobody has sealed it yet").waitFor();
  });
  await here.step("a new recovery phrase", async () => {
    await button(page, "New recovery phrase").click();
    await button(page, "Allow for 10 minutes").click();
    await page.getByRole("dialog", { name: "Go to n1" }).getByText("press p, then r").waitFor();
    assert.ok((JSON.parse(await ppn("n1", "encryption", "--json")) as { new_paper_seconds: number }).new_paper_seconds > 0);
    await page.keyboard.press("Escape");
  });
}

async function vms(here: Visit, page: Page): Promise<void> {
  await here.step("a VM gets a new key, and is sealed", async () => {
    await go(page, "VMs");
    await page.getByRole("link", { name: "books", exact: true }).first().click();
    await openTab(page, "Details");
    await convert(page, "New key for books", "New key", "books has a new key");
    await convert(page, "Seal this VM", "Seal this VM", "books is sealed");
    await until("the daemon says so too", async () => (await vm("books"))?.sealed);
  });
  await here.step("a new VM is sealed", async () => {
    await go(page, "Home");
    await page.getByRole("link", { name: "New VM" }).first().click();
    await emptySystem(page);
    await page.getByRole("checkbox", { name: "Sealed" }).check();
    await page.getByRole("textbox", { name: "Name" }).fill("vault");
    await page.getByRole("checkbox", { name: "Allow emulation" }).check();
    await page.getByRole("radio", { name: "Custom" }).check();
    await page.getByLabel("Memory (GiB)").fill("0.1875");
    await page.getByLabel("CPUs", { exact: true }).fill("1");
    await page.getByLabel("Disk (GiB)").fill("0.125");
    await button(page, "Create VM").click();
    await page.getByRole("heading", { level: 1, name: "vault" }).waitFor();
    await page.getByText("Connected", { exact: true }).waitFor();
    assert.equal((await vm("vault"))?.sealed, true);
    await checkScreen(page, "sealed-vm");
  });
  const debian = new Visit(here.browser, "n3");
  await debian
    .step("a web UI without authority says why the console is closed", async () => {
      const other = await debian.open(await debian.link());
      await other.getByRole("link", { name: "vault", exact: true }).first().click();
      await other.getByText("The web UI is served by n3, which is not sealed").waitFor();
      assert.equal(await tab(other, "Console").count(), 0);
      await checkScreen(other, "sealed-closed");
    })
    .finally(() => debian.stop());
}

async function trustedDevice(here: Visit): Promise<void> {
  await ppn("n1", "sealing", "trust", "pc");
  const page = await here.open("https://pool.ppn/#/settings/devices");
  await addAuthenticator(page);
  await here.step("a trusted device stays until it has trusted another", async () => {
    await button(page, "Create a passkey").click();
    await button(page, "Remove pc").click();
    await page.getByRole("dialog").getByText("This is your only device").waitFor();
    await page.keyboard.press("Escape");
    await button(page, "Add a device").click();
    await page.getByRole("dialog").getByLabel("Name").fill("tablet");
    await page.getByRole("radio", { name: "Owner" }).check();
    await confirm(page, "Add the device");
    await page.getByText("needs access to sealed VMs").waitFor();
    await confirm(page, "Done");
    await page.goto("https://pool.ppn/#/settings/encryption");
    await change(page, "Trust", "tablet");
    assert.deepEqual(
      (await policy()).devices.map(({ name }) => name),
      ["pc", "tablet"],
    );
  });
  await here.step("it opens a sealed VM", async () => {
    await page.goto("https://pool.ppn/#/vms/vault/screen");
    await page.getByText("Connected", { exact: true }).waitFor();
  });
  await here.step("it approves a release that only an admin key has signed", async () => {
    await ppn("n3", "upgrade", join(folder, "three"));
    await page.goto("https://pool.ppn/#/machines");
    await page.getByRole("link", { name: "under Encryption" }).click();
    await change(page, "Approve", `the release ${release.slice(0, 16)}`);
    assert.ok((await policy()).releases.some(({ sha256 }) => sha256 === release));
  });
}

await trustRoot(folder);
await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("Home reports changed firmware, and the owner accepts it", async () => {
    await problem(page, "unsealed").getByText("n2 is no longer sealed", { exact: true }).waitFor();
    await problem(page, "unsealed").getByRole("link", { name: "See sealed machines" }).first().click();
    await row(page, "n3").getByText("It runs Debian").waitFor();
    await page.getByText("This device can open sealed VMs").waitFor();
    await checkScreen(page, "sealed-settings");
    await change(page, "Accept", "the firmware of n2");
    await row(page, "n2").getByText("Sealed", { exact: true }).waitFor();
  });
  await lists(here, page);
  await vms(here, page);
  await page.close();
  await trustedDevice(here);
});
