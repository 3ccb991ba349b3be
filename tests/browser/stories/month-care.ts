import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { button, confirm, ppn, run, until } from "../lib/lab.ts";
import {
  act,
  choose,
  DESK,
  dialog,
  field,
  go,
  isRefused,
  logHas,
  checkScreen,
  type Part,
  pressAndSee,
  sees,
  tick,
  cliJson,
  vmIs,
  WORK,
} from "./month-tools.ts";
import { pickTime } from "../lib/steps.ts";
import { tab } from "../lib/vm-page.ts";
import { rowAction } from "../lib/table.ts";

const USB = join(WORK, "usb/ppn");
const NAS = `sftp:anna@${DESK}:backups`;

const schedule = async () =>
  (await cliJson<{ schedule: { keep: string; at: string; place: string } | null }>("backups", "--from", USB)).schedule;

/** A scheduled backup that has already started continues, and would keep its VM busy during the next step. */
async function endSchedule(page: Page): Promise<void> {
  await act(page, "Turn off the schedule", "Turn off");
  await until("no task runs", async () =>
    (await cliJson<{ tasks: { finished: boolean }[] }>("tasks")).tasks.every(({ finished }) => finished),
  );
}

export const backups: Part = async (page) => {
  await go(page, "backups");
  await checkScreen(page, "backups-empty");
  await button(page, "Add a destination").click();
  await choose(page, "Mounted disk");
  await field(page, "Folder").fill("usb");
  await isRefused(dialog(page), "Add destination", /absolute path/);
  await field(page, "Folder").fill(USB);
  await checkScreen(page, "add-place");
  await confirm(page, "Add destination");
  writeFileSync(join(WORK, "password"), await page.locator("dt:text-is('Password') + dd").innerText());
  await run("restic", "--no-cache", "--no-lock", "--password-file", join(WORK, "password"), "--repo", USB, "cat", "config");
  await checkScreen(page, "printed");
  await page.emulateMedia({ media: "print" });
  assert.deepEqual([await page.locator("h1").isVisible(), await page.locator(".exact").first().isVisible()], [false, true]);
  await page.emulateMedia({ media: null });
  await button(page, "Print").click();
  await button(page, "Done").click();

  await until("the schedule has backed up both VMs", async () => (await page.getByText(/^Backed up/).count()) === 2);
  await button(page, "Change the schedule").click();
  await field(page, "At").fill("12:30");
  await field(page, "Months").fill("");
  await field(page, "Test restore").selectOption("never");
  await checkScreen(page, "schedule");
  await confirm(page, "Save and delete older backups");
  assert.deepEqual([(await schedule())?.keep, (await schedule())?.at], ["7d,4w", "12:30"]);
  await rowAction(page, "shop", "Exclude");
  await confirm(page, "Exclude");
  await vmIs("shop", { no_backup: true });
  await rowAction(page, "shop", "Include");
  await vmIs("shop", { no_backup: false });
  await endSchedule(page);
  assert.equal(await schedule(), null);
  for (const action of ["Back up", "Test restore"]) {
    await rowAction(page, "web", action);
    await confirm(page, action);
  }
  await sees(page, /Tested .*, booted in \d+ s/);
  await checkScreen(page, "backups");
  await rowAction(page, "web", "Restore");
  await button(page, /Backup$/)
    .first()
    .click();
  await tick(page, "Restore in place", false);
  await tick(page, "Start the new VM", false);
  await checkScreen(page, "restore");
  await confirm(page, "Restore");
  await page.waitForURL("**/#/vms/web-restored");
  await vmIs("web-restored", { state: "stopped" });
  await ppn("n1", "rm", "web-restored", "--yes");
};

async function forget(page: Page, destination: string): Promise<void> {
  await button(page, `Forget ${destination}`).click();
  await tick(page, "I have the printed recovery sheet");
  await confirm(page, "Forget");
}

