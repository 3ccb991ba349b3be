// Home, Machines and Activity in a lab where n2, n3 and n4 ask to join; tests/system/web/machines starts it.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Machine, Port, Task, Vm } from "../../../web/src/api/schema.ts";
import { assertAccessible, button, confirm, ppn, run, until, type Visit, visit } from "../lib/lab.ts";
import { problem } from "../lib/steps.ts";

const [labTool = "", folder = ""] = process.argv.slice(2);

const go = (page: Page, name: string) => page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();
const card = (page: Page, name: string) => page.getByRole("article").filter({ has: page.getByRole("link", { name, exact: true }) });
const machine = async (name: string) =>
  (JSON.parse(await ppn("n1", "nodes", "--json")) as { nodes: Machine[] }).nodes.find((node) => node.name === name);
const vm = async () => (JSON.parse(await ppn("n1", "ps", "--json")) as { vms: Vm[] }).vms[0];

async function openMachine(page: Page, name: string): Promise<void> {
  await go(page, "Machines");
  await page.getByRole("rowheader").getByRole("link", { name }).click();
  await page.getByRole("heading", { level: 1, name }).waitFor();
}

async function joining(page: Page): Promise<void> {
  await go(page, "Machines");
  await button(page, "Deny n4").click();
  await confirm(page, "Deny");
  await button(page, "Deny n4").waitFor({ state: "detached" });
  await run(labTool, "off", "n4");

  await button(page, "Add a machine").click();
  await button(page, "n2 wants to join: compare the words").click();
  await confirm(page, "The words match: admit");

  await button(page, "Add a machine").click();
  await page.getByRole("radio", { name: "Invite" }).check();
  await page.getByRole("radio", { name: "Rented" }).check();
  await button(page, "Create an invite").click();
  await button(page, "Copy the invite").waitFor();
  await assertAccessible(page);
  writeFileSync(join(folder, "token"), await page.getByRole("dialog").locator("code").first().innerText(), { mode: 0o600 });
  await page.keyboard.press("Escape");
  await page.locator("button:focus", { hasText: "Add a machine" }).waitFor();
  await run(labTool, "stop", "n3");
  await run(labTool, "start", "n3", "--token", `@${join(folder, "token")}`);
  await page.getByText("3 of 3 machines up").waitFor();
  await page.getByRole("img", { name: "Every known path is direct" }).waitFor();
  assert.deepEqual(
    [(await machine("n2"))?.rights, (await machine("n3"))?.rights, await machine("n4")],
    ["host,operate", "host,rented", undefined],
  );
}

async function stick(page: Page): Promise<void> {
  const file = join(folder, "ppn.txt"),
    password = ' a #"b\\c" ';
  await button(page, "Add a machine").click();
  await page.getByRole("radio", { name: "USB stick" }).check();
  await page.getByLabel("Name", { exact: true }).fill("n2");
  await page.getByLabel("Wi-Fi", { exact: true }).fill("Büro");
  await page.getByLabel("Wi-Fi password").fill(password);
  await button(page, "Download ppn.txt").click();
  await page.getByText("A machine named n2 already exists").waitFor();
  await assertAccessible(page);
  await page.getByLabel("Name", { exact: true }).fill("attic");
  const [download, asked] = await Promise.all([
    page.waitForEvent("download"),
    page.waitForRequest(/\/v1\/invites$/),
    button(page, "Download ppn.txt").click(),
  ]);
  assert.deepEqual([download.suggestedFilename(), Object.keys(asked.postDataJSON() as object)], ["ppn.txt", ["ttl_seconds"]]);
  await download.saveAs(file);
  const { settings } = JSON.parse(await ppn("n1", "stick", "--json", "--check", file)) as { settings: Record<string, string> };
  assert.deepEqual(
    { ...settings, invite: settings["invite"]?.slice(0, 5) },
    { invite: "ppn1-", name: "attic", wifi: "Büro", "wifi-password": password },
  );
  await page.keyboard.press("Escape");
}

async function labels(page: Page): Promise<void> {
  await openMachine(page, "n1");
  await button(page, "Add a label").click();
  await page.getByLabel("Key").fill("not a key");
  await page.getByLabel("Value").fill("cellar");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByRole("alert").waitFor();
  assert.equal(await page.getByLabel("Key").inputValue(), "not a key");
  await page.getByLabel("Key").fill("room");
  await page.keyboard.press("Enter");
  await button(page, "Remove the label room").waitFor();
  assert.equal((await machine("n1"))?.labels.room, "cellar");
  await button(page, "Remove the label room").click();
  await page.getByText("room=cellar").waitFor({ state: "detached" });
  await page.getByRole("img", { name: "Memory peaked at" }).waitFor();
  await assertAccessible(page);
}

