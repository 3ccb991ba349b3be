// tests/system/backup/protection browser: the bucket "locked" has one backup, and "versioned" has an append-only key.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, visit } from "./lab.ts";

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
});
