// An owner's first day, in a lab of two machines; tests/system/web/web starts this. n2 asks to join, and the browser is on the device
// "phone". The daemon's messages are replaced with nonsense, so no step can pass because the web UI has parsed one.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { apps } from "../app/apps.ts";
import { arm64 } from "../machines/arm64.ts";
import { SIZES } from "../lib/chromium.ts";
import { assertAccessible, button, confirm, ppn, run, until, type Visit, visit } from "../lib/lab.ts";
import { lists } from "../vms/lists.ts";
import { network } from "../new/network.ts";
import { NONSENSE } from "../lib/nonsense.ts";
import { folders } from "../shared/folders.ts";
import { person } from "../people/person.ts";
import { recover } from "../recover/recover.ts";
import { releases } from "../releases/releases.ts";
import { makeScene, step } from "../stand-in/scenes.ts";
import { chooseVms } from "../search/search.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { turnOnSync, go, newVm, openThaw, problem, terminal, THAW, type, withDetails } from "../lib/steps.ts";
import { tags } from "../vm/tags.ts";
import { firewall } from "../vm/firewall.ts";
import { tuning } from "../vm/tuning.ts";
import { vmLayout } from "../vm/vm-layout.ts";
import { chooseFromMenu, menuButton, openTab, tab } from "../lib/vm-page.ts";

const [labTool = "", folder = ""] = process.argv.slice(2);
/** A label has no spaces, quotes or equals signs. */
const MARKUP = "<img/src><b>bold</b>&amp;";

const heading = (page: Page, name: string | RegExp) => page.getByRole("heading", { level: 1, name }).waitFor();
const vm = async () => (JSON.parse(await ppn("n1", "ls", "--json")) as { vms: Vm[] }).vms[0];

async function assertNoMarkup(page: Page): Promise<void> {
  assert.equal(await page.locator("main img, main b, main script").count(), 0);
}

/** Sends a request with the tab's token, as the web UI would. Returns the status and the body. */
function ask(page: Page, method: string, url: string): Promise<[number, string]> {
  return page.evaluate(
    async (asked): Promise<[number, string]> => {
      const answer = await fetch(asked.url, {
        method: asked.method,
        headers: { Authorization: `Bearer ${sessionStorage.getItem("ppn-token") ?? ""}` },
      });
      return [answer.status, await answer.text()];
    },
    { method, url },
  );
}

async function openVm(page: Page): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name: "web" }).first().click();
}

async function admit(page: Page): Promise<void> {
  const { words } = JSON.parse(await ppn("n2", "status", "--json")) as { words: string };
  await button(problem(page, "joins-waiting"), "Compare the words").click();
  const shown = await page.getByRole("dialog").getByRole("list", { name: "The six words" }).getByRole("listitem").allInnerTexts();
  assert.deepEqual(shown, words.split(/[\s-]+/));
  await assertAccessible(page);
  await confirm(page, "The words match: admit");
  await go(page, "Machines");
  await page.getByText("2 of 2 machines up").waitFor();
}

async function firstVm(page: Page): Promise<void> {
  await ppn("n1", "cordon", "n1"); // The VM runs on n2, so that its consoles are relayed.
  await newVm(page, "web", "n2");
  await ppn("n1", "uncordon", "n1");
}

