// tests/system/web/time-zone: Home proposes the browser's zone, and Settings changes it.
import assert from "node:assert/strict";
import { assertAccessible, button, confirm, ppn, visit } from "../lib/lab.ts";

process.env.TZ = "Asia/Calcutta"; // Chromium inherits the zone, and reports it by this old name.
const zone = async () => (await ppn("n1", "time-zone")).trim();

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("Home proposes the browser's zone", async () => {
    const proposal = button(page, "Use this device’s time zone");
    await proposal
      .or(button(page, /^Show all/))
      .first()
      .waitFor();
    if (!(await proposal.isVisible())) await button(page, /^Show all/).click();
    await proposal.click();
    await assertAccessible(page);
    await confirm(page, "Use this zone");
    assert.equal(await zone(), "Asia/Kolkata");
    await proposal.waitFor({ state: "detached" });
  });
  await here.step("Settings changes it", async () => {
    await page.getByRole("link", { name: "Settings" }).click();
    await page.getByRole("link", { name: "Time zone", exact: true }).click();
    await button(page, "Change").click();
    await page.getByRole("combobox", { name: "Time zone" }).selectOption("America/New_York");
    await confirm(page, "Use this zone");
    await page.getByText("America/New_York").waitFor();
    assert.equal(await zone(), "America/New_York");
  });
});
