// The web UI on n2, which is away and has the admin key; tests/system/encryption/keys-away-devices starts it.
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";

const HINT = /tablet has view-only access until you unlock it\.\s*On a machine at its usual location, run: ppn device unlock tablet/;

void visit("n2", async (current) => {
  const page = await current.open(await current.link());
  const dialog = page.getByRole("dialog");
  const choose = (title: RegExp) => dialog.getByRole("radio", { name: title }).check();
  await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: "Settings" }).click();

  await current.step("a new device with Operate access", async () => {
    await button(page, "Add a device").click();
    await dialog.getByLabel("Name", { exact: true }).fill("tablet");
    await dialog.getByLabel("Machine address").fill("10.99.0.1");
    await choose(/^Operate/);
    await confirm(page, "Add the device");
    await dialog.getByText(HINT).waitFor();
    await assertAccessible(page);
    await confirm(page, "Done");
  });

  await current.step("access is removed and granted again", async () => {
    await button(page, "Change access for tablet").click();
    await choose(/^View/);
    await confirm(page, "Save");
    await button(page, "Change access for tablet").click();
    await choose(/^Operate/);
    await button(dialog, "Save").click();
    await dialog.getByRole("alert").filter({ hasText: "The access level was saved" }).filter({ hasText: HINT }).waitFor();
  });
});