async function consoles(page: Page): Promise<void> {
  // Polling the daemon uses less CPU time than watching the browser.
  await until("the guest has booted", async () => (await ppn("n1", "logs", "web").catch(() => "")).includes("PPN-TINY ready"));
  await type(page, "printf '<%s src=x onerror=alert(1)><%s>bold\\n' img b");
  await terminal(page).getByText("<img src=x onerror=alert(1)><b>bold").waitFor();
  await assertNoMarkup(page);
  await assertAccessible(page);

  await button(page, "Screen").click();
  await terminal(page).getByText("Connected", { exact: true }).waitFor();
  const screen = page.getByRole("img", { name: "Screen of web" });
  const litPixels = () =>
    screen.evaluate((canvas: HTMLCanvasElement) =>
      canvas.width === 0
        ? 0
        : (canvas
            .getContext("2d")
            ?.getImageData(0, 0, canvas.width, canvas.height)
            .data.filter((value, at) => at % 4 === 1 && value > 0).length ?? 0),
    );
  await until("the screen shows a prompt", litPixels);
  const before = await litPixels();
  await screen.click();
  // A key that is held while the machine stalls would repeat, so pause only between keys.
  for (const key of "touch /tmp/typed-on-screen") {
    await page.keyboard.type(key);
    await sleep(60);
  }
  // These keys are typed on a German keyboard, and the guest has the US layout.
  await page.locator("button:enabled", { hasText: "Type text" }).waitFor();
  for (const [key, code] of [
    ["-", "Slash"],
    ["z", "KeyY"],
  ])
    await screen.dispatchEvent("keydown", { key, code });
  await button(page, "Type text").click();
  await page.getByRole("dialog").getByRole("textbox").fill("_Q:\n");
  await confirm(page, "Type it");
  await until("the screen shows what was typed", async () => (await litPixels()) > before + 200);
  await sleep(1000); // the rest of the text is dropped when the screen closes
  await button(page, "Serial console").click();
  await type(page, "until ls /tmp/typed-*; do sleep 1; done");
  await terminal(page).getByText("typed-on-screen-z_Q:").last().waitFor();
}

/** The tiny guest does not have chpasswd, so a script records the hash. */
async function password(page: Page): Promise<void> {
  await type(page, "echo 'cat >/tmp/shadow' >/bin/chpasswd; chmod +x /bin/chpasswd; echo ready-$?");
  await terminal(page).getByText("ready-0").last().waitFor();
  await openTab(page, "Overview");
  await button(page, "Set password").click();
  await page.getByLabel("New password").fill("Grüße a'b");
  await confirm(page, "Set password");
  const [, , salt = "", hash = ""] = (await ppn("n1", "ssh", "web", "cat /tmp/shadow")).split("$");
  assert.equal(await run("openssl", "passwd", "-6", "-salt", salt, "Grüße a'b"), `$6$${salt}$${hash}`);
}

async function notes(page: Page): Promise<void> {
  await chooseFromMenu(page, "Add notes");
  await page.getByRole("dialog").getByRole("textbox").fill(MARKUP);
  await confirm(page, "Save");
  await tab(page, "Overview").and(page.locator("[aria-current]")).waitFor();
  await page.locator(".notes").getByText(MARKUP).waitFor();
}

async function everySave(page: Page): Promise<void> {
  await openTab(page, "Protection");
  await turnOnSync(page);
  await button(page, "Turn off synchronous replication").click();
  await confirm(page, "Turn off");
  await button(page, "Turn on synchronous replication").waitFor();
}

async function advice(page: Page): Promise<void> {
  await go(page, "Backups");
  await button(page, "Add a destination").click();
  await page.getByRole("radio", { name: /^Mounted disk/ }).check();
  await page.getByLabel("Folder", { exact: true }).fill("n9:/media/usb");
  await button(page, "Add destination").click();
  const error = page.getByRole("dialog").getByRole("alert").filter({ hasText: NONSENSE });
  await error.getByRole("link", { name: "See machines" }).click();
  await heading(page, "Machines");
  assert.equal(await page.getByRole("dialog").count(), 0);
}

/** The guest stays off afterwards. The effect of the revert is checked on its disk after the failover. */
async function snapshot(page: Page): Promise<void> {
  await openVm(page);
  await openTab(page, "Console");
  await type(page, "echo kept-early >/disk/kept; sync");
  await chooseFromMenu(page, "Take snapshot");
  await page.getByRole("dialog").getByLabel("Name").fill("one");
  await confirm(page, "Take snapshot");
  await type(page, "echo kept-late >/disk/kept; sync");
  await button(page, "Stop").click();
  await confirm(page, "Stop");
  await button(page, "Start").waitFor();
  await page.getByRole("link", { name: "Recover web" }).click();
  await button(page, /Snapshot one/).click();
  await confirm(page, "Revert");
  await page.getByRole("link", { name: "Go to the VM" }).click();
  await button(page, "Start").waitFor();
}

