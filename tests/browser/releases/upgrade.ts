// An upgrade of PPN OS that is rolled back, and tried again; tests/system/web/upgrade starts it.
import { copyFileSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";
import { go } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const shows = async (name: string, text: RegExp) => {
    await page.getByText(text).first().waitFor();
    await assertAccessible(page);
    if (process.env.PPN_SCREENSHOTS !== undefined) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `${name}.png`) });
  };
  const upload = async (file: string) => {
    await page.getByRole("dialog").getByLabel("Release", { exact: true }).setInputFiles(file);
    await button(page, "Upload").click();
  };
  await here.step("upload and approve", async () => {
    await go(page, "Machines");
    await shows("age", /Packages 3 days old/);
    await button(page, "Upgrade").click();
    const release = process.env.PPN_RELEASE ?? "";
    for (const [name, size, refusal] of [
      ["large", 3 * 2 ** 30, /at most 2 GiB/],
      ["padded", statSync(release).size, /cut off or damaged/],
    ] as const) {
      const file = `${release}.${name}`;
      copyFileSync(release, file);
      truncateSync(file, 2 ** 20);
      truncateSync(file, size);
      await upload(file);
      await page.getByText(refusal).waitFor();
    }
    await upload(release);
    await shows("approve", /SHA-256/);
    await confirm(page, "Approve and upgrade");
  });
  await here.step("Home reports the rollback", async () => {
    await go(page, "Home");
    await shows("stopped", /The upgrade has stopped at n\d: .* rolled back/);
    await button(page, "Try again").click();
    await shows("again", /Is rebooting into the release/);
    await button(page, "Withdraw").click();
    await button(page, "Withdraw").waitFor({ state: "hidden" });
  });
});
