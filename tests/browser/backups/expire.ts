// tests/system/backup/append-only browser: two of the four backups of "web" have expired.
import { button, checkScreen, visit } from "../lib/lab.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "Backups", exact: true }).click();

  await here.step("a repair takes a stronger key", async () => {
    await button(page, /^Repair: s3:/).click();
    await dialog.getByLabel("Access key ID").fill("strong-key");
    await dialog.getByLabel("Secret key").fill("secret-of-strong-key");
    await dialog.getByRole("button", { name: "Repair", exact: true }).click();
    await page
      .getByText(/No damage was found/)
      .first()
      .waitFor();
  });

  await here.step("an expiry shows its preview, and takes a stronger key", async () => {
    await button(page, /^Expire backups: s3:/).click();
    await dialog.getByText("web: delete 2, keep 2").waitFor();
    await dialog.getByLabel("Access key ID").fill("strong-key");
    await dialog.getByLabel("Secret key").fill("secret-of-strong-key");
    await checkScreen(page, "backup-expiry");
    await dialog.getByRole("button", { name: "Delete 2 backups" }).click();
    await page
      .getByText(/Deleted 2 backups and 4 leftovers/)
      .first()
      .waitFor();
  });
});
