// tests/system/web/restore-all: the preview, the confirmation and the report of "Restore everything".
import assert from "node:assert/strict";
import { button, confirm, checkScreen, visit } from "../lib/lab.ts";
import { go, problem, revealProblem } from "../lib/steps.ts";

const [folder = "", password = ""] = process.argv.slice(2);

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const group = (name: string) => page.getByRole("list", { name, exact: true });

  await here.step("the preview", async () => {
    await page.getByRole("link", { name: "Restore from a backup" }).click();
    await button(page, "Use a backup password, a NAS or a server").click();
    await page.getByRole("radio", { name: /^Mounted disk/ }).check();
    await page.getByLabel("Folder", { exact: true }).fill(folder);
    await page.getByLabel("Backup password").fill(password);
    await confirm(page, "Open the backups");
    await page.getByRole("checkbox", { name: /Device phone.*172\.30\.0\.191/ }).waitFor();
    await checkScreen(page, "restore-all-preview");
  });

  await here.step("new keys, and the confirmation", async () => {
    await page.getByRole("radio", { name: /Use new keys/ }).check();
    await group("Cannot be restored").getByText("Device phone").waitFor();
    await page.getByRole("checkbox", { name: "Person Bob" }).uncheck();
    assert.ok(await button(page, "Restore").isDisabled());
    await page.getByRole("checkbox", { name: /This is my pool/ }).check();
    await confirm(page, "Restore");
  });

  await here.step("the report", async () => {
    await page.getByText("The restore succeeded.").waitFor();
    await group("Restored").getByText("VM files", { exact: true }).waitFor();
    await group("Restored").getByText("Person <b>Anna").waitFor();
    await group("Skipped").getByText("Person Bob").waitFor();
    await group("Cannot be restored").getByText("Device phone").waitFor();
    await checkScreen(page, "restore-all-report");
  });

  await here.step("Home knows that there are backups", async () => {
    await go(page, "Home");
    await revealProblem(page, "no-backups");
    await problem(page, "no-backups").getByText("has not finished a backup of its own").waitFor();
  });
});
