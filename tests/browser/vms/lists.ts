// Bulk actions in story.ts, where n2 is off and the stopped VM "web" is on n1. many-vms.ts tests a large pool.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Answer } from "../../../web/src/api/schema.ts";
import { button, checkScreen, confirm, ppn } from "../lib/lab.ts";
import { NONSENSE } from "../lib/nonsense.ts";
import { go } from "../lib/steps.ts";
import { bulkButton, results, rowTick } from "../lib/table.ts";

async function cordon(page: Page): Promise<void> {
  await go(page, "Machines");
  await rowTick(page, "all machines").check();
  await bulkButton(page, "Cordon").click();
  await button(page.getByRole("dialog"), "Cordon").click();
  assert.deepEqual(await results(page), ["n1 Cordoned", "n2 Skipped"]);
  await confirm(page, "Done");

  await page.getByRole("row", { name: /Select n1.*Cordoned/ }).waitFor();
  await rowTick(page, "all machines").check();
  await bulkButton(page, "Uncordon").click();
  assert.deepEqual(await results(page), ["n1 Uncordoned", "n2 Skipped"]);
  await confirm(page, "Done");
}

/** Creates the stopped VM "broken", whose disk is missing. */
async function brokenVm(folder: string): Promise<void> {
  const file = join(folder, "broken.raw");
  writeFileSync(file, Buffer.alloc(2 ** 20, "55aa", "hex")); // An import needs the signature of a boot sector.
  await ppn("n1", "import", file, "--name", "broken", "--node", "n1", "--memory", "64M", "--allow-emulation", "--stopped");

  const { vms } = JSON.parse(await ppn("n1", "ls", "--json")) as Answer<"vms">;
  const { id } = vms.find(({ name }) => name === "broken") ?? assert.fail("broken is not listed");
  rmSync(`/run/ppn-lab/${process.env.PPN_LAB_NAME ?? ""}/nodes/n1/state/vms/${id}/disk.qcow2`);
}

async function start(page: Page): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("row", { name: /Select web.*Stopped/ }).waitFor();
  for (const name of ["web", "broken"]) await rowTick(page, name).check();
  await bulkButton(page, "Start").click();
  assert.deepEqual(await results(page), ["broken Failed", "web Started"]);
  await page.getByRole("dialog").getByText(NONSENSE).waitFor();
  await checkScreen(page, "bulk-results");
  await confirm(page, "Done");

  await page.getByRole("link", { name: "Console of web" }).click();
  await page.getByText("Connected", { exact: true }).waitFor();
  await ppn("n1", "kill", "web");
}

async function backUp(page: Page, folder: string): Promise<void> {
  await ppn("n1", "backup", "web", "--to", join(folder, "backups"), "--system-disk");
  await ppn("n1", "backup", "broken", "--off");
  await go(page, "Backups");
  await button(page, "Back up all VMs").click();
  await button(page.getByRole("dialog"), "Back up").click();
  assert.deepEqual(await results(page), ["broken Skipped", "web Backed up"]);
  await confirm(page, "Done");
  await page.locator("button:focus", { hasText: "Back up all VMs" }).waitFor();

  const { tasks } = JSON.parse(await ppn("n1", "tasks", "--json")) as Answer<"tasks">;
  assert.equal(tasks.filter(({ kind, state, via }) => kind === "backup" && state === "done" && via === "web").length, 1);

  // A schedule is offered, but not created.
  await button(page, "Schedule nightly backups").waitFor();
  await page.getByText("VMs are only backed up manually").waitFor();
}

export async function lists(page: Page, folder: string): Promise<void> {
  await cordon(page);
  await brokenVm(folder);
  await start(page);
  await backUp(page, folder);
}
