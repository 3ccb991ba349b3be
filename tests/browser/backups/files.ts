// For `tests/system/backup/files browser`, the owner browses a backup and downloads a file and a folder. For
// tests/system/sealing/restore-files, the owner finds a file and restores it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, visit } from "../lib/lab.ts";
import { rowAction } from "../lib/table.ts";

const folder = process.argv.at(-1) ?? "";
const putsBack = folder === "put-back";

async function download(page: Page, name: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, `Download ${name}`).click()]);
  await file.saveAs(join(folder, file.suggestedFilename()));
  return join(folder, file.suggestedFilename());
}

async function restoreFile(page: Page): Promise<void> {
  await button(page, "Restore letters").waitFor();
  await page.getByLabel("Find in this folder").fill("OFFER");
  await button(page, "Search all folders").click();
  await button(page, "Restore offer.txt").click();
  await page.getByText("1 file was restored").waitFor();
  await assertAccessible(page);
  for (const size of ["desktop", "phone"] as const) {
    await page.setViewportSize(SIZES[size]);
    if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `files-put-back-${size}.png`) });
  }
}

async function fetchFiles(page: Page): Promise<void> {
  await button(page, "Whole disk").click();
  await button(page, "Download hurt").click();
  await page.getByRole("alert").getByText("/hurt/broken: it is damaged").waitFor();
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, "files-unreadable.png") });
  await download(page, "the rest");
  await button(page, "many").click();
  await page.getByLabel("Find in this folder").fill("zÜr");
  await button(page, "Download Zürich").waitFor();
  await button(page.getByRole("navigation", { name: "Folders" }), "Whole disk").click();
  await button(page, "hurt").click();
  await button(page, "broken").click();
  await page.getByRole("alert").getByText("damaged").first().waitFor();
  await button(page.getByRole("navigation", { name: "Folders" }), "Whole disk").click();
  await button(page, "docs").click();
  await download(page, "Büro");
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, "files.png") });
  await page.setViewportSize(SIZES.phone);
  await button(page, "Büro").click();
  assert.equal(readFileSync(await download(page, '<b>Maß & "Zahl".txt'), "utf8"), "markup\n");
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, "files-phone.png") });
}

await visit(putsBack ? "n2" : "n1", (here) =>
  here.step("the owner gets files from a backup", async () => {
    const page = await here.open(await here.link());
    await page.getByRole("link", { name: "Backups" }).first().click();
    await rowAction(page, "shop", "Browse files");
    await (putsBack ? restoreFile(page) : fetchFiles(page));
  }),
);
