// tests/system/change/conflicts: the owner dismisses two conflicts, and swaps Anna's VM payroll for wiki.
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";
import { openPerson } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  await here.step("conflicts are dismissed on Home", async () => {
    await page.getByRole("button", { name: /^Show all/ }).click();
    for (const what of ["the backup schedule", "the person anna"]) {
      const title = page.getByText(`Two changes to ${what} conflicted`);
      await page.getByRole("listitem").filter({ has: title }).getByRole("button", { name: "Dismiss" }).click();
      await dialog.getByText(what).waitFor();
      await assertAccessible(page);
      await confirm(page, "Dismiss");
      await title.waitFor({ state: "detached" });
    }
  });
  await here.step("the form names the access that it removes", async () => {
    await openPerson(page, "anna");
    await button(page, "Change anna").click();
    await dialog.getByRole("checkbox", { name: "payroll" }).uncheck();
    await dialog.getByRole("checkbox", { name: "wiki" }).check();
    await dialog.getByText("anna will no longer be able to use payroll.").waitFor();
    await confirm(page, "Save");
    await page.getByText("Has access to wiki", { exact: true }).waitFor();
  });
});
