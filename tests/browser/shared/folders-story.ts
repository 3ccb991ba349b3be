// Shared folders replace a NAS. tests/system/web/folders starts this with its folder and the names of steps. No ppn command is run, and
// the office PC uses only the address and passwords that the web UI has shown.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import {
  administer,
  assertWrites,
  card,
  note,
  noted,
  officeAddress,
  onPc,
  pictures,
  play,
  shownLogin,
  smb,
  succeeds,
  work,
} from "./folders-tools.ts";
import { button, confirm, until, type Visit } from "../lib/lab.ts";
import { actAsPersonDevice } from "../people/person.ts";
import { go, openPerson, problem } from "../lib/steps.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

const NAS = "10.99.0.9";
const OFFER = '"Büro & Co/offer.txt"';

async function setUp(page: Page): Promise<void> {
  await pictures(page, "empty");
  await page.getByRole("link", { name: "Set up shared folders" }).click();
  await page.getByLabel("Disk (GiB)").fill("4");
  await page.getByLabel("Machine", { exact: true }).selectOption("n2");
  await page.getByLabel("Allow emulation").check();
  await pictures(page, "set-up");
  await button(page, "Create the app").click();
  await succeeds(page, card(page, "Folders"));
}

async function moveIn(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await administer(page);
  note("address", await officeAddress(page));
  await button(page, "Show logins").click();
  note("owner", await shownLogin(dialog));
  await confirm(page, "Close");
  await chooseFromMenu(page, "Copy from a NAS");
  await dialog.getByLabel("Address").fill(`\\\\${NAS}\\archive`);
  await dialog.getByLabel("User name").fill("anna");
  await dialog.getByLabel("Password").fill("wrong");
  assert.equal(await dialog.locator("select:invalid").count(), 1, "a destination is preselected");
  await dialog.getByLabel("Destination folder").selectOption({ label: "Shared (everyone can read it)" });
  await button(dialog, "Copy from a NAS").click();
  assert.match(await dialog.getByRole("alert").innerText(), /password/);
  await pictures(page, "move-in");
  await dialog.getByLabel("Password").fill("secret");
  await confirm(page, "Copy from a NAS");
  await page.getByText("Done, with differences").waitFor();
  await page.getByText("Do not switch off the NAS yet.").waitFor();
  await pictures(page, "account");
  await button(page, "Show 1 note").click();
  await dialog.getByText("#recycle").waitFor();
  await confirm(page, "Close");
  await button(page, "Show 1 difference").click();
  await dialog.getByText("locked.xlsx").waitFor();
  await pictures(page, "failures");
  await confirm(page, "Close");
  assert.match(await smb("owner", "Shared", `ls ${OFFER}`), /offer\.txt.* Mar +[45] .* 2014/);
  assert.match(await smb("owner", "Shared", 'get "._plan 🙂.pdf" -'), /made by a Mac/);
  writeFileSync(join(work, "nas", "late.txt"), "the last change\n");
  await button(card(page, "Import files"), /^Copy again/).click();
  await confirm(page, /^Copy again/);
  await until("the last change has come", async () => (await smb("owner", "Shared", "get late.txt -")).includes("the last change"));

  const warning = page.getByText("An import is incomplete").first();
  await go(page, "Home");
  await warning.waitFor();
  await pictures(page, "import-warning");
  await administer(page);
  await button(card(page, "Import files"), /^Forget/).click();
  await confirm(page, /^Forget/);
}

async function addPerson(page: Page, name: string): Promise<void> {
  await go(page, "People");
  await button(page, "Add a person").click();
  await page.getByRole("dialog").getByLabel("Name").fill(name);
  await confirm(page, "Add the person");
  note(name, await shownLogin(page.getByRole("dialog")));
  await pictures(page, "new-person");
  await confirm(page, "Done");
  await assertWrites(name, "Shared", `${name}.txt`);
}

async function folders(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await go(page, "Folders");
  await button(page, "Add a folder").click();
  await dialog.getByLabel("Name", { exact: true }).fill("payroll");
  await dialog.getByLabel("Anna").selectOption("write");
  await pictures(page, "new-folder");
  await confirm(page, "Add a folder");
  await page.getByText("Read and write: Anna").waitFor();
  await pictures(page, "overview");
  await assertWrites("Anna", "payroll", "wages.txt");
  assert.match(await smb("Ben", "payroll", "ls"), /ACCESS_DENIED/);
  await openPerson(page, "Ben");
  await page.getByLabel("payroll").selectOption("read");
  await succeeds(page, page.getByText("Updated Ben’s access to payroll"));
  await pictures(page, "person");
  assert.match(await smb("Ben", "payroll", "get wages.txt -"), /^written$/m);
  assert.match(await smb("Ben", "payroll", "put - more.txt"), /ACCESS_DENIED/);
}

async function anyAlphabet(page: Page): Promise<void> {
  await addPerson(page, "Ольга");
  assert.match(noted("Ольга"), /^olga%/);
  await go(page, "Activity");
  await page.getByText("Added Ольга to People").waitFor();
  await page.getByText("payroll, Ben: read").waitFor();
  await pictures(page, "activity");
}

