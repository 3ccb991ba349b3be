// Recovers two VMs with corrupt disks; tests/system/web/corrupt starts it.
import { button, confirm, checkScreen, visit } from "../lib/lab.ts";
import { problem } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());

  await here.step("Home offers the replica", async () => {
    await problem(page, "disk-corrupt").first().waitFor();
    await checkScreen(page, "corrupt-home");
    await button(problem(page, "disk-corrupt"), "Start from the replica").click();
    await page.getByRole("dialog").getByText("n1 can stay on").waitFor();
    await checkScreen(page, "start-from-replica");
    await confirm(page, "Fail over 1 VM");
  });

  await here.step("the VM's page offers to start anyway", async () => {
    await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: "VMs" }).click();
    await page.getByRole("link", { name: "bare", exact: true }).click();
    await button(page, "Start anyway").waitFor();
    await checkScreen(page, "corrupt-vm");
    await button(page, "Start anyway").click();
    await checkScreen(page, "start-anyway");
    await confirm(page, "Accept the damage and start");
    await page.getByText(/bare is starting.*some may be damaged or missing/).waitFor();
    await page.getByRole("heading", { name: "The disk is corrupt" }).waitFor({ state: "detached" });
  });
});
