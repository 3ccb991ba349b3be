import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { confirm, ppn, until } from "../lib/lab.ts";
import { checkScreen, dialog, field, go, isRefused, sees } from "../stories/month-tools.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

/** Sees the CPU wait of the VM web. Gives it a priority, a minimum memory and I/O limits, and removes them again. */
export async function tuning(page: Page): Promise<void> {
  const before = page.url();
  await go(page, "vms/web");
  await page.getByText(/^\d+% of the time$/).waitFor();

  await go(page, "vms/web/details");
  await chooseFromMenu(page, "Options");
  await field(dialog(page), "Priority").fill("10");
  await field(dialog(page), "Minimum memory (MiB)").fill("96");
  await field(dialog(page), "I/O limit (MiB/s)").fill("500");
  await field(dialog(page), "I/O limit (operations/s)").fill("5");
  await isRefused(dialog(page), "Save", /./);
  await field(dialog(page), "I/O limit (operations/s)").fill("9000");
  await checkScreen(page, "tuning");
  await confirm(page, "Save");
  await sees(page, "500 MiB/s, 9000 operations/s");
  assert.match(await ppn("n1", "show", "web"), /priority +10/);
  await sees(page, "Restart the VM so that it can shrink.");
  assert.match(await ppn("n1", "show", "web"), /min\. memory +96/);

  await chooseFromMenu(page, "Options");
  for (const label of ["Priority", "Minimum memory (MiB)", "I/O limit (MiB/s)", "I/O limit (operations/s)"])
    await field(dialog(page), label).fill("");
  await confirm(page, "Save");
  await until("web has the defaults", async () => !/^(priority|min\.|I\/O limit|IOPS limit)/m.test(await ppn("n1", "show", "web")));
  await page.goto(before);
}
