// The owner gets files back on a phone, with a passkey. tests/system/web/folders-phone starts this with its folder.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Locator, Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { link, pictures, succeeds, work } from "./folders-tools.ts";
import { button, confirm, ppn, until, visit } from "../lib/lab.ts";
import { addAuthenticator, trustRoot } from "../lib/passkey.ts";
import { go } from "../lib/steps.ts";

const CLICKS_MAX = 5;
const OFFER = "Büro & Co, 100% #1.txt";

const stored = (name: string) => ppn("n1", "ssh", "files", `sudo cat '/srv/files/${name}'`);
const jobIsDone = (page: Page, label: string) =>
  succeeds(page, page.locator(".job").filter({ hasText: label }).getByText("Done", { exact: true }));

async function downloaded(page: Page, pressed: Locator): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), pressed.click()]);
  return readFileSync(await download.path(), "utf8");
}

/** The browser counts the clicks itself. The fingerprint that a passkey asks for is not one. */
async function yesterdaysVersion(page: Page): Promise<void> {
  let [clicks, approvals] = [0, 0];
  await page.exposeFunction("countClick", () => clicks++);
  await page.evaluate("addEventListener('click', () => countClick(), true)");
  page.on("request", (request) => (approvals += Number(request.url().endsWith("/passkey/approvals"))));

  await go(page, "Folders");
  await link(page, "Shared").click();
  await succeeds(page, link(page, OFFER));
  await pictures(page, "phone-files");
  await link(page, OFFER).click();
  await page.getByText("Last saved").waitFor();
  await button(page, /^Yesterday/).click();
  await succeeds(page, page.getByText("This replaces the current file."));
  await pictures(page, "phone-restore");
  const toRead = approvals;
  await confirm(page, "Restore");
  await jobIsDone(page, `Rollback of Shared/${OFFER}`);
  await pictures(page, "phone-restored");

  assert.equal(await stored(OFFER), "yesterday\n");
  console.log(`${clicks} clicks, and ${approvals} passkey prompts`);
  assert.ok(clicks > 0 && clicks <= CLICKS_MAX, `${clicks} clicks`);
  assert.ok(toRead <= 1 + process.uptime() / 300, `browsing asked for the passkey ${toRead} times`);
}

async function undoAndDownload(page: Page): Promise<void> {
  await button(page, /^Undo/).click();
  await confirm(page, "Undo");
  await jobIsDone(page, "Undo of the rollback");
  assert.equal(await downloaded(page, button(page, "Download")), "today\n");

  await link(page, "Shared").click();
  await link(page, "odd%0a").click();
  assert.equal(await downloaded(page, button(page, "Download B%fcro")), "odd\n");
  assert.doesNotMatch(await ppn("n1", "history", "--json"), /folder-files|version-list/);
}

async function suspended(page: Page): Promise<void> {
  await ppn("n1", "app", "files", "login-suspend", "anna");
  await go(page, "Home");
  await page.getByText("The login anna is still suspended").first().waitFor();
  await go(page, "People");
  await button(page, "Resume: anna").click();
  await confirm(page, "Resume");
  await until("the reminder has ended", async () => !(await ppn("n1", "show", "files", "--json")).includes("login-suspended"));
}

async function fromBackup(page: Page): Promise<void> {
  await ppn("n1", "ssh", "files", "sudo rm -r /srv/files/Offers");
  await go(page, "Folders");
  await link(page, "Shared").click();
  await button(page, /Backup/).click();
  await succeeds(page, link(page, "Offers"));
  await page.getByLabel("Find a file").fill("plan");
  await button(page, "Search subfolders").click();
  assert.equal(await downloaded(page, button(page, "Download plan.txt")), "plan\n");
  await pictures(page, "phone-backup");

  await button(page, "Restore plan.txt").click();
  await button(page, "Preview the changes").click();
  await succeeds(page, page.getByText("The file is no longer there"));
  await confirm(page, "Restore");
  await jobIsDone(page, "Rollback of Shared/Offers/plan.txt");
  assert.equal(await stored("Offers/plan.txt"), "plan\n");
}

await trustRoot(work);
await visit("n1", async (here) => {
  const page = await here.open("https://pool.ppn/", { viewport: SIZES.phone });
  await addAuthenticator(page);
  await button(page, "Create a passkey").click();
  await button(page, "Create a passkey").waitFor({ state: "detached" });

  if (process.argv[3] === "backup") return here.step("a deleted file comes back from a backup", () => fromBackup(page));
  await here.step("yesterday's version comes back in five clicks from Home", () => yesterdaysVersion(page));
  await here.step("that is undone, and current files are downloaded", () => undoAndDownload(page));
  await here.step("a suspended person is not forgotten", () => suspended(page));
});