async function replace(page: Page): Promise<void> {
  await ppn("n1", "move", "web", "n2", "--yes");
  await until("web has a replica", async () => (await vm())?.copy_node === "n1" && (await vm())?.copy_state === "current");
  await run(labTool, "off", "n2");
  rmSync(`/run/ppn-lab/${process.env.PPN_LAB_NAME ?? ""}/nodes/n4/state`, { recursive: true });
  await run(labTool, "start", "n4", "--seed", "10.99.0.1");
  await go(page, "Machines");
  await button(page, "Add a machine").click();
  await button(page, "n4 wants to join: compare the words").click();
  await page.getByLabel("Does it replace a machine?").selectOption({ label: "Yes, n2" });
  await page.getByRole("dialog").getByText("any changes and snapshots of web").waitFor();
  await page.getByText("asking from outside your office (203.0.113.4)").waitFor();
  assert.ok(await button(page, "The words match: admit").isDisabled());
  await page.getByRole("radio", { name: "My own" }).check();
  await assertAccessible(page);
  await confirm(page, "The words match: admit");
  await page.getByText("n4 has been admitted, and n2 has been revoked.").waitFor();
  assert.equal(await machine("n2"), undefined);

  await page.evaluate(() => (location.hash = "#/vms/web"));
  await page.getByRole("link", { name: "Recover a machine’s VMs" }).click();
  await problem(page, "vm-missing").waitFor();
}

async function checks(page: Page): Promise<void> {
  await button(page, "Run the checks").click();
  await page.getByRole("dialog").getByText("PPN can send you an email").waitFor();
  await assertAccessible(page);
  await button(page, "Close").click();
}

async function protect(page: Page): Promise<void> {
  await button(page, "Cordon").click();
  await button(page, "Uncordon").waitFor();
  await ppn("n1", "run", "tiny", "--name", "web", "--memory", "32M", "--disk", "96M", "--allow-emulation", "--no-replica");
  assert.equal((await vm())?.node, "n2");
  await button(page, "Uncordon").click();
  await go(page, "Home");
  await card(page, "n2").getByText("No replica").waitFor();
  await button(problem(page, "no-copy"), "Create a replica").click();
  await confirm(page, "Create a replica");
  await card(page, "n2").getByText("Replica on n1").waitFor();
  await page.getByRole("link", { name: "web", exact: true }).focus();
  await page.getByRole("list", { name: "Replicas on n1" }).locator(".pointed", { hasText: "web" }).waitFor();
  await openMachine(page, "n2");
  await page.getByText(/web would start on n1 after a manual failover, with data \d+ s old/).waitFor();
}

async function secondPort(page: Page): Promise<void> {
  const inside = async () => (JSON.parse(await ppn("n1", "publish", "--json")) as { ports: Port[] }).ports.map((port) => port.vm_port);
  await ppn("n1", "publish", "web", "8080:81", "--on", "n1");
  await go(page, "VMs");
  await page.getByRole("link", { name: "web", exact: true }).first().click();
  await button(page, "Unpublish port 8080").waitFor();
  await button(page, "Publish").click();
  assert.equal(await page.getByLabel("External port").inputValue(), "8081");
  await page.getByLabel("External port").fill("8080");
  await page.getByLabel("Listen on").selectOption("n1");
  await button(page.getByRole("dialog"), "Publish").click();
  await page.getByText("Port 8080 already leads to another port of web").waitFor();
  assert.deepEqual(await inside(), [81]);
  await confirm(page, "Replace the port");
  assert.deepEqual(await inside(), [80]);
  await ppn("n1", "unpublish", "web", "8080");
}

async function drain(page: Page): Promise<void> {
  await ppn("n2", "image", "add", join(folder, "rare.raw"), "--name", "rare");
  await button(page, "Move all VMs").first().click();
  await page.getByRole("dialog").getByText("Moves to n1").waitFor();
  await page.getByRole("dialog").getByText("the image rare").waitFor();
  await assertAccessible(page);
  await button(page.getByRole("dialog"), "Copy rare to n1").click();
  await page.getByRole("dialog").getByText("the image rare").waitFor({ state: "detached" });
  await assertAccessible(page);
  await confirm(page, "Move VMs");
  assert.deepEqual([(await vm())?.node, (await machine("n2"))?.cordoned], ["n1", true]);
  await button(page, "Uncordon").click();
}

