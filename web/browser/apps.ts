// The screens of apps, with the stand-in. A step of story.ts. tests/system/app has real apps.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "./chromium";
import { assertAccessible, button, type Visit } from "./lab";
import { makeScene } from "./scenes";
import { StandIn } from "./stand-in";
import { go } from "./steps";

async function look(page: Page, name: string): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  await assertAccessible(page);
  if (folder === undefined) return;
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: join(folder, `${name}.png`) });
}

/** Presses the button, and gives what it posts to the path with this end. */
async function posted(page: Page, name: string, end: string): Promise<Record<string, unknown>> {
  const [sent] = await Promise.all([page.waitForRequest((request) => request.method() === "POST" && request.url().endsWith(end)), button(page, name).click()]);
  return sent.postDataJSON() as Record<string, unknown>;
}

async function failingApp(page: Page): Promise<void> {
  await page.getByText("wiki could not be updated").waitFor();
  await page.getByText("wiki does not answer").waitFor();
  await page.getByRole("link", { name: "Open wiki" }).first().click();
  assert.equal(await page.getByRole("link", { name: "https://wiki.ppn" }).getAttribute("href"), "https://wiki.ppn");
  await page.getByText("The check failed <b>twice</b>").waitFor();
  await look(page, "app");
  await button(page, "Show logins").click();
  await page.getByRole("dialog").getByText("k7m2-stand-in").waitFor();
  await look(page, "app-logins");
  await button(page.getByRole("dialog"), "Close").click();
  await button(page, "Update now").click();
  assert.ok((await posted(page, "Update", "/update")).id);
  await button(page, "Cancel").click();
  assert.deepEqual(await posted(page, "Stop nightly updates", "/change"), { update: "off" });
}

async function tiles(page: Page): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name: "New VM" }).click();
  await page.getByRole("radio", { name: "Website" }).check();
  await page.getByLabel("The title of the site").fill("Anna's $(shop)");
  await look(page, "app-new");
  const { recipe, name, settings } = await posted(page, "Create the app", "/web/commands/up");
  assert.deepEqual([recipe, name, settings], ["website", "website", { TITLE: "Anna's $(shop)" }]);
  await page.getByRole("radio", { name: "Docker Compose" }).check();
  await page.getByLabel("Choose the Compose file").setInputFiles({ name: "compose.yaml", mimeType: "text/yaml", buffer: Buffer.from("\ufeffservices: {}\r\n", "utf16le") });
  await page.waitForFunction(() => document.querySelector("textarea")?.value.startsWith("services"));
  await look(page, "app-compose");
  assert.equal((await posted(page, "Create the app", "/web/commands/up-compose")).compose, "services: {}\r\n");
}

async function herLogin(page: Page): Promise<void> {
  await page.getByText("\\\\files.ppn").waitFor();
  await look(page, "app-person");
  await button(page, "Your login for files").click();
  await page.getByRole("dialog").getByText("p4x9-stand-in").waitFor();
  assert.equal(await page.getByText("k7m2-stand-in").count(), 0);
}

export async function apps(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  Object.assign(standIn.scene.vms.find(({ name }) => name === "wiki") ?? {}, { health: "failed", update_result: "reverted", update_note: "the check failed <b>twice</b>" });
  try {
    const address = await standIn.listen();
    const page = await here.open(address);
    await failingApp(page);
    await tiles(page);
    await page.close();
    standIn.right = "person";
    const phone = await here.open(address, { viewport: SIZES.phone });
    await herLogin(phone);
    await phone.close();
  } finally {
    standIn.close();
  }
}
