import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { GIB, MIB } from "../../../web/src/lib/format.ts";
import { button, confirm, ppn, run, until } from "../lib/lab.ts";
import {
  act,
  choose,
  dialog,
  field,
  go,
  isRefused,
  LAB,
  logHas,
  checkScreen,
  MARKUP,
  type Part,
  pressAndSee,
  sees,
  tick,
  cliJson,
  vmIs,
  vms,
  WORK,
} from "./month-tools.ts";
import { chooseFromMenu, openTab } from "../lib/vm-page.ts";

async function upload(page: Page, file: string): Promise<void> {
  await field(page, "File").setInputFiles(file);
  await confirm(page, "Upload");
}

async function fillSmall(page: Page, name: string): Promise<void> {
  await choose(page, "Custom");
  for (const [label, text] of Object.entries({ CPUs: "1", "Memory (GiB)": "0.1875", "Disk (GiB)": "0.25", Name: name }))
    await field(page, label).fill(text);
  await tick(page, "Allow emulation");
  await sees(page, /This VM will run on n[12]\./);
}

export const firstVm: Part = async (page) => {
  await go(page, "new");
  await choose(page, "A plain VM");
  await button(page, "Add a disk or an ISO").click();
  writeFileSync(join(WORK, "page.qcow2"), `<!DOCTYPE html><html>${MARKUP}</html>`);
  await field(page, "File").setInputFiles(join(WORK, "page.qcow2"));
  await isRefused(dialog(page), "Upload", /web page/);
  await checkScreen(page, "upload");
  await upload(page, join(process.env.PPN_IMAGES ?? "", "tiny.qcow2"));
  await page.getByRole("radio", { name: /^tiny/, checked: true }).waitFor();
  await sees(page, "No machine can run this VM right now.");
  for (const size of ["Large", "Medium", "Small"]) await choose(page, size);
  await fillSmall(page, "web");
  await page.getByText("The other machine").click();
  await field(page, "Password").fill("open sesame");
  await tick(page, "Show password");
  await field(page, "SSH keys").fill(readFileSync(join(WORK, "key"), "utf8"));
  await isRefused(page, "Create VM", /private key/);
  assert.equal(await field(page, "Password").inputValue(), "open sesame");
  await field(page, "SSH keys").fill(readFileSync(join(WORK, "key.pub"), "utf8"));
  await page.getByText("More options").click();
  await field(page, "Machine").selectOption("n2");
  await field(page, "User data for cloud-init").fill('#cloud-config\n{"bootcmd": ["echo from-user-data >/dev/ttyS0"]}');
  await sees(page, "This VM will run on n2.");
  await checkScreen(page, "new");

  // The node receives the first request, but its response is lost.
  await page.route(
    "**/v1/vms",
    async (route) => {
      await route.fetch({ timeout: 0 });
      await route.abort();
    },
    { times: 1 },
  );
  await isRefused(page, "Create VM", /did not respond/);
  await vmIs("web", { node: "n2", memory_bytes: 192 * MIB });
  await button(page, "Create VM").click();
  await page.waitForURL("**/#/vms/web/console");
  assert.equal((await vms()).length, 1);
  await logHas("web", "from-user-data");
  await vmIs("web", { ready: true });
};

async function typeLine(page: Page, line: string): Promise<void> {
  await page.keyboard.type(line, { delay: 60 });
  await page.keyboard.press("Enter");
}

async function leavesByKey(page: Page): Promise<void> {
  await page.keyboard.press("Control+]");
  assert.equal(await page.locator(":focus").innerText(), "Keyboard");
}

