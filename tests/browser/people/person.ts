// The owner adds an office PC, a team, a person and a device, and the browser then acts as that device. This is a step of story.ts.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, run, until, type Visit } from "../lib/lab.ts";
import { searchPool } from "../search/search.ts";
import { go, openPerson } from "../lib/steps.ts";

const NAME = "Änna <b>bold</b>";

/** Applies the settings in this file to the tunnel from tests/lib/web.sh. */
const connect = (file: string) =>
  run(
    "bash",
    "-ec",
    `
  card=$(ip -o link | grep -om1 'desk[0-9]*')
  grep -v '^Address\\|^DNS' "$0" | wg setconf "$card" /dev/stdin
  ip address flush dev "$card"
  for item in $(sed -n 's/^Address = //p' "$0" | tr -d ,); do ip address add "$item" dev "$card"; done
  for item in $(sed -n 's/^AllowedIPs = //p' "$0" | tr -d ,); do ip route replace "$item" dev "$card"; done`,
    file,
  );

async function checkScreen(page: Page, name: string): Promise<void> {
  const folder = process.env.PPN_SCREENSHOTS;
  assert.equal(await page.locator("main b").count(), 0);
  await assertAccessible(page);
  if (folder === undefined) return;
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: join(folder, `${name}.png`) });
}

/** The owner adds a device on the person's screen. The browser's namespace then uses that device's tunnel. */
export async function actAsPersonDevice(owner: Page, name: string): Promise<void> {
  await button(owner, `Add a device for ${name}`).click();
  await confirm(owner, "Add the device");
  const [download] = await Promise.all([owner.waitForEvent("download"), owner.getByRole("link", { name: "Save the file" }).click()]);
  await connect(await download.path());
  await until("the tunnel works", () =>
    run("curl", "-sfm", "5", "http://pool.ppn/").then(
      () => true,
      () => false,
    ),
  );
  await confirm(owner, "Done");
}

/** The browser's own namespace is the PC. */
async function addPc(owner: Page): Promise<void> {
  await button(owner, "Add an office PC").click();
  await owner.getByRole("dialog").getByLabel("Name").fill("desk");
  await owner.getByLabel("Address in the office").fill("10.99.9.1");
  await checkScreen(owner, "pc-add");
  await confirm(owner, "Add the PC");
  await button(owner, "Change desk").click();
  await owner.getByLabel("Ports").fill("3389, 22");
  await confirm(owner, "Save");
  await owner.getByText("Ports: 22, 3389 (Remote Desktop).").waitFor();
  await checkScreen(owner, "pcs");
}

export async function person(here: Visit, owner: Page): Promise<void> {
  await go(owner, "People");
  await addPc(owner);
  await button(owner, "Add a team").click();
  await owner.getByRole("dialog").getByLabel("Name").fill("Sales");
  await owner.getByRole("dialog").getByRole("checkbox", { name: "web" }).check();
  await owner.getByRole("group", { name: "web" }).getByLabel("Can also start and stop it").check();
  await owner.getByRole("dialog").getByRole("checkbox", { name: "desk" }).check();
  await confirm(owner, "Add the team");
  await owner.getByText("This team has no members yet.").waitFor();
  await checkScreen(owner, "team");

  await go(owner, "People");
  await button(owner, "Add a person").click();
  await owner.getByRole("dialog").getByLabel("Name").fill(NAME);
  await owner
    .getByRole("dialog")
    .getByRole("checkbox", { name: /^Sales/ })
    .check();
  await checkScreen(owner, "person-add");
  await confirm(owner, "Add the person");
  await searchPool(owner);
  await openPerson(owner, NAME);
  await owner.getByText("web (can start and stop it; through the team Sales)").waitFor();
  await owner.getByText("desk (office PC; through the team Sales)").waitFor();
  await actAsPersonDevice(owner, NAME);
  await owner.getByText(`Has the same access as ${NAME}`).waitFor();
  await checkScreen(owner, "people");

  const phone = await here.openAsDevice({ viewport: SIZES.phone });
  await phone.getByText(NAME).waitFor();
  await phone.getByText("You have access through the team Sales.").nth(1).waitFor();
  await phone.getByText("desk.ppn").waitFor();
  assert.equal(await phone.getByRole("navigation").count(), 0);
  await checkScreen(phone, "person-vms");
  await phone.getByRole("link", { name: "Console and power for web" }).click();
  await button(phone, "Serial console").click();
  await phone.getByText("Connected", { exact: true }).waitFor();
  await checkScreen(phone, "person-vm");
  await button(phone, "Screen").click();
  await button(phone, "Type text").click(); // It needs the keyboard layout.
  assert.doesNotMatch(await phone.getByRole("dialog").innerText(), /VM/);
  await confirm(phone, "Cancel");
  assert.equal(await button(phone, "Layout").count(), 0);

  await button(owner, `Change ${NAME}`).click();
  await owner
    .getByRole("dialog")
    .getByRole("checkbox", { name: /^Sales/ })
    .uncheck();
  await confirm(owner, "Save");
  await owner.getByText("Has no access yet").waitFor();

  await button(owner, `Remove ${NAME}`).click();
  await confirm(owner, "Remove");
  await phone.close();
  await owner.getByText(NAME).first().waitFor({ state: "detached" });

  await owner.getByRole("link", { name: "Sales" }).click();
  await button(owner, "Remove Sales").click();
  await confirm(owner, "Remove");
  await owner.getByText("Give folders and VMs to a team").waitFor();

  await button(owner, "Remove desk").click();
  await confirm(owner, "Remove");
  await owner.getByText("Add a PC, and people can use it").waitFor();
}