async function otherScreens(page: Page): Promise<void> {
  await ppn("n2", "label", `room=${MARKUP}`);
  await go(page, "Machines");
  await assertAccessible(page);
  await page.getByRole("link", { name: "n2" }).last().click();
  await page.getByText(`room=${MARKUP}`).waitFor();
  await button(page, "Add notes").click();
  await page.getByRole("dialog").getByRole("textbox").fill(`Büro 2. OG\n${MARKUP}`);
  await confirm(page, "Save");
  await page.getByText(`Büro 2. OG ${MARKUP}`).waitFor();
  await assertNoMarkup(page);
  await assertAccessible(page);
  await publicAddress(page);
  for (const name of ["VMs", "Backups", "Activity", "Settings"]) {
    await go(page, name);
    await heading(page, name);
    await assertAccessible(page);
  }
  for (const name of ["Alerts", "Images", "Devices"]) {
    await page.getByRole("navigation", { name: "Settings" }).getByRole("link", { name }).click();
    if (name !== "Devices") await assertAccessible(page);
  }
}

async function addDevice(page: Page): Promise<void> {
  await button(page, "Add a device").click();
  await page.getByRole("dialog").getByLabel("Name").fill("laptop");
  await confirm(page, "Add the device");
  await page.getByRole("img", { name: "QR code for laptop" }).screenshot({ path: join(folder, "code.png") });
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Save the file" }).click()]);
  const settings = readFileSync(await download.path(), "utf8");
  assert.match(settings, /^PrivateKey = /m);
  assert.equal((await run("zbarimg", "--quiet", "--raw", "--nodbus", join(folder, "code.png"))).trim(), settings.trim());
  await confirm(page, "Done");
}