export const consoles: Part = async (page) => {
  const rows = page.locator(".xterm-rows");
  await go(page, "vms/web");
  await openTab(page, "Console");
  await sees(rows, "from-user-data");
  await button(page, "Keyboard").click();
  await typeLine(page, `printf '\\033[38;2;1;200;3m%s\\033[0m\\n' "${MARKUP}$((6*7))"`);
  await until("the text is green", () =>
    rows
      .getByText(`${MARKUP}42`)
      .last()
      .evaluate((span) => getComputedStyle(span).color === "rgb(1, 200, 3)"),
  );
  await leavesByKey(page);
  await page.keyboard.press("Shift+Tab");
  await page.keyboard.press("Enter");
  await sees(page.locator(".xterm-accessibility"), `${MARKUP}42`);
  await button(page, "Screen reader mode").click();
  await checkScreen(page, "serial");

  await run(LAB, "stop", "n2");
  await page.getByText("Connected").waitFor({ state: "hidden" });
  await run(LAB, "start", "n2");
  await until("the console is back", async () => {
    await button(page, "Keyboard").click();
    await typeLine(page, "echo back-$((6*7))");
    return (await rows.innerText()).includes("back-42");
  });

  await button(page, "Screen").click();
  await page.locator(".picture canvas[width='720']").waitFor();
  await button(page, "Keyboard").click();
  await typeLine(page, "touch /tmp/typed");
  await until("the guest has the keys", async () => (await ppn("n1", "exec", "web", "--", "ls", "/tmp")).includes("typed"));
  await leavesByKey(page);
  await button(page, "Full screen").click();
  await page.locator(".console:fullscreen").waitFor();
  await button(page, "Full screen").click();
  await page.locator(".console:not(:fullscreen)").waitFor();
  await checkScreen(page, "screen");
  const bootId = () => ppn("n1", "exec", "web", "--", "cat", "/proc/sys/kernel/random/boot_id");
  const before = await bootId();
  await ppn("n1", "exec", "web", "--", "sysctl", "-w", "kernel.ctrl-alt-del=1");
  await button(page, "Ctrl-Alt-Del").click();
  await until("the guest has rebooted", async () => (await bootId().catch(() => before)) !== before);
  await openTab(page, "Overview");
  await page.locator(".glass").waitFor({ state: "detached" });
};

export const download: Part = async (page) => {
  await go(page, "new");
  await choose(page, "A plain VM");
  await button(page, "Show other releases").click();
  await choose(page, "Halting 1");
  await fillSmall(page, "web");
  await isRefused(page, "Create VM", /web/);
  await field(page, "Name").fill("shop");
  await page.getByText("More options").click();
  await field(page, "Group").fill("sales");
  await tick(page, "Keep a replica", false);
  await tick(page, "Keep it off rented");
  await button(page, "Create VM").click();
  await page.waitForURL("**/#/vms/shop/console");
  await vmIs("shop", { state: "running", image: "halting-1", group: "sales", copy: "off", private: true });
};

export const power: Part = async (page) => {
  await go(page, "vms/web");
  await chooseFromMenu(page, "Resize");
  await field(page, "Memory (MiB)").fill("256");
  await field(page, "Disk (GiB)").fill("0.5");
  await confirm(page, "Resize");
  await sees(page, /The VM will have 256 MiB of memory/);
  await act(page, "Restart", "Restart");
  await vmIs("web", { state: "running", memory_bytes: 256 * MIB, disk_bytes: GIB / 2, pending: undefined });
  await until("web answers", () =>
    ppn("n1", "exec", "web", "--", "true").then(
      () => true,
      () => false,
    ),
  );
  await act(page, "Stop", "Stop");
  await vmIs("web", { state: "stopped" });
  await go(page, "vms/shop");
  await button(page, "Stop").click();
  await tick(page, "Power off immediately");
  await confirm(page, "Force stop");
  await vmIs("shop", { state: "stopped" });
  await button(page, "Start").click();
  await vmIs("shop", { state: "running" });
};

