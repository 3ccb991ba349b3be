// Tests encryption in a lab where n2 is away and its VM "far" is waiting; tests/system/encryption/commands starts this.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Encryption, Vm } from "../../../web/src/api/schema.ts";
import { assertAccessible, button, confirm, ppn, run, until, visit } from "../lib/lab.ts";
import { emptySystem, problem } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

const [labTool = ""] = process.argv.slice(2);

const go = (page: Page, name: string) => page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();
const card = (page: Page, name: string) => page.locator(".vm-block").filter({ has: page.getByRole("link", { name, exact: true }) });
const vm = async (name: string) => (JSON.parse(await ppn("n1", "ps", "--json")) as { vms: Vm[] }).vms.find((one) => one.name === name);

async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  const folder = process.env.PPN_SCREENSHOTS;
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
}

void visit("n1", async (current) => {
  const page = await current.open(await current.link());

  await current.step("a machine that is away is unlocked", async () => {
    await problem(page, "away").waitFor();
    await card(page, "far").getByText("Waiting for key").waitFor();
    await checkScreen(page, "away");
    await button(problem(page, "away"), "Unlock").click();
    await confirm(page, "I know where it is: unlock");
    await card(page, "far").getByText("Running").waitFor();
    await problem(page, "away").waitFor({ state: "detached" });
  });

  await current.step("the default of the pool, and a new VM", async () => {
    await go(page, "Settings");
    await page.getByRole("link", { name: "Encryption" }).click();
    await button(page, "Encrypt new VMs").click();
    await button(page, "Stop encrypting new VMs").waitFor();
    assert.ok((JSON.parse(await ppn("n1", "encryption", "--json")) as Encryption).default);
    await checkScreen(page, "settings");
    await go(page, "Home");
    await page.getByRole("link", { name: "New VM" }).first().click();
    await emptySystem(page);
    const choice = page.getByRole("checkbox", { name: "Encrypt this VM" });
    assert.ok(await choice.isChecked());
    await choice.uncheck();
    await page.getByRole("textbox", { name: "Name" }).fill("plain");
    await page.getByRole("checkbox", { name: "Allow emulation" }).check();
    await page.getByRole("radio", { name: "Custom" }).check();
    await page.getByLabel("Memory (GiB)").fill("0.25");
    await page.getByLabel("CPUs", { exact: true }).fill("1");
    await page.getByLabel("Disk (GiB)").fill("1");
    await button(page, "Create VM").click();
    await page.getByRole("heading", { level: 1, name: "plain" }).waitFor();
    assert.equal((await vm("plain"))?.encrypted, false);
  });

  await current.step("an existing VM is encrypted", async () => {
    await ppn("n1", "kill", "plain");
    await openTab(page, "Details");
    await button(page, "Encrypt plain").click();
    await button(page.getByRole("dialog"), "Encrypt").click();
    await page
      .getByRole("dialog", { name: "plain is encrypted" })
      .getByText(/remain/i)
      .waitFor();
    await until("the daemon says so too", async () => (await vm("plain"))?.encrypted);
    await page.keyboard.press("Escape");
  });

  await current.step("a failover moves a VM from a rented machine's replica to the owner's machine", async () => {
    await ppn("n1", "protect", "far", "--on", "n3");
    await run(labTool, "off", "n2");
    await go(page, "Home");
    await button(problem(page, "takeover"), "Fail over").click();
    await page.getByRole("dialog").getByText("from its replica on n3").waitFor();
    await confirm(page, /^Fail over \d VM/);
    await until("it runs on n1", async () => await vm("far").then((far) => far?.node === "n1" && far.state === "running"));
  });
});
