// Runs an office without a terminal; tests/system/web/office starts this. The browser is on the owner's device, n2 asks to join, and n3 is
// the employee's laptop. No ppn command is run.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Download, Locator, Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, run, until, visit } from "../lib/lab.ts";
import { addAuthenticator } from "../lib/passkey.ts";
import { go, newVm, openPerson, problem, terminal, type } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";
import { rowAction } from "../lib/table.ts";

const [labTool = "", plug = "", folder = ""] = process.argv.slice(2);
const lab = process.env.PPN_LAB_NAME ?? "";
const store = join(folder, ".pki", "nssdb"); // Chromium stores imported certificates here.
const works = (work: Promise<unknown>) =>
  work.then(
    () => true,
    () => false,
  );
const personReaches = (address: string) => works(run("ip", "netns", "exec", `ppn-${lab}-n3`, "ping", "-c", "2", "-W", "2", address));

async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, `office-${name}.png`) });
}

async function download(link: Locator): Promise<Download> {
  return (await Promise.all([link.page().waitForEvent("download"), link.click()]))[0];
}

async function devices(page: Page): Promise<void> {
  await go(page, "Settings");
  await page.getByRole("navigation", { name: "Settings" }).getByRole("link", { name: "Devices" }).click();
}

async function inGuest(page: Page, command: string): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name: "files" }).first().click();
  await openTab(page, "Console");
  await type(page, command);
}

async function admit(page: Page): Promise<void> {
  await go(page, "Home");
  await button(page, "Compare the words").click();
  await checkScreen(page, "admit");
  await confirm(page, "The words match: admit");
  await page.getByText("2 machines up").waitFor();
}

/** Returns the address of the person's VM. */
async function addPerson(page: Page): Promise<string> {
  await go(page, "People");
  await button(page, "Add a person").click();
  await page.getByRole("dialog").getByLabel("Name").fill("Anna");
  await page.getByRole("dialog").getByRole("checkbox", { name: "files" }).check();
  await confirm(page, "Add the person");
  await openPerson(page, "Anna");
  await button(page, "Add a device for Anna").click();
  await confirm(page, "Add the device");
  await (await download(page.getByRole("link", { name: "Save the file" }))).saveAs(`/run/ppn-lab/${lab}/n3.conf`);
  await confirm(page, "Done");
  await checkScreen(page, "people");
  const address = (await run("getent", "ahostsv4", "files.ppn")).split(" ")[0] ?? "";
  await until("the person reaches the VM", () => personReaches(address));
  return address;
}

async function backUp(page: Page): Promise<void> {
  await inGuest(page, "echo 4200 euros >/disk/offer.txt; sync");
  await go(page, "Backups");
  await button(page, "Add a destination").click();
  await run(plug, "n2", "Elements");
  await page.getByLabel("Erase this disk").check();
  await checkScreen(page, "disk");
  await confirm(page, "Erase and add destination");
  await confirm(page, "Done");
  await page.getByText(/^Backed up/).waitFor();
  await checkScreen(page, "backups");
}

async function fetchFile(page: Page, picture: string): Promise<void> {
  await go(page, "Backups");
  await rowAction(page, "files", "Browse files");
  await button(page, "@sda1").click();
  const file = await download(button(page, "Download offer.txt"));
  assert.equal(readFileSync(await file.path(), "utf8"), "4200 euros\n");
  await checkScreen(page, picture);
  await page.keyboard.press("Escape");
}

/** The tab stays open throughout, and the device's settings are not changed. */
async function failOver(page: Page): Promise<void> {
  await go(page, "Home");
  await page.getByText("You can lose any one machine").waitFor();
  await checkScreen(page, "home");
  await page.setViewportSize(SIZES.phone);
  await run(labTool, "off", "n1");
  await button(problem(page, "takeover"), "Fail over").waitFor();
  await checkScreen(page, "lost");
  await button(problem(page, "takeover"), "Fail over").click();
  await page.getByText("files will run on n2").waitFor();
  await checkScreen(page, "takeover");
  await confirm(page, "Fail over 1 VM");
  await page.getByText("1 VM running").waitFor();
  await checkScreen(page, "afterwards");
}

process.env.HOME = folder;
mkdirSync(store, { recursive: true });
await run("certutil", "-N", "-d", `sql:${store}`, "--empty-password");

await visit("n1", (here) =>
  here.step("the web UI leads to HTTPS, and the owner trusts the root", async () => {
    await until("the tunnel works", () => works(run("curl", "-sfm", "5", "http://pool.ppn/")));
    const page = await here.open("http://pool.ppn/");
    await checkScreen(page, "first");
    const root = await (await download(page.getByRole("link", { name: "download the root certificate" }))).path();
    await run("certutil", "-A", "-d", `sql:${store}`, "-n", "ppn", "-t", "C,,", "-i", root);
    await until("HTTPS answers", () => works(run("curl", "-sfm", "5", "--cacert", root, "https://pool.ppn/")));
  }),
);

// Chromium reads its roots when it starts.
if (!process.exitCode)
  await visit("n1", async (here) => {
    const page = await here.open("https://pool.ppn/");
    let personVm = "";
    await addAuthenticator(page);
    await here.step("a passkey", async () => {
      await button(page, "Create a passkey").click();
      await button(page, "Create a passkey").waitFor({ state: "detached" });
    });
    await here.step("the owner cannot lock themselves out", async () => {
      await devices(page);
      await button(page, "Remove phone").click();
      assert.ok(await button(page.getByRole("dialog"), "Remove").isDisabled());
      await checkScreen(page, "last-device");
      await confirm(page, "Cancel");
      await button(page, "Change access for phone").click();
      await page.getByRole("radio", { name: /^View/ }).check();
      assert.ok(await button(page, "Save").isDisabled());
      await confirm(page, "Cancel");
    });
    await here.step("the first VM", () => newVm(page, "files", "n1"));
    await here.step("a machine is admitted", () => admit(page));
    await here.step("a person and their laptop", async () => {
      personVm = await addPerson(page);
    });
    await here.step("a disk is plugged in, and gets a backup", () => backUp(page));
    await here.step("a file is deleted, and fetched", async () => {
      await inGuest(page, "rm /disk/offer.txt; sync; cat /disk/offer.txt");
      await terminal(page).getByText("No such file").first().waitFor();
      await fetchFile(page, "file");
    });
    await here.step("the first machine dies, and the phone starts a failover", async () => {
      await failOver(page);
      await until("the person reaches the VM again", () => personReaches(personVm));
    });
    await here.step("the person is removed", async () => {
      await openPerson(page, "Anna");
      await button(page, "Remove Anna").click();
      await confirm(page, "Remove");
      await devices(page);
      await page.getByText("This device’s user has been removed").waitFor();
      assert.equal(await personReaches(personVm), false);
      await run("ping", "-c", "1", "-w", "30", personVm);
      await checkScreen(page, "removed");
    });
    await here.step("files are restored without the first machine, and the web UI says what needs the recovery phrase", async () => {
      await fetchFile(page, "file-phone");
      await go(page, "Home");
      await problem(page, "node-not-alive").getByRole("link", { name: "See n1" }).click();
      await button(page, "Revoke").click();
      await page.getByText("If the machine was stolen, the thief").waitFor();
      await page.getByLabel("Type n1 to confirm").fill("n1");
      await button(page.getByRole("dialog"), "Revoke").click();
      await page.getByRole("alert").getByText("ppn recover --here").waitFor();
      await checkScreen(page, "revoke");
    });
  });