export const cancel: Part = async (page) => {
  // The guest then ignores its power button, so that the restart waits.
  await ppn("n1", "exec", "web", "--", "rm", "/etc/acpi/PWRF/00000080");
  await go(page, "vms/web");
  await button(page, "Restart").click();
  await button(dialog(page), "Restart").click();
  await dialog(page).getByRole("progressbar").waitFor();
  await page.keyboard.press("Escape");
  await button(page, "Cancel the restart").click();
  await vmIs("web", { task: undefined });
  await page
    .getByRole("alert")
    .filter({ hasText: /cancel/i })
    .waitFor();
  await button(page.locator(".toast").filter({ has: page.getByRole("alert") }), "Close the message").click();
};

export const snapshots: Part = async (page) => {
  const names = async () => (await cliJson<{ snapshots: { name: string }[] }>("snapshots", "web")).snapshots.map(({ name }) => name);
  await go(page, "vms/web");
  await chooseFromMenu(page, "Take snapshot");
  await field(page, "Name").fill("Before update");
  await isRefused(dialog(page), "Take snapshot", /before-update/);
  await field(page, "Name").fill("before-update");
  await confirm(page, "Take snapshot");
  await openTab(page, "Protection");
  await page.getByRole("link", { name: "Revert to a snapshot" }).click();
  await button(page, /Snapshot before-update/).click();
  await confirm(page, "Revert");
  await page.goBack();
  assert.deepEqual(await names(), ["before-update", "before-revert-1"]);
  await act(page, "Remove before-revert-1", "Remove");
  assert.deepEqual(await names(), ["before-update"]);
  await chooseFromMenu(page, "Clone");
  await field(page, "From").selectOption("before-update");
  await tick(page, "Start the new VM", false);
  await confirm(page, "Clone");
  await page.waitForURL("**/#/vms/web-clone");
  await vmIs("web-clone", { state: "stopped" });
};

export const changes: Part = async (page) => {
  await go(page, "vms/web-clone");
  await chooseFromMenu(page, "Rename");
  await field(page, "New name").fill("test");
  await confirm(page, "Rename");
  await page.waitForURL("**/#/vms/test");
  await chooseFromMenu(page, "Options");
  await field(page, "Group").fill("trial");
  await tick(page, "Restart after a crash", false);
  await tick(page, "Keep it on", false);
  await confirm(page, "Save");
  await vmIs("test", { group: "trial", restart: "never", required_node: undefined });
};

export const move: Part = async (page) => {
  await go(page, "vms/shop");
  const to = (await vms()).find(({ name }) => name === "shop")?.node === "n1" ? "n2" : "n1";
  await chooseFromMenu(page, "Move");
  await field(page, "To").selectOption(to);
  await sees(page, `The VM will move to ${to}.`);
  await checkScreen(page, "move");
  await confirm(page, "Move");
  await vmIs("shop", { node: to, state: "running" });
};

export const replica: Part = async (page) => {
  await go(page, "vms/shop");
  await openTab(page, "Protection");
  await act(page, "Protect", "Save");
  await sees(page, /On n[12], \d+ \w+ old/);
  await pressAndSee(page, "Update the replica now", "Updating the replica.");
  await button(page, "Protect").click();
  await field(page, "Update interval").selectOption("600");
  await checkScreen(page, "protect");
  await confirm(page, "Save");
  await vmIs("shop", { copy: "own", copy_every_s: 600 });
  await button(page, "Protect").click();
  await tick(page, "Keep a replica", false);
  await confirm(page, "Delete the replica");
  await vmIs("shop", { copy: "off" });
};

