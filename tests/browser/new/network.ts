// Chooses the network of new VMs. n1 has a cable. The VMs stay stopped, because the host's kernel may not support VLANs.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { button, confirm, ppn } from "../lib/lab.ts";
import { checkScreen, dialog, go, isRefused, sees } from "../stories/month-tools.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

const LAN = "Connect to the office network";

const box = (page: Page, name: string) => dialog(page).getByRole("checkbox", { name });
const vlanField = (page: Page) => dialog(page).getByRole("spinbutton", { name: "VLAN" });
const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name }).waitFor();

const vmNamed = async (name: string) => (JSON.parse(await ppn("n1", "show", name, "--json")) as { vms: Vm[] }).vms[0];

async function networkOf(name: string): Promise<object> {
  const vm = await vmNamed(name);
  return { lan: vm?.lan === true, vlan: vm?.vlan ?? 0, blocked: vm?.no_internet === true };
}

async function openImport(page: Page, folder: string, name: string): Promise<void> {
  await go(page, "new");
  await button(page, "Import a server").click();
  await dialog(page).getByLabel("File").setInputFiles(join(folder, "disk.gz"));
  await dialog(page).getByLabel("Name of the new VM").fill(name);
  await dialog(page).getByLabel("Memory").fill("0.125");
  await box(page, "Allow emulation").check();
  await box(page, "Start the new VM").uncheck();
  await box(page, LAN).check();
}

async function importOffline(page: Page, folder: string): Promise<void> {
  await openImport(page, folder, "legacy");
  await box(page, "Block the internet").check();
  await box(page, LAN).waitFor({ state: "detached" });
  await confirm(page, "Import");
  await heading(page, "legacy");

  assert.deepEqual(await networkOf("legacy"), { lan: false, vlan: 0, blocked: true });
}

async function importToVlan(page: Page, folder: string): Promise<void> {
  const setting = page.getByRole("dialog", { name: "VLANs of n1" });
  await openImport(page, folder, "camera");
  await vlanField(page).fill("20");
  await sees(page, "No machine with an Ethernet cable carries VLAN 20");
  await checkScreen(page, "vlan-import");

  await button(dialog(page), "VLANs of n1").click();
  await setting.getByLabel("VLAN IDs").fill("20, 4095");
  await isRefused(setting, "Save", /from 1 to 4094/);
  await setting.getByLabel("VLAN IDs").fill("30 20");
  await button(setting, "Save").click();
  await setting.waitFor({ state: "detached" });
  await sees(page, "VLAN 20 is available on n1");
  await confirm(page, "Import");
  await heading(page, "camera");

  assert.deepEqual(await networkOf("camera"), { lan: true, vlan: 20, blocked: false });
}

async function cloneOffline(page: Page): Promise<void> {
  await chooseFromMenu(page, "Clone");
  assert.equal(await vlanField(page).inputValue(), "20");
  await box(page, "Block the internet").check();
  await box(page, "Start the new VM").uncheck();
  await confirm(page, "Clone");
  await heading(page, "camera-clone");

  assert.deepEqual(await networkOf("camera-clone"), { lan: false, vlan: 0, blocked: true });
}

async function removeVlan(page: Page): Promise<void> {
  await go(page, "vms/camera/details");
  await sees(page, "everything on VLAN 20");

  await go(page, "machines/n1");
  await button(page, "Change the VLANs").click();
  assert.equal(await dialog(page).getByLabel("VLAN IDs").inputValue(), "20, 30");
  await dialog(page).getByLabel("VLAN IDs").fill("");
  await sees(page, "This disconnects the LAN interface of camera");
  await checkScreen(page, "vlan-machine");
  await confirm(page, "Save");

  await go(page, "vms/camera/details");
  await sees(page, "disconnected, because n1 does not carry VLAN 20");
  await checkScreen(page, "vlan-missing");
  await button(page, "Change the LAN interface").click();
  await vlanField(page).fill("");
  await confirm(page, "Save");
  await sees(page, "the whole office network");

  assert.deepEqual(await networkOf("camera"), { lan: true, vlan: 0, blocked: false });
}

async function allowTags(page: Page): Promise<void> {
  await button(page, "Change the LAN interface").click();
  await box(page, "Let the guest tag its own frames").check();
  await confirm(page, "Save");

  assert.equal((await vmNamed("camera"))?.vlan_tags, "pass");
}

async function acceptRouter(page: Page): Promise<void> {
  await ppn("n1", "address", "n1", "--refuse-router");
  await go(page, "machines/n1");
  await sees(page, "no VMs or ports are offered to this network");
  await button(page, "Accept").click();
  await checkScreen(page, "router-accept");
  await confirm(page, "Accept the router");
  await button(page, "Refuse").waitFor();
}

/** `folder` contains disk.gz. */
export async function network(page: Page, folder: string): Promise<void> {
  const before = page.url();
  await importOffline(page, folder);
  await importToVlan(page, folder);
  await cloneOffline(page);
  await removeVlan(page);
  await allowTags(page);
  await acceptRouter(page);

  for (const name of ["legacy", "camera", "camera-clone"]) await ppn("n1", "rm", name, "--purge", "--yes");
  await page.goto(before);
}
