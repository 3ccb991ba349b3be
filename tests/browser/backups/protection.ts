// tests/system/backup/protection browser: the bucket "locked" has one backup, and "versioned" has an append-only key.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, visit } from "../lib/lab.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "Backups", exact: true }).click();

  await here.step("each destination and each backup shows its protection", async () => {
    await page.getByText("Append-only", { exact: true }).waitFor();
    await page.getByText(/^Locked until /).waitFor();
    await checkScreen(page, "backup-protection");
    await button(page, /^Show locks/).click();
    await dialog.getByText(/^web, .*: locked until /).waitFor();
    await page.keyboard.press("Escape");
  });

  await here.step("locks are extended only after a confirmation", async () => {
    await button(page, /^Extend locks/).click();
    assert.ok(await dialog.getByRole("button", { name: "Extend", exact: true }).isDisabled());
    await dialog.getByLabel(/cannot be undone/).check();
    await checkScreen(page, "extend-locks");
    await confirm(page, "Extend");
  });

  await here.step("a bucket is created only after a confirmation for that very bucket", async () => {
    await button(page, /^Add a destination/).click();
    await dialog.getByRole("radio", { name: /^S3/ }).check();
    await dialog.getByLabel("Access key ID").fill("root");
    await dialog.getByLabel("Secret key").fill("secret-of-root");
    await dialog.getByLabel(/^Back up all VMs now/).uncheck();
    for (const bucket of ["frehs", "fresh"]) {
      await dialog.getByLabel(/^Bucket/).fill(`http://10.99.0.9:9000/${bucket}`);
      await dialog.getByRole("button", { name: "Add destination", exact: true }).click();
      await dialog.getByText(/^This bucket does not exist/).waitFor();
    }
    await checkScreen(page, "create-bucket");
    await dialog.getByRole("button", { name: "Create the bucket" }).click();
    await page.getByText("s3:http://10.99.0.9:9000/fresh").first().waitFor({ state: "attached" });
  });
});