export const ports: Part = async (page) => {
  const published = async () =>
    (await cliJson<{ ports: { port: number; domain: string }[] }>("publish")).ports.map(({ port, domain }) => domain || port);
  await go(page, "vms/shop");
  await button(page, "Publish").click();
  await field(page, "Listen on").selectOption("n1");
  await checkScreen(page, "publish");
  await confirm(page, "Publish");
  await button(page, "Publish").click();
  await choose(page, "A domain");
  await field(page, "Domain").fill("https://Shop.example.com/");
  await field(page, "Listen on").selectOption("n1");
  await confirm(page, "Publish");
  await button(page, "Copy the A record in the office’s router").waitFor();
  await checkScreen(page, "internal-domain");
  await button(page, "Unpublish port 443").click();
  await confirm(page, "Unpublish");
  await button(page, "Publish").click();
  await choose(page, "A domain");
  await field(page, "Domain").fill("shop.example.com");
  await field(page, "Who can open it").selectOption("public");
  await confirm(page, "Publish");
  await page.getByText("Set these records at your DNS provider").waitFor();
  await page.getByRole("link", { name: "shop.example.com" }).waitFor();
  assert.deepEqual((await published()).sort(), [8080, "shop.example.com"]);
  await pressAndSee(page, "Copy the IPv4 address", "Copied");
  await button(page, "Show last hour").click();
  await page.locator(".graph canvas").first().waitFor();
  await checkScreen(page, "vm");
  for (const name of ["port 8080", "shop.example.com"]) await act(page, `Unpublish ${name}`, "Unpublish");
  await until("nothing is published", async () => (await published()).length === 0);
};

export const iso: Part = async (page) => {
  await go(page, "new");
  await choose(page, "A plain VM");
  await button(page, "Add a disk or an ISO").click();
  await upload(page, join(WORK, "Setup CD.iso"));
  await page.getByRole("radio", { name: /^setup-cd Installer/, checked: true }).waitFor();
  await tick(page, "This is Windows");
  await fillSmall(page, "office");
  await checkScreen(page, "new-iso");
  await button(page, "Create VM").click();
  await page.waitForURL("**/#/vms/office/screen");
  await vmIs("office", { iso: "setup-cd", windows: true });
  await sees(page, "Connected");
  await openTab(page, "Details");
  await button(page, "Eject setup-cd").click();
  await vmIs("office", { iso: undefined });
  await button(page, "Change the devices").click();
  await page.getByLabel("Disks and network").selectOption("prepare");
  await checkScreen(page, "vm-devices");
  await button(page, "Save").click();
  await vmIs("office", { virtio: "prepare", vmgenid: true });
  await sees(page, "insert virtio-win.iso");
};

export const insert: Part = async (page) => {
  await go(page, "vms/office/details");
  await act(page, "Insert into the second drive", "Insert");
  await vmIs("office", { iso2: "setup-cd" });
  await checkScreen(page, "vm-iso");
  await openTab(page, "Console");
  await ppn("n1", "kill", "office");
  await sees(page, "Waiting for the VM to start");
};

export const trash: Part = async (page) => {
  const remove = async (name: string) => {
    await go(page, `vms/${name}`);
    await chooseFromMenu(page, "Remove");
    await confirm(page, "Remove");
    await page.waitForURL("**/#/vms");
  };
  await remove("office");
  await remove("test");
  await go(page, "vms/test");
  await page.getByRole("link", { name: "Look in the trash" }).click();
  await button(page, "Restore test").waitFor();
  await checkScreen(page, "trash");
  await act(page, "Restore test", "Restore", { Name: "test-2" });
  await vmIs("test-2", { state: "stopped" });
  await remove("test-2");
  await go(page, "settings/trash");
  for (const name of ["office", "test-2"]) await act(page, `Delete ${name} permanently`, "Delete permanently");
  await sees(page, "The trash is empty");
  assert.deepEqual((await cliJson<{ vms: unknown[] }>("trash")).vms, []);
};

export const lost: Part = async (page) => {
  await run(LAB, "off", "n2");
  await go(page, "vms/web");
  await sees(page, "The machine n2 is not responding.");
  await checkScreen(page, "vm-lost");
  await chooseFromMenu(page, "Remove");
  await confirm(page, "Abandon VM");
  await until("web is gone", async () => !(await vms()).some(({ name }) => name === "web"));
};
