// Upgrades shared folders from 0.4.0. tests/system/web/folders-upgrade starts this with its folder and the names of steps.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { administer, assertWrites, card, note, officeAddress, pictures, play, shownLogin, smb, succeeds } from "./folders-tools.ts";
import { button, confirm, until } from "../lib/lab.ts";
import { go, problem } from "../lib/steps.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

async function openFromProblem(page: Page, text: string): Promise<void> {
  await go(page, "Home");
  await problem(page, "app-problem").filter({ hasText: text }).getByRole("link", { name: "Open Shared folders" }).click();
}

async function upgrade(page: Page): Promise<void> {
  await go(page, "Folders");
  await button(page, "Upgrade the shared folders").click();
  await succeeds(page, page.getByText("The shared folders were upgraded."));
  await card(page, "An upgrade is available").waitFor({ state: "detached" });
}

async function scanner(page: Page): Promise<void> {
  await administer(page);
  note("address", await officeAddress(page));
  await chooseFromMenu(page, "Add a scanner");
  await confirm(page, "Add a scanner");
  await button(page, /^Settings for scanner/).click();
  note("scanner", await shownLogin(page.getByRole("dialog")));
  await pictures(page, "scanner");
  await confirm(page, "Close");

  await assertWrites("scanner", "Scans", "scan.pdf");
  assert.match(await smb("scanner", "Shared", "ls"), /ACCESS_DENIED/);
}

async function quota(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await administer(page);
  note("address", await officeAddress(page));
  await button(page, "Change: Shared").click();
  assert.equal(await dialog.getByLabel("Anna").inputValue(), "write");
  await dialog.getByLabel("Size limit").fill("20M");
  await pictures(page, "quota");
  await confirm(page, "Change");

  await smb("Anna", "Shared", "put - film.mp4", "head -c 30M /dev/zero");
  await openFromProblem(page, "quota");
  await page.getByText("Files can be read and deleted").waitFor();
  await pictures(page, "quota-reached");
  assert.match(await smb("Anna", "Shared", "put - more.txt"), /ACCESS_DENIED/);
  assert.match(await smb("Anna", "Shared", "ls"), /20480 blocks of size 1024\. 1024 blocks available/); // Samba reports 0 as 1024.
  await assertWrites("Anna", "payroll", "more.txt");

  assert.doesNotMatch(await smb("Anna", "Shared", 'del film.mp4; del "Recycle Bin/film.mp4"'), /NT_STATUS/);
  await page.getByText("The size limit prevents").waitFor({ state: "detached" });
  await assertWrites("Anna", "Shared", "more.txt");
}

async function address(page: Page): Promise<void> {
  await openFromProblem(page, "to 10.99.0.160");
  await button(page, "Use the new address").click();
  await confirm(page, "Use the new address");
  await page.getByText("The office address changed").waitFor({ state: "detached" });

  note("address", await officeAddress(page));
  await assertWrites("scanner", "Scans", "next.pdf");
}

async function restore(page: Page): Promise<void> {
  await openFromProblem(page, "1 file is damaged");
  note("address", await officeAddress(page));
  await card(page, "File integrity").waitFor();
  await pictures(page, "damaged");

  await button(page, "Find in a backup: payroll/wages").click();
  await succeeds(page, button(page, "Restore wages"));
  await button(page, "Restore wages").click();
  await succeeds(page, page.getByText("1 file was restored, 1 damaged file was moved to the recycle bin"));
  await page.keyboard.press("Escape");

  await until("the problem has ended", async () => (await page.getByText("1 file is damaged").count()) === 0);
  assert.match(await smb("Anna", "payroll", "get wages -"), /the final wages/);
}

await play({ upgrade, scanner, quota, address, restore });
