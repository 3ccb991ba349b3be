// Tests Recover against the stand-in, at a phone's width, as a step of story.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { UsbDisk } from "../../../web/src/api/schema.ts";
import { GIB } from "../../../web/src/lib/format.ts";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, posted, type Visit } from "../lib/lab.ts";
import { makeScene, MINUTE, NOW, type Scene, step, uuid } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go, pickTime } from "../lib/steps.ts";

const VOLUME = { size_bytes: 931 * GIB, type: "ext4", label: "PPN backups", path: "/media/ppn-usb/3f2a9c1e/ppn" };
const DISK: UsbDisk = {
  id: "5c0e7a41d2b9f368",
  node: "office",
  vendor: "WD",
  model: "Elements",
  size_bytes: 931 * GIB,
  in_use: false,
  read_only: false,
  volumes: [VOLUME],
};

async function inScene(here: Visit, scene: Scene, work: (page: Page, standIn: StandIn) => Promise<void>): Promise<void> {
  const standIn = new StandIn(scene, join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  try {
    const page = await here.open(await standIn.listen(), { viewport: SIZES.phone });
    await work(page, standIn);
    await page.close();
  } finally {
    standIn.close();
  }
}

/** Presses the dialog's button, which the stand-in refuses. Returns the body that was sent. */
async function submit(page: Page, name: string, end: string): Promise<Record<string, unknown>> {
  const dialog = page.getByRole("dialog");
  const body = await posted(dialog, name, end);
  await dialog.getByRole("alert").waitFor();
  await button(dialog, "Cancel").click();
  return body;
}

/** The stand-in refuses the start, which must not look like a failed restore. */
async function fromTrash(page: Page, standIn: StandIn): Promise<void> {
  const removed = { ...standIn.scene.vms[0], id: uuid(50), name: "till", state: "trashed", trash_hours: 160 };
  const vm = { ...removed, state: "stopped" };
  await page.route("**/v1/trash", (route) => route.fulfill({ json: { vms: [removed] } }));
  await page.route(`**/trash/${vm.id}/restore?node=office`, async (route) => {
    await route.fulfill({ json: { vm } });
    standIn.emit({ type: "vm-updated", vm });
  });

  await pickTime(page, "till", /In the trash/);
  await posted(page.getByRole("dialog"), "Restore", `/vms/${vm.id}/start`);
  await page.getByText("till was restored, but could not be started").waitFor();
  await page.getByRole("heading", { level: 1, name: "till" }).waitFor();
}

async function timelines(page: Page): Promise<void> {
  const point = { name: "recovery-1", data_unix_ms: NOW - MINUTE, expires_unix_ms: NOW, node: "cellar", trusted: true };
  await page.route("**/recovery-points", (route) => route.fulfill({ json: { recovery_points: [point], unreachable: [] } }));

  await pickTime(page, "web", /Backup/);
  await page.getByText("Everything on the disks of web is replaced").waitFor();
  assert.equal((await submit(page, "Restore", `/vms/${uuid(0)}/restore`)).backup, uuid(8000));
  await pickTime(page, "web", /Backup/);
  await page.getByRole("checkbox", { name: "Restore in place" }).uncheck();
  await page.getByRole("checkbox", { name: "Block the internet" }).check();
  const { no_internet, lan } = await submit(page, "Restore", "/v1/restores");
  assert.deepEqual([no_internet, lan], [true, false]);
  await checkScreen(page, "recover-timeline");
  await button(page, /Snapshot before-upgrade/).press("Enter");
  await submit(page, "Revert", "/snapshots/before-upgrade/revert");
  await button(page, /Recovery point on cellar/).click();
  assert.equal((await submit(page, "Restore", "/recovery-points/recovery-1/restore")).node, "cellar");

  await go(page, "Recover");
  await page.getByRole("link", { name: /^A machine/ }).click();
  await button(page, "Start 2 VMs on other machines").click();
  await button(page, "Fail over 2 VMs").waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: "Pick a time for shop" }).click();
  await button(page, /Replica on cellar/).click();
  await page.getByRole("heading", { name: "Start shop from its replica" }).waitFor();
  await page.keyboard.press("Escape");
}

