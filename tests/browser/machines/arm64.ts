// Tests a member that cannot run VMs against the stand-in, as a step of story.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Locator } from "playwright-core";
import { button, checkScreen, type Visit } from "../lib/lab.ts";
import { makeScene } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { emptySystem } from "../lib/steps.ts";
import { chooseFromMenu, openTab } from "../lib/vm-page.ts";

/** The first option leaves the choice to PPN. */
async function offered(select: Locator): Promise<string[]> {
  await select.waitFor({ state: "attached" });
  return (await select.locator("option").allTextContents()).slice(1).sort();
}

export async function arm64(here: Visit): Promise<void> {
  const scene = makeScene("three");
  Object.assign(scene.machines.find(({ name }) => name === "attic") ?? {}, { arch: "aarch64", runs_vms: false, kvm: "none", vm_count: 0 });
  scene.vms = scene.vms.filter(({ name }) => name === "web");
  const standIn = new StandIn(scene, join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  try {
    const address = await standIn.listen();
    const page = await here.open(`${address}#/machines/attic`);
    await page.getByText("Voting, relaying, storing replicas").waitFor();
    assert.doesNotMatch(await page.getByRole("main").innerText(), /KVM|emulated|Available for VMs|Cordon|install PPN OS/);
    await checkScreen(page, "arm64");

    await page.goto(`${address}#/vms/web`);
    await page.getByText("attic does not run VMs, so a failover first moves the replica").waitFor();
    await chooseFromMenu(page, "Move");
    assert.deepEqual(await offered(page.getByLabel("To", { exact: true })), ["cellar"]);
    await button(page, "Cancel").click();
    await openTab(page, "Protection");
    await button(page, "Protect").click();
    assert.deepEqual(await offered(page.getByLabel("Replica machine", { exact: true })), ["attic", "cellar"]);

    await page.goto(`${address}#/folders`);
    assert.deepEqual(await offered(page.getByLabel("Machine", { exact: true })), ["cellar", "office"]);
    await page.goto(`${address}#/new`);
    await emptySystem(page);
    assert.deepEqual(await offered(page.getByLabel("Machine", { exact: true })), ["cellar", "office"]);
    await page.close();
  } finally {
    standIn.close();
  }
}