/** Another site has obtained a link and a ticket. Neither works from that origin, so both are still valid afterwards. */
async function foreignOrigin(here: Visit, page: Page): Promise<void> {
  const link = new URL(await here.link());
  const { ticket } = JSON.parse((await ask(page, "POST", "/web/tickets"))[1]) as { ticket: string };
  const opens = (from: Page) =>
    from.evaluate(
      (url) =>
        new Promise<boolean>((resolve) => {
          const socket = new WebSocket(url);
          socket.onerror = () => resolve(false);
          socket.onopen = () => {
            socket.close();
            resolve(true);
          };
        }),
      `ws://${link.host}/web/vms/web/console?ticket=${ticket}`,
    );
  const site = createServer((_, response) => response.end("another site"))
    .listen(0, "127.0.0.1")
    .unref();
  await once(site, "listening");
  const foreign = await here.browser.newPage();
  await foreign.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`);
  assert.equal(await opens(foreign), false);
  assert.equal(await opens(page), true);
  const body = JSON.stringify({ code: link.hash.slice("#code=".length) });
  await foreign.evaluate(
    (asked) =>
      fetch(asked.url, { method: "POST", mode: "no-cors", body: asked.body }).then(
        () => undefined,
        () => undefined,
      ),
    { url: `${link.origin}/web/session`, body },
  );
  await foreign.goto(link.href);
  await foreign.getByText("as seen from n1").waitFor();
  await foreign.close();
  site.close();
}

async function viewOnly(here: Visit, owner: Page): Promise<void> {
  const phone = await here.openAsDevice({ viewport: SIZES.phone, colorScheme: "dark" });
  await phone.getByText("phone, view only").waitFor();
  await phone.getByRole("link", { name: "web" }).first().click();
  await heading(phone, /^web/);
  await assertAccessible(phone);
  assert.equal(await button(phone, "Stop").or(menuButton(phone)).or(tab(phone, "Console")).count(), 0);
  const refused = [
    ["POST", "/v1/vms/web/kill"],
    ["GET", "/v1/vms/web/logs"],
    ["POST", "/web/tickets"],
    ["POST", "/v1/invites"],
    ["POST", "/web/commands/device-right"],
  ] as const;
  for (const [method, url] of refused) assert.equal((await ask(phone, method, url))[0], 403, url);
  await until("the VM still runs", async () => (await vm())?.state === "running");

  await button(owner, "Change access for phone").click();
  await owner.getByRole("radio", { name: "VMs only" }).check();
  await confirm(owner, "Save");
  await phone.getByText("No contact with n1.").waitFor();
  await phone.close();
}

async function failover(page: Page): Promise<void> {
  await until("the copy is new", () =>
    ppn("n1", "protect", "web").then(
      () => true,
      () => false,
    ),
  );
  await go(page, "Home");
  await page.locator(".verdict.warn").waitFor();
  // The devices' tunnels and the only admin key would otherwise prevent this.
  for (const device of ["phone", "laptop"]) await ppn("n1", "device", "rm", device);
  const key = join(folder, "spare.key");
  await ppn("n1", "key", "new", key, "--no-passphrase");
  await ppn("n1", "admin", "add", "spare", (await ppn("n1", "key", "show", key)).trim(), "--may", "admit,revoke,admin,seal,root");
  await page.getByText("You can lose any one machine").waitFor();
  await heading(page, "1 VM is stopped");
  await run(labTool, "off", "n2");
  await problem(page, "takeover").waitFor();
  await page.locator(".verdict.bad").getByRole("heading", { name: "1 machine is off" }).waitFor();
  await assertAccessible(page);
  await button(problem(page, "takeover"), "Fail over").click();
  await confirm(page, "Fail over 1 VM");
  await until("n1 has the VM", async () => (await vm())?.node === "n1");
  const disk = `/run/ppn-lab/${process.env.PPN_LAB_NAME ?? ""}/nodes/n1/state/vms/${(await vm())?.id ?? ""}/disk.qcow2`;
  await run("qemu-img", "convert", "-U", "-O", "raw", disk, join(folder, "disk.raw"));
  assert.equal(await run("grep", "-aoE", "kept-(early|late)", join(folder, "disk.raw")), "kept-early\n");
  await openVm(page);
  await button(page, "Start").click();
  await until("the VM runs again", async () => (await vm())?.state === "running");
  await ppn("n1", "kill", "web"); // No later step needs the guest, and its boot is expensive.
}

async function invites(page: Page): Promise<void> {
  await ppn("n1", "invite");
  await go(page, "Machines");
  await button(page, "Active invites").click();
  await page.getByRole("dialog").getByText("Used 0 of 1").waitFor();
  await assertAccessible(page);
  await button(page, /^Close the invite /).click();
  await page.getByText("There are no active invites.").waitFor();
  assert.match(await ppn("n1", "invites"), /closed/);
  await confirm(page, "Close");
}

async function adminKeys(page: Page): Promise<void> {
  await ppn("n1", "admin", "add", "clerk", (await ppn("n1", "key", "new", join(folder, "clerk.key"), "--no-passphrase")).trim());
  await button(page, "Admin keys").click();
  await button(page, "Remove clerk").waitFor();
  await assertAccessible(page);
  assert.equal(await button(page, /^Remove /).count(), 1, "a root key can be removed");
  await button(page, "Remove clerk").click();
  await confirm(page, "Remove");
  assert.match(await ppn("n1", "admins"), /clerk .*removed/);
  await confirm(page, "Close");
}

/** Call this on the screen of n2, which must be running. */
async function publicAddress(page: Page): Promise<void> {
  await button(page, "Public address").click();
  await page.getByRole("row", { name: /UDP 51820.*Open/ }).waitFor();
  await assertAccessible(page);

  await page.getByLabel("New address").fill("10.99.0.2");
  await confirm(page, "Change the address");
  await page.getByText("n2 has its new address").waitFor();

  await button(page, "Public address").click();
  await button(page, "Reset to the machine’s own setting").click();
  await confirm(page, "Reset");
  assert.match(await ppn("n1", "address", "n2", "--json"), /"assigned": ?false/);
}

async function rights(page: Page): Promise<void> {
  const rent = async (node: string) => {
    await go(page, "Machines");
    await page.getByRole("rowheader").getByRole("link", { name: node }).click();
    await button(page, "Permissions").click();
    await page.getByLabel("Is rented").check();
  };
  await rent("n1");
  await page.getByText("n1 holds the admin key, so").waitFor();
  assert.ok(await button(page, "Save").isDisabled());
  await button(page, "Cancel").click();
  await rent("n2");
  await page.getByRole("dialog").getByText("will leave the VPN").waitFor();
  await assertAccessible(page);
  await confirm(page, "Save");
  const now = await ppn("n1", "rights", "n2");
  assert.match(now, /rented/);
  assert.doesNotMatch(now, /operate/);
}

/** Automatic failover needs a third machine, so the stand-in provides the frozen VM. thaw.ts tests a real one. */
async function thaw(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const [frozen] = standIn.scene.vms;
  assert.ok(frozen);
  Object.assign(frozen, { state: "paused", reason: "frozen", reason_advice: { next: step("thaw", "ppn thaw", { vm: frozen.name }) } });
  try {
    const page = await here.open(await standIn.listen());
    await openThaw(page, frozen.name);
    const [sent] = await Promise.all([page.waitForRequest(/\/thaw$/), button(page, THAW).click()]);
    assert.equal(`${sent.method()} ${new URL(sent.url()).pathname}`, `POST /v1/vms/${frozen.id}/thaw`);
    await page.getByRole("dialog").getByRole("alert").getByText(NONSENSE).waitFor();
    await page.close();
  } finally {
    standIn.close();
  }
}

async function help(page: Page): Promise<void> {
  const row = await withDetails(problem(page, "joins-waiting"));
  await row.getByRole("link", { name: "Read about this problem" }).click();
  await page.locator(":target", { hasText: "joins-waiting" }).waitFor();
  await page.getByRole("link", { name: "Back to the pool" }).click();
  await page.setViewportSize(SIZES.phone);
  await page.getByRole("link", { name: "Full manual" }).click();
  await page.locator('a[href="manual/os.html"]').click();
  await page.waitForFunction(() => document.querySelector("img")?.naturalWidth);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), "the help is wider than a phone");
  await assertAccessible(page);
  await page.setViewportSize(SIZES.desktop);
  await page.getByRole("link", { name: "Back to the pool" }).click();
}

await visit("n1", async (here) => {
  here.nonsense = true;
  const link = await here.link();
  const page = await here.open(link);
  await here.step("a link works once", async () => {
    await page.getByRole("list", { name: "Setup steps" }).getByRole("link", { name: "New VM" }).waitFor();
    await button(page, "Open the self-test").click();
    await button(page, "Run the self-test").waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("link", { name: "Set up shared folders" }).waitFor();
    assert.ok(!page.url().includes("code"), "the code stays in the address bar");
    await assertAccessible(page);
    const second = await here.open(link);
    await heading(second, "This link is no longer valid");
    assert.equal((await ask(second, "GET", "/v1/vms"))[0], 401);
    await second.close();
  });
  await here.step("a problem leads to its section, and Help to the manual", () => help(page));
  await here.step("a machine is admitted by its six words", () => admit(page));
  await here.step("the first VM, from an upload", () => firstVm(page));
  await here.step("typing in both consoles", () => consoles(page));
  await here.step("a password is set later", () => password(page));
  await here.step("synchronous replication is turned on and off", () => everySave(page));
  await here.step("notes are added from the menu, and appear on the overview", () => notes(page));
  await here.step("tags are edited, and filter the list", () => tags(page));
  await here.step("a priority and I/O limits are set and removed", () => tuning(page));
  await here.step("a VM is taken off the internet", () => firewall(page));
  await here.step("servers are imported without the internet, and onto a VLAN", () => network(page, folder));
  await here.step("advice is a button", () => advice(page));
  await here.step("another site is refused", () => foreignOrigin(here, page));
  await here.step("the other screens, and markup in a label and in notes", () => otherScreens(page));
  await here.step("a device gets its code", () => addDevice(page));
  await here.step("a device with view-only access", () => viewOnly(here, page));
  await here.step("a person sees only their VM", () => person(here, page));
  await here.step("snapshot, stop and revert", () => snapshot(page));
  await here.step("a machine dies and its VM is failed over", () => failover(page));
  await here.step("an invite is closed", () => invites(page));
  await here.step("an admin key is removed", () => adminKeys(page));
  await here.step("the permissions of a machine", () => rights(page));
  await here.step("bulk actions report each result", () => lists(page, folder));
  await page.close(); // The remaining steps use the stand-in.
  await here.step("Thaw asks, and shows a refusal", () => thaw(here));
  here.nonsense = false; // A guest's output and a user's input must be shown as plain text.
  await here.step("a VM's page: links, the menu and the keyboard", () => vmLayout(here));
  await here.step("apps: the tiles, the cards, and a person's login", () => apps(here));
  await here.step("shared folders: address, permissions, disk space, import", () => folders(here));
  await here.step("Recover: the timeline, a failed machine and a backup disk", () => recover(here));
  await here.step("many VMs are chosen for a person", () => chooseVms(here));
  await here.step("a feed is followed, and its release approved", () => releases(here));
  await here.step("an arm64 member is offered for replicas, and not for VMs", () => arm64(here));
});