async function backupDisk(page: Page): Promise<void> {
  await page.route("**/v1/usb-disks", (route) => route.fulfill({ json: { disks: [DISK], silent: [] } }));
  await go(page, "Backups");
  await button(page, "Add a destination").click();
  await page.getByLabel("Erase this disk").check();
  await page.getByText("they may be all that is left of your data").waitFor();
  assert.ok(await button(page, "Erase and add destination").isDisabled());
  await page.getByLabel("To confirm, type").fill("erase backups");
  await checkScreen(page, "recover-erase");
  await submit(page, "Erase and add destination", "/format-usb-disk");

  const error = { code: "exists", message: "", next: step("give-password", "--password-file") };
  await page.route("**/v1/backup-places", (route) =>
    route.request().method() === "POST" ? route.fulfill({ status: 409, json: { error } }) : route.fallback(),
  );
  await go(page, "Home");
  await page.getByText("A disk with PPN backups is plugged in").waitFor();
  await page.getByRole("link", { name: "Restore from a backup" }).click();
  const review = "Review the restore from WD Elements, 931 GiB, on office";
  assert.deepEqual(await posted(page, review, "/backup-places"), { place: `office:${VOLUME.path}`, create: false });
  await page.getByText("These backups are still locked").waitFor();
  assert.equal(await page.locator("main input").count(), 0, "there is a field into which the phrase could be typed");
  await checkScreen(page, "recover-everything");
}

async function cancelledReview(page: Page): Promise<void> {
  const place = { key: "3f2a9c1e00", location: `office:${VOLUME.path}`, kind: "folder" };
  let places: object[] = [];
  await page.route("**/v1/backup-places", (route) => {
    if (route.request().method() === "POST") places = [place];
    return route.fulfill({ json: { place, places, created: false } });
  });
  await page.route("**/v1/pool-restores/preview", (route) => route.fulfill({ json: { place: place.location, items: [] } }));
  await page.route(`**/v1/backup-places/${place.key}`, (route) => route.fulfill({ json: {} }));

  await button(page, /^Review the restore/).click();
  await page.getByText("There is nothing to restore.").waitFor();
  await Promise.all([
    page.waitForRequest((sent) => sent.method() === "DELETE" && sent.url().endsWith(place.key)),
    button(page, "Cancel").click(),
  ]);
}

async function scheduledDestination(page: Page): Promise<void> {
  await go(page, "Backups");
  await button(page, "Forget office:/mnt/usb").click();
  await page.getByText("Change the schedule or turn it off first").waitFor();
  assert.ok(await button(page.getByRole("dialog"), "Forget").isDisabled());
  await button(page, "Cancel").click();

  await page.route("**/v1/backup-schedule", (route) => {
    const vm = { id: uuid(1), name: "web", no_backup: false, backup_unix_ms: NOW, backup_note: "", proof_unix_ms: 0, proof_note: "" };
    return route.fulfill({ json: { schedule: null, vms: [vm] } });
  });
  await page.route("**/v1/backups", (route) =>
    route.request().method() === "POST"
      ? route.fulfill({ json: { task: { id: uuid(2), kind: "backup", state: "done", finished: true } } })
      : route.fallback(),
  );
  await go(page, "Recover");
  await go(page, "Backups");
  await button(page, "Back up all VMs").click();
  await button(page.getByRole("dialog"), "Back up").click();
  await button(page, "Done").click();
  assert.deepEqual(await posted(page, "Schedule nightly backups", "/backup-schedule"), { place: "office:/mnt/usb" });
}

async function staleWarning(page: Page): Promise<void> {
  const place = { key: "7c1e44d09a", location: "office:/mnt/usb", kind: "folder" };
  await page.route("**/v1/backup-places", (route) =>
    route.request().method() === "POST" ? route.fulfill({ json: { place, created: false } }) : route.fallback(),
  );
  await go(page, "Backups");
  await button(page, "Add a destination").click();
  await page.getByRole("radio", { name: /^Mounted disk/ }).check();
  await page.getByLabel("Folder", { exact: true }).fill("/mnt/usb");
  await button(page, "Add destination").click();

  const warning = page.getByText("the schedule was not changed");
  await warning.waitFor();
  await go(page, "Recover");
  await warning.waitFor({ state: "detached" });
}

export async function recover(here: Visit): Promise<void> {
  await inScene(here, makeScene("three"), (page, standIn) => fromTrash(page, standIn).then(() => scheduledDestination(page)));
  await inScene(here, makeScene("broken"), (page) => timelines(page).then(() => staleWarning(page)));
  await inScene(here, makeScene("empty"), (page) => backupDisk(page).then(() => cancelledReview(page)));
}
