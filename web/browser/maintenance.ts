// A machine's checks, log, reboot and rights, a restore in place, invites and admin keys; tests/system/web/maintenance starts it.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { assertAccessible, button, confirm, ppn, visit } from "./lab";

const go = (page: Page, name: string) => page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();

async function shows(page: Page, name: string, text: string | RegExp): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  await page.getByRole("dialog").getByText(text).waitFor();
  await assertAccessible(page);
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("the checks and the log of another machine", async () => {
    await go(page, "Machines");
    await page.getByRole("heading", { level: 3 }).getByRole("link", { name: "n2" }).click();
    await button(page, "Run the checks").click();
    await page.getByText(/checks passed/).click();
    await shows(page, "checks", /member of .* as n2/);
    await button(page, "Close").click();
    await button(page, "Read its log").click();
    await shows(page, "log", /<b>text<\/b> \?/);
    await button(page, "Close").click();
  });
  await here.step("a reboot", async () => {
    await button(page, "Reboot").click();
    await page.getByText("Keeps running on n1, and comes back.").waitFor();
    await shows(page, "reboot", "Is shut down and started again");
    await confirm(page, "Reboot");
  });
  await here.step("a restore in place", async () => {
    await go(page, "Backups");
    await button(page, "Restore a VM").click();
    await page.getByLabel("Restore in place").check();
    await shows(page, "restore", "web keeps its name");
    await confirm(page, "Restore");
    await page.getByText("before-restore-1", { exact: true }).waitFor();
  });
  await here.step("an invite is closed, and an admin key removed", async () => {
    await go(page, "Machines");
    await button(page, "Open invites").click();
    await shows(page, "invites", "Used 0 of 1");
    await button(page, /^Close the invite /).click();
    await page.getByText("No invite is open.").waitFor();
    assert.match(await ppn("n1", "invites"), /closed/);
    await button(page, "Close").click();
    await button(page, "Admin keys").click();
    await shows(page, "admins", "spare");
    assert.equal(await button(page, /^Remove /).count(), 1);
    await button(page, "Remove spare").click();
    await confirm(page, "Remove");
    assert.match(await ppn("n1", "admins"), /spare .*removed/);
    await button(page, "Close").click();
  });
  await here.step("the rights of a machine", async () => {
    const rent = async (node: string) => {
      await go(page, "Machines");
      await page.getByRole("heading", { level: 3 }).getByRole("link", { name: node }).click();
      await button(page, "Rights").click();
      await page.getByLabel("Is rented").check();
    };
    await rent("n1");
    await page.getByText("n1 holds the admin key, so").waitFor();
    assert.ok(await button(page, "Save").isDisabled());
    await button(page, "Cancel").click();
    await rent("n2");
    await shows(page, "rights", "leaves the VPN");
    await confirm(page, "Save");
    assert.doesNotMatch(await ppn("n1", "rights", "n2"), /operate/);
  });
});
