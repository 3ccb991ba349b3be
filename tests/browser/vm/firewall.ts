import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { confirm, ppn } from "../lib/lab.ts";
import { checkScreen, dialog, field, go, isRefused, sees } from "../stories/month-tools.ts";

/** Takes the VM web off the internet, and puts it back. */
export async function firewall(page: Page): Promise<void> {
  const before = page.url();
  await go(page, "vms/web/details");
  await page.getByRole("button", { name: "Change network access" }).click();
  await dialog(page).getByLabel("Block the internet").check();
  await field(dialog(page), "Allowed addresses").fill("printer");
  await isRefused(dialog(page), "Save", /./);
  await field(dialog(page), "Allowed addresses").fill("");
  await checkScreen(page, "firewall");
  await confirm(page, "Save");
  await sees(page, /not (reach )?the internet(,| or) the office network/);
  assert.match(await ppn("n1", "show", "web"), /not the internet/);

  await ppn("n1", "change", "web", "--internet", "--no-private");
  await sees(page, "It can reach the internet");
  await page.goto(before);
}
