// tests/system/web/vpn: the owner switches the VPN on, names his router, and adds a device.
import { assertAccessible, button, confirm, visit } from "./lab";

await visit("n1", (here) =>
  here.step("the VPN is set up on the page", async () => {
    const page = await here.open(await here.link());
    await page.getByRole("link", { name: "Settings" }).click();
    await page.getByRole("link", { name: "Devices", exact: true }).click();
    await button(page, "Turn on the VPN").click();
    await page.getByText("To use the VPN instead, add the device again under a new name").waitFor();
    await button(page, "Change the public address").click();
    await page.getByLabel("Public name or address").fill("office.test");
    await confirm(page, "Save");
    await button(page, "Add a device").click();
    await confirm(page, "Add the device");
    await button(page, "Done").click();
    await page.getByText("Through the VPN").waitFor();
    await page.getByText("No device has connected through").waitFor();
    await assertAccessible(page);
  }),
);
