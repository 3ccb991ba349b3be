// tests/system/web/vpn: the owner switches the VPN on, adds devices, and tries both the relay and the router.
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";

await visit("n1", (here) =>
  here.step("the VPN is set up in the web UI", async () => {
    const page = await here.open(await here.link());
    await page.getByRole("link", { name: "Settings" }).click();
    await page.getByRole("link", { name: "Devices", exact: true }).click();
    await button(page, "Turn on the VPN").click();
    await page.getByText("To use the VPN instead, add the device again under a new name").waitFor();
    await page.getByText("through the relay n2").waitFor();
    await page.getByText("Last connected").waitFor();

    await button(page, "Stop using the relay").click();
    await confirm(page, "Stop");
    await page.getByText("only in your office").waitFor();
    await button(page, "Add a device").click();
    await page.getByLabel("Remote access", { exact: true }).selectOption("");
    await confirm(page, "Add the device");
    await page.getByText("This device will work only inside the office").waitFor();
    await button(page, "Done").click();
    await page.getByText("No connection has been recorded").waitFor();

    await button(page, "Add a device").click();
    await page.getByLabel("DNS name of the relay").fill("relay.test");
    await assertAccessible(page);
    await confirm(page, "Add the device");
    await button(page, "Done").click();
    await page.getByText("relay.test:51821, through the relay n2").waitFor();

    await button(page, "Set up remote access").click();
    await page.getByRole("dialog").getByRole("combobox").selectOption("");
    await page.getByLabel("Public name or address").fill("office.test");
    await confirm(page, "Save");
    await button(page, "Add a device").click();
    await confirm(page, "Add the device");
    await button(page, "Done").click();
    await page.getByText("Through the VPN").first().waitFor();
    await page.getByText("No device has connected through").waitFor();
    await assertAccessible(page);
  }),
);