export const destinations: Part = async (page) => {
  await go(page, "backups");
  await button(page, "Add a destination").click();
  await choose(page, "SSH server");
  await field(page, "Account and folder").fill(`anna@${DESK}:backups`);
  await button(dialog(page), "Add destination").click();
  await sees(dialog(page), /SHA256:/);
  await isRefused(dialog(page), "Yes, continue", /authorized_keys/);
  await checkScreen(page, "add-nas");
  writeFileSync(join(WORK, "anna/.ssh/authorized_keys"), /ssh-ed25519 \S+ ppn-backup/.exec(await dialog(page).innerText())?.[0] ?? "");
  await confirm(page, "Yes, continue");
  await sees(dialog(page), "You also need your own login");
  const password = await dialog(page).locator("dt:text-is('Password') + dd").innerText();
  await button(page, "Done").click();
  assert.equal((await schedule())?.place, NAS);
  await endSchedule(page);

  // As after a fire, the destinations are known only from their recovery sheets.
  await forget(page, NAS);
  await button(page, "Add a destination").click();
  await choose(page, "SSH server");
  await field(page, "Account and folder").fill(`anna@${DESK}:backups`);
  await field(page, "Backup password").fill(password);
  await button(dialog(page), "Add destination").click();
  await sees(dialog(page), /SHA256:/);
  await confirm(page, "Yes, continue");
  await button(page, `Print the password for ${NAS}`).waitFor();
  await forget(page, `n1:${USB}`);
  await button(page, "Add a destination").click();
  await choose(page, "Mounted disk");
  await field(page, "Folder").fill(USB);
  await isRefused(dialog(page), "Add destination", /password/);
  await field(page, "Backup password").fill(readFileSync(join(WORK, "password"), "utf8"));
  await confirm(page, "Add destination");
  await button(page.locator(".toast").filter({ hasText: "already contains backups" }), "Close the message").click();
  await button(page, `Print the password for n1:${USB}`).click();
  await sees(dialog(page), readFileSync(join(WORK, "password"), "utf8"));
  await button(page, "Done").click();
  await pickTime(page, "shop", /Backup/);
  await tick(page, "Restore in place", false);
  await field(page, "Name of the new VM").fill("shop-old");
  await confirm(page, "Restore");
  await vmIs("shop-old", { state: "running" });
  await ppn("n1", "kill", "shop-old");
  await go(page, "backups");
  await act(page, "Create a schedule", "Save");
  assert.equal((await schedule())?.keep, "7d,4w,12m");
  await endSchedule(page);
};

export const alerts: Part = async (page) => {
  const heard: string[] = [];
  const server = createServer(
    (request, response) =>
      void text(request).then((body) => {
        heard.push(`${request.url ?? ""} ${request.headers.authorization ?? ""} ${body}`);
        response.end();
      }),
  )
    .listen(8001, DESK)
    .unref();
  await once(server, "listening");
  await go(page, "settings/alerts");
  await act(page, "Add a channel", "Add the channel", { Address: `http://${DESK}:8001/topic`, Token: "sesame" });
  await pressAndSee(page, "Send a test to ntfy", "accepted the test message");
  assert.match(heard.join(), /^\/topic Bearer sesame ./);
  server.close();
  await button(page, "Add a channel").click();
  await choose(page, "Email");
  await field(page, "Send to").fill("anna@example.org");
  await field(page, "Mail server").fill(`${DESK}:8001`);
  await page.getByText("More options").click();
  await checkScreen(page, "add-channel");
  await confirm(page, "Add the channel");
  await button(page, "Send a test to mail").click();
  await sees(page, /^Failed/);
  await checkScreen(page, "alerts");
  await button(page.locator(".toast").filter({ has: page.getByRole("alert") }), "Close the message").click();
  await act(page, "Remove mail", "Remove");
  assert.deepEqual(
    (await cliJson<{ alerts: { name: string }[] }>("alerts")).alerts.map(({ name }) => name),
    ["ntfy"],
  );
};

export const images: Part = async (page) => {
  const has = async () => (await cliJson<{ images: { name: string }[] }>("image", "ls")).images.some(({ name }) => name === "other");
  writeFileSync(join(WORK, "www/other.img"), readFileSync(join(WORK, "www/halting.img")).fill(1, 4096, 8192));
  await go(page, "settings/images");
  await button(page, "Add a disk or an ISO").click();
  await choose(page, "A web address");
  await field(page, "Address").fill("http://127.0.0.1:8000/other.img");
  await field(page, "SHA-256").fill("0".repeat(64));
  await isRefused(dialog(page), "Download", /SHA-?256|checksum/i);
  await field(page, "SHA-256").fill((await run("sha256sum", join(WORK, "www/other.img"))).slice(0, 64));
  await confirm(page, "Download");
  assert.ok(await has());
  await checkScreen(page, "images");
  await act(page, "Remove other", "Remove");
  assert.ok(!(await has()));
};

