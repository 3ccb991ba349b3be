// tests/system/replica/rewind-page starts this. The disks of "books" and "mail" have gone back in time, and n1 has lost "shop" and "test".
// It has also lost "notes", which has no replica.
import assert from "node:assert/strict";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { go, problem, withDetails } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const card = page.getByRole("heading", { name: "The disk has gone back in time" });
  const open = async (vm: string) => {
    await go(page, "VMs");
    await page.getByRole("link", { name: vm, exact: true }).first().click();
    await card.waitFor();
  };

  await here.step("revoking the replica's machine warns about data that only it has", async () => {
    await go(page, "Machines");
    await page.getByRole("link", { name: "n2", exact: true }).first().click();
    await button(page, "Revoke").click();
    await page
      .getByRole("dialog")
      .getByText(/the only replica of/)
      .waitFor();
    await page
      .getByRole("dialog")
      .getByText(/in its trash: the newer state/)
      .waitFor();
    await button(page, "Cancel").click();
  });

  await here.step("the disk is grown, and the newer state is restored", async () => {
    await open("books");
    await page.getByText("The newer state has a larger disk.").waitFor();
    await checkScreen(page, "disk-rewound");
    await button(page, "Grow the disk").first().click();
    await confirm(page, "Grow");
    await button(page, "Restore the newer state").click();
    await confirm(page, "Restore");
    await card.waitFor({ state: "detached" });
  });

  await here.step("the current state is kept", async () => {
    await open("mail");
    await button(page, "Keep the current state").click();
    await confirm(page, "Keep it");
    await card.waitFor({ state: "detached" });
    assert.match(await ppn("n1", "trash"), /mail-recovery-\w+ .* [67]d /);
  });

  await here.step("one lost VM is given up, and the other is recovered", async () => {
    await go(page, "Home");
    await button(await withDetails(problem(page, "vm-missing")), "Delete the replica").click();
    await confirm(page, "Delete permanently");
    await button(page, "Fail over").click();
    await confirm(page, "Fail over 1 VM");
  });

  await here.step("the lost VM without a replica is abandoned", async () => {
    await page.getByText("n1 has lost notes").waitFor();
    await button(await withDetails(problem(page, "vm-missing")), "Abandon the VM").click();
    await confirm(page, "Abandon VM");
    await problem(page, "vm-missing").waitFor({ state: "detached" });
  });
});
