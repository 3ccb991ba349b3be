// The owner recovers from ransomware without a terminal. tests/system/web/ransomware starts these steps.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import {
  administer,
  assertWrites,
  card,
  link,
  note,
  officeAddress,
  pictures,
  play,
  shownLogin,
  smb,
  succeeds,
  work,
} from "./folders-tools.ts";
import { button, confirm, run, until } from "../lib/lab.ts";
import { go, problem } from "../lib/steps.ts";

const ORIGINALS = join(work, "originals");
const JUNK = join(work, "junk");
const OFFERS = Array.from({ length: 205 }, (_, number) => `Offers/offer-${number}.docx`);

const checksums = (folder: string) => run("sh", "-c", 'cd "$0" && { find . && find . -type f -exec sha256sum {} +; } | sort', folder);

async function assertIntact(): Promise<void> {
  const copy = mkdtempSync(join(work, "copy-"));
  assert.doesNotMatch(await smb("Ben", "Projects", `lcd ${copy}; prompt; recurse; mget *`), /NT_STATUS/);
  assert.equal(await checksums(copy), await checksums(ORIGINALS));
  assert.match(await smb("Ben", "Shared", "get later.txt -"), /^written$/m);
}

async function act(page: Page, name: string | RegExp): Promise<void> {
  await button(page, name).click();
  await confirm(page, name);
}

async function jobSucceeds(page: Page, label: string): Promise<void> {
  const job = page.locator(".job").filter({ has: page.getByText(label, { exact: true }) });
  assert.equal(await job.getByText(/^(Done|Failed)$/).innerText(), "Done", await job.innerText());
}

async function ordinaryWork(page: Page): Promise<void> {
  await administer(page);
  note("address", await officeAddress(page));
  for (const name of ["Anna", "Ben"]) {
    await button(page, `Login for ${name}`).click();
    note(name, await shownLogin(page.getByRole("dialog")));
    await confirm(page, "Close");
  }

  mkdirSync(join(ORIGINALS, "Offers"), { recursive: true });
  for (const name of OFFERS) writeFileSync(join(ORIGINALS, name), randomBytes(100_000));
  assert.doesNotMatch(await smb("Anna", "Projects", `lcd ${ORIGINALS}; prompt; recurse; mput *`), /NT_STATUS/);
  await assertWrites("Ben", "Shared", "wages.txt");
  await act(page, "Save a version now");
}

async function attack(): Promise<void> {
  const ruin = (names: string[]) => names.map((name) => `put ${JUNK} ${name}`);
  const renames = OFFERS.slice(0, 100).map((name) => `rename ${name} ${name}.locked`);
  writeFileSync(JUNK, randomBytes(250_000));

  await smb("Anna", "Projects", [`put ${JUNK} READ-ME.txt`, ...ruin(OFFERS.slice(0, 100)), ...renames, `del ${OFFERS[200]}`].join(";"));
  await assertWrites("Ben", "Shared", "later.txt");
  writeFileSync(JUNK, randomBytes(2_000_000));
  assert.match(await smb("Anna", "Projects", ruin(OFFERS.slice(100, 200)).join(";")), /DISK_FULL/);
}

async function suspend(page: Page): Promise<void> {
  await go(page, "Home");
  await problem(page, "guest-disk-full").waitFor();
  assert.match(await problem(page, "app-problem").innerText(), /ransomware.*anna.*Projects/);
  await page.getByRole("heading", { name: "Check your files for ransomware" }).waitFor();
  await pictures(page, "alarm-home");

  await problem(page, "app-problem").getByRole("link", { name: /^Open/ }).click();
  await button(page, "Suspend anna").waitFor();
  assert.doesNotMatch(await card(page, "Disk space").innerText(), /versions/);
  await pictures(page, "alarm");
  await button(page, "Suspend anna").click();
  await card(page, "Mass change by anna").getByText("Suspended", { exact: true }).waitFor();
  assert.match(await smb("Anna", "Projects", "ls"), /ACCOUNT_DISABLED/);
}

async function openEarlier(page: Page, folder: string, state: RegExp): Promise<void> {
  await go(page, "Folders");
  await link(page, folder).click();
  await button(page, state).first().click();
  await page.getByText("You are looking at").waitFor();
}

