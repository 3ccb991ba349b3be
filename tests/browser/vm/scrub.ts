// tests/system/scrub/page starts this. The VM "books" has two damaged blocks, and its replica can repair one.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { go } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await go(page, "VMs");
  await page.getByRole("link", { name: "books", exact: true }).first().click();

  await here.step("the damage that could not be repaired is listed, and accepted", async () => {
    await page.getByText("cannot be repaired").first().scrollIntoViewIfNeeded();
    await checkScreen(page, "disk-health");
    await button(page, "Start from the replica").click();
    await page.getByRole("dialog").getByText("n1 can stay on").waitFor();
    await page.keyboard.press("Escape");
    await button(page, "Accept the damage").click();
    await confirm(page, "Accept the damage");
    await button(page, "Accept the damage").waitFor({ state: "detached" });
    assert.match(await ppn("n1", "history"), /accept damage +books/);
  });

  await here.step("a scrub repairs the other block", async () => {
    await openTab(page, "Protection");
    await button(page, "Scrub now").click();
    await confirm(page, "Scrub");
    await page.getByText("Repaired 2 times").waitFor();
  });
});
