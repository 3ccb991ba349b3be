import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { button, confirm, ppn, until } from "../lib/lab.ts";
import { dialog, field, go, isRefused, checkScreen, sees } from "../stories/month-tools.ts";

/** Edits the tags of the VM web, which is the only one, and filters the list by them. */
export async function tags(page: Page): Promise<void> {
  const before = page.url();
  await go(page, "vms/web/details");
  await button(page, "Add tags").click();
  await field(dialog(page), "Tags").fill("<b>");
  await isRefused(dialog(page), "Save", /./);
  await field(dialog(page), "Tags").fill("Shop, role=web");
  await confirm(page, "Save");
  await until("web has its tags", async () => (await ppn("n1", "ls", "--quiet", "--tag", "shop,role=web")).trim() === "web");

  await button(page, "Edit tags").click();
  assert.equal(await field(dialog(page), "Tags").inputValue(), "role=web, shop");
  await button(dialog(page), "Cancel").click();

  await go(page, "vms");
  await button(page, "shop").click();
  await sees(page, "1 VM found");
  await checkScreen(page, "tags");

  // The filter is part of the URL. When its tag disappears, the list says why it is empty.
  await page.reload();
  await sees(page, "1 VM found");
  await ppn("n1", "change", "web", "--no-tag");
  await sees(page, "No VMs match");
  await button(page, "Clear filters").click();
  await page.getByRole("link", { name: "web", exact: true }).waitFor();
  await page.goto(before);
}
