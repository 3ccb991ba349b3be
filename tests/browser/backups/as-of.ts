// tests/system/web/as-of: the loss of a bucket, its earlier state, and a download on the system disk.
import { button, confirm, checkScreen, visit } from "../lib/lab.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const backups = page.getByRole("navigation").getByRole("link", { name: "Backups" });
  const states = page.getByRole("list", { name: "Earlier states" });

  await here.step("the loss suggests a time", async () => {
    await backups.click();
    await button(page, "Recover these backups").click();
    await checkScreen(page, "as-of-open");
    await confirm(page, "Open");
    await states.waitFor();
    await checkScreen(page, "as-of-states");
  });

  await here.step("a restore from the earlier state", async () => {
    await states.getByRole("button", { name: "Restore a VM" }).click();
    await page.getByLabel("Name of the new VM").fill("recovered");
    await page.getByRole("checkbox", { name: /Start the new VM/ }).uncheck();
    await confirm(page, "Restore");
    await page.getByRole("heading", { name: "recovered" }).waitFor();
  });

  await here.step("closing the state, and dismissing the loss", async () => {
    await backups.click();
    await states.getByRole("button", { name: /^Close/ }).click();
    await confirm(page, "Close it");
    await states.waitFor({ state: "detached" });
    await button(page, "Dismiss").click();
    await confirm(page, "Dismiss");
    await page.getByText("Backups are missing").waitFor({ state: "detached" });
  });

  await here.step("a download on the system disk", async () => {
    await button(page, "Add a destination").click();
    await page.getByRole("radio", { name: /Mounted disk/ }).check();
    await page.getByLabel("Folder", { exact: true }).fill(process.env.PPN_DOWNLOAD ?? "");
    await page.getByLabel("Backup password").fill(process.env.PPN_PASSWORD ?? "");
    await confirm(page, "Add destination");
    await page.getByText("used only for restores").waitFor();
  });
});
