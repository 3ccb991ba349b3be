// tests/system/replica/recovery-page starts this. The VM "books" has just crashed, so it gets one recovery point.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { go } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await go(page, "VMs");
  await page.getByRole("link", { name: "books", exact: true }).first().click();
  await openTab(page, "Protection");
  await button(page, /^Remove recovery-/).scrollIntoViewIfNeeded();
  const [name = ""] = /recovery-\w+/.exec(await ppn("n1", "recovery-points", "books")) ?? [];

  await here.step("a recovery point is restored", async () => {
    await checkScreen(page, "recovery-points");
    await page.getByRole("link", { name: "Restore a recovery point" }).click();
    await button(page, /Recovery point on/).click();
    await confirm(page, "Restore");
    await button(page, /Before a restore/).waitFor();
    await page.goBack();
  });

  await here.step("and then removed", async () => {
    await button(page, `Remove ${name}`).click();
    await confirm(page, "Remove");
    await button(page, `Remove ${name}`).waitFor({ state: "detached" });
    assert.ok(!(await ppn("n1", "recovery-points", "books")).includes(name));
  });
});
