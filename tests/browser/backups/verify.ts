// tests/system/backup/verify browser: the VM "old" has been removed, and its only backup has lost 1 MiB at offset 200 MiB.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { go, pickTime } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "Backups", exact: true }).click();

  await here.step("a verification reports the damaged backup", async () => {
    await button(page, /^Verify: .*usb/).click();
    await dialog.getByRole("button", { name: "Verify", exact: true }).click();
    await dialog.getByText(/1 backup in .* lost data/).waitFor();
    await page.keyboard.press("Escape");
    await button(page, /^Show damaged backups/).click();
    await dialog.getByText(/^old \(no longer in the pool\), .* lost$/).waitFor();
    await page.keyboard.press("Escape");
  });

  await here.step("a restore lists its gaps", async () => {
    await pickTime(page, "old", /Damaged/);
    await dialog.getByLabel("Name of the new VM").fill("partial");
    await dialog.getByLabel("Start the new VM").uncheck();
    await dialog.getByLabel("Restore what is readable").check();
    await dialog.getByRole("button", { name: "Restore", exact: true }).click();
    await dialog.getByText("1 MiB at offset 200 MiB").waitFor();
    await checkScreen(page, "restore-gaps");
    await page.keyboard.press("Escape");
    await ppn("n1", "rm", "partial", "--yes");
    await go(page, "Backups");
  });

  await here.step("the weekly limit changes", async () => {
    await button(page, /^Set limit: .*usb/).click();
    await dialog.getByRole("combobox").selectOption(String(5 * 2 ** 30));
    await confirm(page, "Save");
    await page.getByText(/Limited to 5/).waitFor();
  });

  await here.step("a deletion waits, and can be cancelled", async () => {
    await button(page, /^Delete backups: .*usb/).click();
    await dialog.getByRole("combobox").selectOption({ index: 1 });
    await confirm(page, "Delete in seven days");
    const keep = button(page, "Keep backups of old");
    await keep.waitFor();
    await checkScreen(page, "backup-upkeep");
    await keep.click();
    await keep.waitFor({ state: "detached" });
    assert.doesNotMatch(await ppn("n1", "backups"), /deleting/);
  });
});
