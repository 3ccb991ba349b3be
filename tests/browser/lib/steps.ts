// Steps that several stories share.
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { assertAccessible, button, confirm, until } from "./lab.ts";

export const go = (page: Page, name: string) => page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();
/** The row on Home for the problem with this code. */
export const problem = (page: Page, code: string) =>
  page
    .getByRole("list", { name: "Problems" })
    .getByRole("listitem")
    .filter({ has: page.locator(`a[href$="#${code}"]`) });

/** Opens the details of a problem's row, and returns the row. */
export async function withDetails(row: Locator): Promise<Locator> {
  await row.getByText("Details", { exact: true }).click();
  return row;
}

/** Waits for a problem on Home, and expands the list if that is needed to show it. */
export async function revealProblem(page: Page, code: string): Promise<void> {
  const showAll = button(page, /^Show all \d+$/);
  await until(`Home shows ${code}`, async () => {
    if (await showAll.isVisible()) await showAll.dispatchEvent("click", {}, { timeout: 1000 }).catch(() => undefined);
    return problem(page, code).first().isVisible();
  });
}

export const terminal = (page: Page) => page.getByRole("region", { name: "Console" });

let commands = 0;

/** Runs a command at the serial console, as soon as the guest has a shell. */
export async function type(page: Page, command: string): Promise<void> {
  // A booting guest can lose parts of a line, so the probe contains no quote or bracket that could be left open.
  const [probe, mark] = [++commands, ++commands];
  await terminal(page).getByText("Connected", { exact: true }).waitFor();
  await button(page, "Keyboard").click();
  await until("the guest has a shell", async () => {
    await page.keyboard.insertText(`expr 7700000 + ${probe}`);
    await page.keyboard.press("Enter");
    return terminal(page)
      .getByText(`${7700000 + probe}`)
      .first()
      .waitFor({ timeout: 2000 })
      .then(
        () => true,
        () => false,
      );
  });
  await page.keyboard.insertText(`${command}; `);
  await page.keyboard.type(`expr 7700000 + ${mark}\n`);
  await terminal(page)
    .getByText(`${7700000 + mark}`)
    .waitFor();
}

/** A pool without VMs proposes shared folders. */
export const emptySystem = (page: Page) => page.getByRole("radio", { name: "A plain VM" }).check();

export async function openPerson(page: Page, name: string): Promise<void> {
  await go(page, "People");
  await page.getByRole("rowheader").getByRole("link", { name, exact: true }).click();
}

/** Follows Recover to a VM's timeline, and picks the newest time whose description matches. */
export async function pickTime(page: Page, vm: string, time: RegExp): Promise<void> {
  await go(page, "Recover");
  await page.getByRole("link", { name: /^A VM/ }).click();
  await page
    .getByRole("link", { name: new RegExp(`^${vm}( |$)`) })
    .first()
    .click();
  await button(page, time).first().click();
}

/** Uploads the tiny image, and creates the pool's first VM from it. */
export async function newVm(page: Page, name: string, node: string): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name: "New VM" }).first().click();
  await emptySystem(page);
  await button(page, "Add a disk or an ISO").click();
  await page
    .getByRole("dialog")
    .getByLabel("File", { exact: true })
    .setInputFiles(join(process.env.PPN_IMAGES ?? "", "tiny.qcow2"));
  await confirm(page, "Upload");
  await page.getByRole("radio", { name: "tiny" }).check();
  await page.getByRole("radio", { name: "Custom" }).check();
  await page.getByRole("spinbutton", { name: "CPUs" }).fill("1");
  await page.getByRole("spinbutton", { name: "Memory (GiB)" }).fill("0.1875");
  await page.getByRole("spinbutton", { name: "Disk (GiB)" }).fill("0.125");
  await page.getByLabel("Name", { exact: true }).fill(name);
  await page.getByLabel("Allow emulation").check();
  await page.getByText(`This VM will run on ${node}.`).waitFor();
  await assertAccessible(page);
  await button(page, "Create VM").click();
  await page.getByRole("heading", { level: 1, name: new RegExp(`^${name}`) }).waitFor();
}

/** Call this on the Protection tab of a running VM. */
export async function turnOnSync(page: Page): Promise<void> {
  await button(page, "Turn on synchronous replication").click();
  await confirm(page, "Turn on");
  await page.getByRole("dialog").getByText("In sync", { exact: true }).waitFor();
  await page
    .getByRole("dialog")
    .getByText(/Each save takes at least [\d.]+ ms/)
    .waitFor();
  await confirm(page, "Done");
}

export const THAW = "That machine is off: thaw";

export async function openThaw(page: Page, name: string): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name, exact: true }).first().click();
  await button(page, "Thaw").click();
  await page.getByRole("dialog").getByText(`${name} may already be running there`).waitFor();
}
