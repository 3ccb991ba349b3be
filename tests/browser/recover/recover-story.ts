// tests/system/web/recover: the owner recovers from losses on a phone, starting from Home, and the clicks are counted.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, ppn, run, until, type Visit, visit } from "../lib/lab.ts";
import { addAuthenticator, trustRoot } from "../lib/passkey.ts";
import { go, pickTime } from "../lib/steps.ts";

const CLICKS_MAX = 5;

const [story = "", labTool = "", folder = "", ...enterPhrase] = process.argv.slice(2);

const link = (page: Page, name: RegExp | string) => page.getByRole("main").getByRole("link", { name });
const inDialog = (page: Page, name: string) => button(page.getByRole("dialog"), name);

async function vmIs(name: string, wanted: Partial<Vm>): Promise<void> {
  const matches = (vm: Vm) => vm.name === name && Object.entries(wanted).every(([key, value]) => vm[key as keyof Vm] === value);
  await until(`${name} has ${JSON.stringify(wanted)}`, async () =>
    (JSON.parse(await ppn("n1", "ps", "--json")) as { vms: Vm[] }).vms.some(matches),
  );
}

/** Starts on Home, and checks each screen on the way. */
async function fromHome(page: Page, name: string, clicks: Locator[]): Promise<void> {
  assert.ok(clicks.length <= CLICKS_MAX);
  await go(page, "Home");
  for (const [index, target] of clicks.entries()) {
    await target.waitFor();
    await checkScreen(page, `${name}-${index + 1}`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${page.url()} is wider than a phone`);
    await target.click();
  }
  await until("the dialog closes", async () => {
    assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
    return (await page.getByRole("dialog").count()) === 0;
  });
  console.log(`${name}: ${clicks.length} clicks`);
}

async function losses(here: Visit, page: Page): Promise<void> {
  const recover = link(page, "Recover something");
  const toVm = (name: string, time: RegExp) => [
    recover,
    link(page, /^A VM/),
    link(page, new RegExp(`^${name}`)),
    button(page, time),
    inDialog(page, "Restore"),
  ];

  await here.step("a removed VM comes back from the trash", async () => {
    await fromHome(page, "trash", toVm("till", /In the trash/));
    await vmIs("till", { state: "running" });
    await ppn("n1", "kill", "till"); // The guest would ignore the shutdown before the restore in place.
    await vmIs("till", { state: "stopped" });
  });
  await here.step("a deleted VM comes back from its backup", async () => {
    await fromHome(page, "deleted", toVm("books", /Backup/));
    await vmIs("books", { state: "running" });
  });
  await here.step("a VM returns to its backup, and that is undone", async () => {
    await fromHome(page, "in-place", toVm("till", /Backup/));
    await pickTime(page, "till", /Undo/);
    await page.getByRole("heading", { name: "Revert till to before-restore-1" }).waitFor();
    await inDialog(page, "Revert").click();
    await until("the undo can be undone", async () => (await button(page, /Before a restore/).count()) === 2);
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await checkScreen(page, "undone");
  });
  await here.step("a failed machine's VMs run on the other one", async () => {
    await run(labTool, "off", "n2");
    const start = button(page, "Start 2 VMs on other machines");
    await fromHome(page, "machine", [recover, link(page, /^A machine/), start, inDialog(page, "Fail over 2 VMs")]);
    for (const name of ["web", "mail"]) await vmIs(name, { node: "n1", state: "running" });
  });
}

async function fire(here: Visit, page: Page): Promise<void> {
  const restore = link(page, "Restore from a backup");
  const review = button(page, /^Review the restore from .*Elements/);

  await here.step("Home finds the disk, which stays locked without the phrase", async () => {
    await page.getByText("A disk with PPN backups is plugged in").waitFor();
    await restore.click();
    await review.click();
    await page.getByText("These backups are still locked").waitFor();
  });
  await here.step("the phrase is entered at the machine, and everything comes back", async () => {
    const [program = "", ...words] = enterPhrase;
    await run(program, ...words);
    await fromHome(page, "fire", [restore, review, page.getByRole("checkbox", { name: /This is my pool/ }), inDialog(page, "Restore")]);
    await page.getByText("The restore succeeded.").waitFor();
    await checkScreen(page, "fire-report");
    await vmIs("books", { state: "running" });
  });
  await here.step("a restored VM is listed once, and can be restored in place from the old pool's backup", async () => {
    await go(page, "Home");
    for (const name of ["Recover something", /^A VM/]) await link(page, name).click();
    await link(page, /^books/).click();
    await button(page, /Backup/)
      .first()
      .click();
    assert.ok(await page.getByRole("checkbox", { name: "Restore in place" }).isChecked());
    await inDialog(page, "Cancel").click();
    assert.equal(await link(page, /^An earlier VM named/).count(), 0);
  });
  await here.step("Home does not claim that there are no backups", async () => {
    await go(page, "Home");
    await link(page, "books").first().waitFor();
    assert.doesNotMatch(await ppn("n1", "status", "--json"), /no VM has a backup/);
    await checkScreen(page, "fire-home");
  });
}

async function file(here: Visit, page: Page): Promise<void> {
  await here.step("a file is downloaded from the backup of a removed VM", async () => {
    for (const name of ["Recover something", /^A file/, /^archive/]) await link(page, name).click();
    await button(page, /Backup/).click();
    const [saved] = await Promise.all([page.waitForEvent("download"), button(page, "Download offer.txt").click()]);
    assert.equal(readFileSync(await saved.path(), "utf8"), "4200 euros\n");
    await checkScreen(page, "file");
  });
}

await trustRoot(folder);
// The owner's phone still trusts the old pool's root certificate, which the restore brings back.
if (story === "fire")
  await run("certutil", "-A", "-d", `sql:${folder}/.pki/nssdb`, "-n", "old", "-t", "C,,", "-i", join(folder, "old-root.crt"));

await visit("n1", async (here) => {
  const page = await here.open("https://pool.ppn/", { viewport: SIZES.phone });
  await addAuthenticator(page);
  await button(page, "Create a passkey").click();
  await button(page, "Create a passkey").waitFor({ state: "detached" });
  await (story === "fire" ? fire : story === "file" ? file : losses)(here, page);
});