async function browse(page: Page): Promise<void> {
  await openEarlier(page, "Projects", /Before the mass change/);
  await link(page, "Offers").click();
  await link(page, "offer-1.docx").waitFor();
  await pictures(page, "versions");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download offer-1.docx").click()]);
  assert.deepEqual(readFileSync(await download.path()), readFileSync(join(ORIGINALS, "Offers/offer-1.docx")));

  await link(page, "Projects").click();
  await link(page, "Offers").waitFor();
  await page.getByLabel("Find a file").fill("offer-200");
  await button(page, "Search subfolders").click();
  await button(page, "Restore offer-200.docx").click();
  await succeeds(page, page.getByText("The file is no longer there"));
  await confirm(page, "Cancel");
}

async function rollBackProjects(page: Page): Promise<void> {
  await button(page, "Roll back Projects").click();
  await succeeds(page, page.getByText("100 changed files will be reverted"));
  await page.getByText("101 newer files will be removed").click();
  await pictures(page, "preview");
  await confirm(page, "Roll back");
  await jobSucceeds(page, "Rollback of Projects");
  await assertIntact();
}

async function rollBack(page: Page): Promise<void> {
  await go(page, "Folders");
  await rollBackProjects(page);
  await pictures(page, "rolled-back");

  await act(page, /^Undo/);
  await jobSucceeds(page, "Undo of the rollback of Projects");
  assert.match(await smb("Ben", "Projects", "ls"), /READ-ME/);
  await rollBackProjects(page);
}

async function cleanUp(page: Page): Promise<void> {
  await go(page, "Folders");
  await button(page, /^Dismiss the alarm/).click();
  await pictures(page, "dismiss");
  await confirm(page, "Dismiss the alarm");
  await act(page, /^Delete the replaced files/);
  await jobSucceeds(page, "Cleanup after the rollback of Projects");
  await assertIntact();

  await go(page, "Home");
  await problem(page, "app-problem").getByText("The login anna is still suspended").waitFor();
  await go(page, "People");
  await page.getByText("Anna is suspended").waitFor();
  await pictures(page, "suspended");
  await button(page, "Resume: anna").click();
  await confirm(page, "Resume");
  await page.getByText("Anna is suspended").waitFor({ state: "detached" });
  await until("Anna can connect", async () => !(await smb("Anna", "Shared", "ls")).includes("NT_STATUS"));
  assert.doesNotMatch(await smb("Anna", "Shared", "put - new.zip", "head -c 20M /dev/urandom"), /NT_STATUS/);
}

async function purge(page: Page): Promise<void> {
  const [version] = /^@GMT\S+/m.exec(await smb("Anna", "Shared", "allinfo wages.txt")) ?? [""];
  assert.match(await smb("Anna", "Shared", `del wages.txt; get ${version}/wages.txt -`), /^written$/m);

  await openEarlier(page, "Shared", /Previous version/);
  await link(page, "wages.txt").click();
  await page.getByText("Last saved").waitFor();
  await button(page, "Purge from all versions").click();
  await pictures(page, "purge");
  await confirm(page, "Purge");
  await jobSucceeds(page, "Purge of Shared/wages.txt");
  assert.doesNotMatch(await smb("Anna", "Shared", `get ${version}/wages.txt -; get "Recycle Bin/wages.txt" -`), /written/);
}

async function fromBackup(page: Page): Promise<void> {
  await smb("Anna", "Projects", `put ${JUNK} ${OFFERS[0]}; put ${JUNK} Offers/junk`);
  await openEarlier(page, "Projects", /Backup/);
  await succeeds(page, link(page, "Offers"));
  await button(page, "Roll back this folder").click();
  await button(page, "Preview the changes").click();
  await succeeds(page, page.getByText("204 files will stay the same"));
  await pictures(page, "from-backup");
  await confirm(page, "Roll back");
  await jobSucceeds(page, "Rollback of Projects");
  await assertIntact();
}

await play({
  work: ordinaryWork,
  attack,
  suspend,
  browse,
  "roll-back": rollBack,
  "clean-up": cleanUp,
  purge,
  "from-backup": fromBackup,
  intact: assertIntact,
});