export const devices: Part = async (page) => {
  const mayOf = async () =>
    (await cliJson<{ devices: { name: string; may: string }[] }>("devices")).devices.find(({ name }) => name === "laptop")?.may;
  await go(page, "settings");
  await act(page, "Add a device", "Add the device", { Name: "laptop", "Machine address": "10.99.0.1" });
  await page.getByRole("img", { name: "QR code for laptop" }).waitFor();
  await checkScreen(page, "code");
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Save the file" }).click()]);
  assert.equal(file.suggestedFilename(), "ppn-laptop.conf");
  assert.match(readFileSync(await file.path(), "utf8"), /PrivateKey = .{44}\n[^]*Endpoint = 10\.99\.0\.1:/);
  await button(page, "Done").click();
  assert.equal(await mayOf(), "look");
  await button(page, "Change access for laptop").click();
  await choose(page, "VMs only");
  await confirm(page, "Save");
  assert.equal(await mayOf(), "nothing");
  await checkScreen(page, "devices");
  await act(page, "Remove laptop", "Remove");
  assert.equal(await mayOf(), undefined);
};

async function typeOnPhone(phone: Page, kind: string): Promise<void> {
  const to = kind === "Screen" ? " >/dev/ttyS0" : "";
  await button(phone, "Keyboard").tap();
  await phone.keyboard.insertText("echo never");
  await button(phone, "Ctrl").tap();
  await phone.keyboard.insertText("u");
  await phone.keyboard.insertText(`echo "${kind}_$((6*7))"${to}`);
  await button(phone, "Arrow left").tap();
  await button(phone, "Arrow right").tap();
  await button(phone, "Enter").tap();
  await logHas("web", `\n${kind}_42`.slice(to ? 1 : 0));
  await checkScreen(phone, `pool-${kind.split(" ")[0]?.toLowerCase() ?? ""}`);
}

export const phone: Part = async (page, here) => {
  const open = () => here.openAsDevice({ viewport: SIZES.phone, hasTouch: true, isMobile: true });
  const checks = await open();
  for (const route of [
    "new",
    "folders",
    "people",
    "vms/web",
    "backups",
    "settings/devices",
    "settings/alerts",
    "settings/images",
    "settings/trash",
  ]) {
    await go(checks, route);
    const names = await checks
      .getByRole("main")
      .getByRole("button")
      .evaluateAll((all) => all.filter((one) => !one.closest("thead")).map((one) => one.ariaLabel ?? one.textContent));
    assert.deepEqual(
      names.filter((name) => !/^(Copy|Show) /.test(name)),
      [],
      route,
    );
    assert.deepEqual(await checks.getByRole("alert").allInnerTexts(), [], route);
  }
  await checks.close();
  await go(page, "settings/devices");
  await button(page, "Change access for phone").click();
  await choose(page, "Operate");
  await confirm(page, "Save");

  const operates = await open();
  assert.equal(await operates.evaluate(() => isSecureContext), false);
  for (const route of ["settings/devices", "backups"]) {
    await go(operates, route);
    await sees(operates, "use the owner’s device");
    assert.equal(await operates.getByRole("button", { name: /^(Add|Print|Forget|Remove)/ }).count(), 0);
  }
  await go(operates, "vms/web");
  await button(operates, "Start").tap();
  await until("web answers", () =>
    ppn("n1", "exec", "web", "--", "true").then(
      () => true,
      () => false,
    ),
  );
  await tab(operates, "Console").tap();
  await sees(operates.locator(".xterm-rows"), "#");
  await typeOnPhone(operates, "Serial console");
  await button(operates, "Screen").tap();
  await operates.locator(".picture canvas[width='720']").waitFor();
  await operates.locator("button:enabled", { hasText: "Type text" }).waitFor(); // Text is dropped until the layout has loaded.
  await typeOnPhone(operates, "Screen");
  await operates.close();
};
