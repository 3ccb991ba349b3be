// A USB disk and a share are added as backup destinations, without a terminal; tests/system/web/usb starts this.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { assertAccessible, button, confirm, ppn, run, visit } from "../lib/lab.ts";

const [plug = "", nas = ""] = process.argv.slice(2);

async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  const folder = process.env.PPN_SCREENSHOTS;
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}

async function fillShare(dialog: Locator): Promise<void> {
  await dialog.getByRole("radio", { name: /^NAS/ }).check();
  await dialog.getByLabel("Share", { exact: true }).fill(`\\\\${nas}\\backup`);
  await dialog.getByLabel("Username", { exact: true }).fill("anna");
  await dialog.getByLabel("Share password").fill("secret");
}

void visit("n1", async (current) => {
  const page = await current.open(await current.link());
  const dialog = page.getByRole("dialog");

  await current.step("a disk shows when it is plugged in, and is erased only on request", async () => {
    await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: "Backups" }).click();
    await button(page, "Add a destination").click();
    await dialog.getByText("Plug a USB disk into one of your machines").waitFor();
    assert.ok(await button(dialog, "Add destination").isDisabled());
    assert.equal(await dialog.getByLabel("Backup password").count(), 0);
    await run(plug, "n2", "Elements");
    await dialog.getByText("Contains “<b>Fotos</b>” (ext4").waitFor();
    await dialog.getByLabel("Erase this disk").check();
    await dialog.getByText("This erases “<b>Fotos</b>”").waitFor();
    await dialog.getByLabel("To confirm, type").fill("erase backups");
    await checkScreen(page, "usb-erase");
    await confirm(page, "Erase and add destination");
    await dialog.getByText("Plug the disk into that machine").waitFor();
    await button(page, "Done").click();
    await page.getByText(/^Backed up/).waitFor();
    for (const title of ["Schedule", "Destinations", "Verification and clean-up"])
      await page
        .locator(".card")
        .filter({ has: page.getByRole("heading", { name: title, exact: true }) })
        .getByText(/Elements.*on n2/)
        .waitFor();
    assert.match(await ppn("n1", "usb"), /ext4 "PPN backups" \(in use\)/);
  });

  await current.step("a share is the second destination", async () => {
    await button(page, "Add a destination").click();
    await dialog.getByText("is already a backup destination").waitFor();
    await fillShare(dialog);
    await dialog.getByLabel("Use as the schedule’s second destination").check();
    await checkScreen(page, "usb-share");
    await confirm(page, "Add destination");
    await button(page, "Done").click();
    await page.getByText(/^Second destination: (?!not yet)/).waitFor();
    await checkScreen(page, "usb-both");
  });

  await current.step("a share for guests needs no login, and its URL is decoded", async () => {
    await button(page, "Add a destination").click();
    await dialog.getByRole("radio", { name: /^NAS/ }).check();
    await dialog.getByLabel("Share", { exact: true }).fill(`smb://${nas}/public/Our%20Copies`);
    await confirm(page, "Add destination");
    await button(page, "Done").click();
    await button(page, `Forget smb://${nas}/public/Our Copies`).waitFor();
  });

  await current.step("a destination that has backups does not change the schedule, and the web UI says so", async () => {
    await button(page, "Add a destination").click();
    await fillShare(dialog);
    await confirm(page, "Add destination");
    await page.getByText("the schedule was not changed").waitFor();
    await page.setViewportSize({ width: 1280, height: 500 });
    await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
    const [last, warning] = [await page.locator("main .card").last().boundingBox(), await page.locator(".toasts").boundingBox()];
    assert.ok(last && warning && last.y + last.height <= warning.y, "the warning covers the end of the page");
  });
});