async function employee(page: Page, here: Visit): Promise<void> {
  await openPerson(page, "Ben");
  await actAsPersonDevice(page, "Ben");
  const phone = await here.openAsDevice();
  await phone.getByRole("listitem").filter({ hasText: "payroll" }).getByText("Read only").waitFor();
  assert.equal(await officeAddress(phone), noted("address"));
  await phone.getByText("Steps for Windows").click();
  await phone.getByLabel("Steps for").selectOption("ios");
  await pictures(phone, "employee");
  await button(phone, "Your login for Shared folders").click();
  assert.equal(await shownLogin(phone.getByRole("dialog")), noted("Ben"));
  await button(phone, /^New password/).click();
  assert.doesNotMatch(await phone.locator("body").innerText(), /VM|[Aa]nna/);
  await confirm(phone, "New password");
  await until("he sees the new password", async () => (await shownLogin(phone.getByRole("dialog"))) !== noted("Ben"));
  assert.match(await smb("Ben", "Shared", "ls"), /LOGON_FAILURE/);
  note("Ben", await shownLogin(phone.getByRole("dialog")));
  await assertWrites("Ben", "ben", "private.txt");
  await phone.close();
}

async function backUp(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await go(page, "Backups");
  await button(page, "Add a destination").click();
  await dialog.getByRole("radio", { name: /^NAS/ }).check();
  await dialog.getByLabel("Share", { exact: true }).fill(`\\\\${NAS}\\backup\\ppn`);
  await dialog.getByLabel("Username", { exact: true }).fill("anna");
  await dialog.getByLabel("Share password").fill("secret");
  await confirm(page, "Add destination");
  await confirm(page, "Done");
  await succeeds(page, page.getByText(/^Backed up/));
}

async function restoreFile(page: Page): Promise<void> {
  assert.match(await smb("Anna", "Shared", `rm ${OFFER}; get ${OFFER} -`), /OBJECT_NAME_NOT_FOUND/);
  await administer(page);
  await button(page, "Restore files from a backup").click();
  await succeeds(page, button(page.getByRole("dialog"), "Shared"));
  await page.getByLabel("Find in this folder").fill("offer");
  await button(page, "Search all folders").click();
  await button(page, /^Restore .*offer\.txt$/).click();
  await succeeds(page, page.getByText("1 file was restored"));
  await pictures(page, "put-back");
  await page.keyboard.press("Escape");
  assert.match(await smb("Anna", "Shared", `get ${OFFER} -`), /4200 euros/);
}

async function fill(page: Page): Promise<void> {
  assert.match(await smb("Anna", "Shared", "put - film.mp4", "head -c 4G /dev/urandom"), /DISK_FULL/);
  await go(page, "Home");
  await page.locator(".vm-block").getByText("Full", { exact: true }).waitFor();
  await problem(page, "guest-disk-full").waitFor();
  await pictures(page, "full");
}

async function grow(page: Page): Promise<void> {
  await button(problem(page, "guest-disk-full"), "Grow the disk").click();
  await page.getByText("without interrupting anyone’s work").waitFor();
  await pictures(page, "grow");
  await confirm(page, "Grow");
  await page
    .locator(".vm-block")
    .getByText(/^[1-7]?\d% full$/)
    .waitFor();
  await problem(page, "guest-disk-full").waitFor({ state: "detached" });
  await smb("Anna", "Shared", "put - sequel.mp4", "head -c 100M /dev/urandom");
  assert.match(await smb("Anna", "Shared", "ls sequel.mp4"), / 104857600 /);
}

async function isProtected(page: Page): Promise<void> {
  await page.getByText("Replica on n3", { exact: true }).waitFor();
  await pictures(page, "home");
}

async function failOver(page: Page): Promise<void> {
  await button(problem(page, "takeover"), "Fail over").click();
  await page.getByText("Shared folders will run on n3").waitFor();
  assert.doesNotMatch(await page.getByRole("dialog").innerText(), /office/);
  await pictures(page, "take-over");
  await confirm(page, "Fail over 1 VM");
}

async function afterwards(page: Page): Promise<void> {
  await administer(page);
  await page.getByText("File server on n3").waitFor();
  await page
    .locator(".page-head")
    .getByText(/^(Running|Has a problem)$/)
    .waitFor();
  assert.equal(await officeAddress(page), noted("address"));
  await assertWrites("Anna", "payroll", "after.txt");
  assert.match(await smb("Ben", "payroll", "get wages.txt -"), /^written$/m);
  assert.ok((await onPc("nmblookup", "-s", "/dev/null", "FILES")).includes(`${noted("address")} FILES`));
  await page.getByText("Read only: Ben").waitFor();
  await pictures(page, "afterwards");
}

const STEPS: Partial<Record<string, (page: Page, here: Visit) => Promise<void>>> = {
  "set-up": setUp,
  "move-in": moveIn,
  anna: (page) => addPerson(page, "Anna"),
  ben: (page) => addPerson(page, "Ben"),
  folders,
  "any-alphabet": anyAlphabet,
  employee,
  "back-up": backUp,
  "put-back": restoreFile,
  fill,
  grow,
  protected: isProtected,
  "take-over": failOver,
  afterwards,
};

await play(STEPS);
