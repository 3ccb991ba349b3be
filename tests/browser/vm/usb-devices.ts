// A VM gets a USB device and loses it; tests/system/web/usb-devices starts it.
import assert from "node:assert/strict";
import { rename } from "node:fs/promises";
import { assertAccessible, button, confirm, ppn, visit } from "../lib/lab.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

const [plugged = "", pulled = ""] = process.argv.slice(2);

void visit("n1", async (current) => {
  const page = await current.open(await current.link());
  const dialog = page.getByRole("dialog");
  const row = page.getByRole("listitem").filter({ hasText: "Sentinel <b>HL" });

  await current.step("the dongle is offered, and the keyboard is not", async () => {
    await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: "VMs" }).click();
    await page.getByRole("link", { name: "desk", exact: true }).click();
    await chooseFromMenu(page, "Attach a USB device");
    await dialog.getByText("It is a keyboard of the machine").waitFor();
    assert.equal(await dialog.getByRole("button", { name: /^Attach/ }).count(), 1);
    await assertAccessible(page);
    await button(dialog, "Attach Sentinel <b>HL at port 1-1").click();
    await row.getByText("Attached", { exact: true }).waitFor();
  });

  await current.step("the card follows when it is pulled, and detaches it", async () => {
    await rename(plugged, pulled);
    await row.getByText("Not plugged in").waitFor();
    await assertAccessible(page);
    await button(page, "Detach Sentinel <b>HL").click();
    await confirm(page, "Detach");
    await row.waitFor({ state: "detached" });
    assert.doesNotMatch(await ppn("n1", "show", "desk"), /Sentinel/);
  });
});
