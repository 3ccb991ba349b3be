// Creates a thin VM with a data disk, resizes it, clones it and restores it; tests/system/web/data-disks starts it.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { choose, dialog, field, go, isRefused, sees, tick, vmIs } from "../stories/month-tools.ts";
import { pickTime } from "../lib/steps.ts";
import { chooseFromMenu, openTab } from "../lib/vm-page.ts";

const destination = process.argv.at(-1) ?? "";

async function restore(page: Page): Promise<void> {
  await ppn("n1", "backup", "twin", "--to", destination, "--system-disk");
  await ppn("n1", "rm", "twin");

  for (const thin of [true, false]) {
    const name = thin ? "thin" : "full";
    // The first restore takes over the timeline of "twin".
    await pickTime(page, thin ? "twin" : "thin", /Backup/);
    if (!thin) await tick(page, "Restore in place", false);
    await field(dialog(page), "Name of the new VM").fill(name);
    assert.equal(await field(dialog(page), "Thin disk").inputValue(), "");
    if (thin) await checkScreen(page, "restore-thin");
    else await field(dialog(page), "Thin disk").selectOption("No");
    await tick(page, "Start the new VM", false);
    await tick(page, "Block the internet", thin);
    await confirm(page, "Restore");
    await vmIs(name, thin ? { thin, no_internet: true } : { thin });
  }
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await page.getByRole("link", { name: "Settings" }).waitFor();

  await here.step("a new VM gets a data disk", async () => {
    await go(page, "new");
    await choose(page, "A plain VM");
    await choose(page, "Custom");
    await button(page, "Add a data disk").click();
    for (const label of ["Memory (GiB)", "Disk (GiB)", "Data disk 1 (GiB)"]) await field(page, label).fill("0.125");
    await field(page, "Name").fill("db");
    await page.getByLabel("Allow emulation").check();
    await page.getByText("More options").click();
    await tick(page, "Thin disk");
    await sees(page, "This VM will run on n1.");
    await checkScreen(page, "new-data-disk");
    await button(page, "Create VM").click();
    await page.getByRole("heading", { level: 1, name: /^db/ }).waitFor();
    await vmIs("db", { thin: true, state: "running" });
  });

  await here.step("resizing grows it, and adds another", async () => {
    await go(page, "vms/db");
    await sees(page, "1 data disk (128 MiB)");
    await chooseFromMenu(page, "Resize");
    await button(dialog(page), "Add a data disk").click();
    await field(page, "Data disk 1 (GiB)").fill("0.25");
    await field(page, "Data disk 2 (GiB)").fill("3800");
    await isRefused(dialog(page), "Resize", /too large for one VM/);
    await field(page, "Data disk 2 (GiB)").fill("0.5");
    await checkScreen(page, "resize-data-disks");
    await confirm(page, "Resize");
    await sees(page, "The VM will have 2 data disks (256 MiB, 512 MiB)");
  });

  await here.step("a clone of a thin VM reserves its full size, until its options change", async () => {
    await chooseFromMenu(page, "Clone");
    await field(dialog(page), "Name of the clone").fill("twin");
    assert.ok(await page.getByRole("checkbox", { name: "Thin disk" }).isChecked());
    await tick(page, "Thin disk", false);
    await tick(page, "Start the new VM", false);
    await confirm(page, "Clone");
    await vmIs("twin", { thin: false });

    await page.getByRole("heading", { level: 1, name: /^twin/ }).waitFor();
    await chooseFromMenu(page, "Options");
    await tick(page, "Thin disk");
    await confirm(page, "Save");
    await openTab(page, "Details");
    await page.getByText("Uses about").scrollIntoViewIfNeeded();
    await checkScreen(page, "thin-details");
  });

  await here.step("a removed VM is restored as thin, unless you choose otherwise", () => restore(page));
});
