// tests/system/web/https browser: a new device trusts the root as a user would, and opens a console.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, run, until, type Visit, visit } from "../lib/lab.ts";
import { openTab } from "../lib/vm-page.ts";

const folder = process.argv.at(-1) ?? "";
const store = join(folder, ".pki", "nssdb"); // Chromium stores imported certificates here.
const opens = (here: Visit, url: string) =>
  until(`${url} opens`, () =>
    here.open(url).then(
      (page) => page.close().then(() => true),
      () => false,
    ),
  );

async function check(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `${name}.png`), fullPage: true });
}

process.env.HOME = folder;
mkdirSync(store, { recursive: true });
await run("certutil", "-N", "-d", `sql:${store}`, "--empty-password");

await visit("n1", (here) =>
  here.step("over HTTP, a new device gets only the root", async () => {
    await opens(here, "http://pool.ppn/");
    const page = await here.open("http://pool.ppn/#/settings/https");
    await page.getByRole("heading", { name: "The web UI requires HTTPS" }).waitFor();
    assert.equal(await page.getByRole("navigation").count(), 0);
    await check(page, "https-new-device");
    await until("the browser warns", () =>
      here.open("https://pool.ppn/").then(
        () => false,
        (error: unknown) => String(error).includes("ERR_CERT_AUTHORITY_INVALID"),
      ),
    );
    await page.getByText("your browser may block the download").waitFor();
    const [file] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("link", { name: "download the root certificate" }).click(),
    ]);
    await run("certutil", "-A", "-d", `sql:${store}`, "-n", "ppn", "-t", "C,,", "-i", await file.path());
  }),
);

await visit("n1", async (here) => {
  await here.step("the owner switches HTTP off, and it still leads to the root", async () => {
    const owner = await here.open(await here.link());
    await owner.getByRole("link", { name: "Settings" }).click();
    await owner.getByRole("link", { name: "HTTPS", exact: true }).click();
    await button(owner, "Turn off HTTP").click();
    await confirm(owner, "Turn off");
    await owner.getByText("Only https://pool.ppn").waitFor();
    await check(owner, "https-on");
    const phone = await here.open("http://pool.ppn/", { viewport: SIZES.phone, userAgent: "Mozilla/5.0 (iPhone)" });
    await phone.getByText("Certificate Trust Settings").waitFor();
    await check(phone, "https-door");
  });
  await here.step("the web UI and a console over HTTPS", async () => {
    const page = await here.open("https://pool.ppn/#/vms/shop");
    assert.ok(await page.evaluate(() => isSecureContext && "credentials" in navigator));
    await openTab(page, "Console");
    await page.getByText("PPN-TINY").first().waitFor();
  });
});