/** An import that receives no files keeps waiting, so it can be cancelled without a race. */
async function cancel(page: Page): Promise<void> {
  const [id, file] = [randomUUID(), join(folder, "web.tar")];
  await ppn("n1", "export", "web", file);
  const body = JSON.stringify({
    id,
    name: "second",
    allow_emulation: true,
    manifest: JSON.parse(await run("tar", "-xOf", file, "manifest.json")) as unknown,
  });
  const curl = async (path: string, ...words: string[]) =>
    JSON.parse(
      await run(
        labTool,
        "exec",
        "n2",
        "--",
        "sh",
        "-c",
        'curl -sS --fail-with-body --unix-socket "$PPN_SOCKET" "$@"',
        "-",
        `http://localhost${path}`,
        ...words,
      ),
    ) as { task: Task };
  await go(page, "Activity");
  await curl("/v1/imports", "--json", body);
  await button(page, "Cancel: Importing second").waitFor();
  await assertAccessible(page);
  await button(page, "Cancel: Importing second").click();
  await page.getByRole("heading", { name: "Running now" }).waitFor({ state: "detached" });
  assert.equal((await curl(`/v1/tasks/${id}`)).task.state, "cancelled");
  await page.getByRole("searchbox", { name: "Search entries" }).fill("drain n2");
  await page.getByRole("row").filter({ hasText: "Moved all VMs off n2" }).getByText("on n1, in the web UI").waitFor();
}

async function contact(page: Page): Promise<void> {
  const banner = page.getByText("No contact with n1.");
  await go(page, "Home");
  await run(labTool, "kill", "n1");
  await banner.waitFor();
  assert.match(await page.title(), /^\(no contact\)/);
  await page.getByRole("heading", { name: "The status is not known" }).waitFor();
  await card(page, "web").waitFor();
  await assertAccessible(page);
  await ppn("n2", "cordon", "n2");
  await run(labTool, "start", "n1");
  await banner.waitFor({ state: "detached" });
  await card(page, "n2").getByText("Cordoned").waitFor();
  await ppn("n2", "uncordon", "n2");

  // A machine that goes to sleep does not close its connections.
  await run(labTool, "pause", "n1");
  await banner.waitFor();
  await run(labTool, "resume", "n1");
  await banner.waitFor({ state: "detached" });
}

async function revoke(page: Page): Promise<void> {
  await until("n3 is alive", async () => (await machine("n3"))?.state === "alive");
  await openMachine(page, "n3");
  await button(page, "Revoke").click();
  assert.ok(await button(page.getByRole("dialog"), "Revoke").isDisabled());
  await page.getByLabel("Type n3 to confirm").fill("n3");
  await confirm(page, "Revoke");
  await page.getByText("2 of 2 machines up").waitFor();
  assert.equal(await machine("n3"), undefined);
}

async function sessions(here: Visit, page: Page): Promise<void> {
  await page.reload();
  await page.getByText("as seen from n1").waitFor();
  const tab = await here.open(new URL(page.url()).origin);
  await tab.getByRole("heading", { name: "You need a sign-in link" }).waitFor();
  await assertAccessible(tab);
  await tab.evaluate(() => sessionStorage.setItem("ppn-token", "00"));
  await tab.reload();
  await tab.getByRole("heading", { name: "This session has ended" }).waitFor();
  await tab.goto(await here.link());
  await tab.getByText("as seen from n1").waitFor();
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("one machine is denied, one admitted, one invited", () => joining(page));
  await here.step("ppn.txt for a stick", () => stick(page));
  await here.step("a bad label stays in its field", () => labels(page));
  await here.step("the checks of ppn doctor", () => checks(page));
  await here.step("cordon, and a replica from the button on Home", () => protect(page));
  await here.step("drain", () => drain(page));
  await here.step("a second port asks before it replaces the first", () => secondPort(page));
  await here.step("a task is cancelled, and the history says who did what", () => cancel(page));
  await here.step("the daemon dies, and the machine sleeps", () => contact(page));
  await here.step("revoke", () => revoke(page));
  await here.step("a replaced machine is revoked, and its VM can still be recovered", () => replace(page));
  await here.step("a reload keeps the session, and a lost one says what to do", () => sessions(here, page));
});
