// tests/system/selftest/page starts this. The connection to n2 drops large packets.
import { assertAccessible, button, checkScreen, visit } from "../lib/lab.ts";
import { go } from "../lib/steps.ts";

const SELFTEST_MS = 300_000;

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");

  await here.step("the self-test shows its progress, and then the cause of its failure", async () => {
    await go(page, "Machines");
    await button(page, "Self-test").click();
    await button(page, "Run the self-test").click();
    await dialog.getByRole("progressbar").waitFor();
    await dialog.getByText(/The self-test did not pass/).waitFor({ timeout: SELFTEST_MS });
    await dialog.getByText(/drops large packets/).waitFor();
    await assertAccessible(page);
    await checkScreen(page, "selftest");
  });

  await here.step("the result is still there after a reload", async () => {
    await page.reload();
    await button(page, "Self-test").click();
    await dialog.getByText(/The restored VM booted/).waitFor();
  });
});
