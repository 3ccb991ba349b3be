// The search and the choice of a person's VMs. Both run as part of story.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { button, checkScreen, posted, type Visit } from "../lib/lab.ts";
import { makeScene } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go } from "../lib/steps.ts";

async function openByKeyboard(page: Page, query: string, result: RegExp, hash: RegExp): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.getByRole("dialog", { name: "Search" }).waitFor();
  await page.keyboard.type(query);
  await page.getByRole("option", { name: result, selected: true }).waitFor();
  await page.keyboard.press("Enter");
  await page.waitForURL(hash);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Call this while the pool has the machine n2, the VM "web" and a person called Änna. */
export async function searchPool(page: Page): Promise<void> {
  await openByKeyboard(page, "n2", /^n2 Machine/, /#\/machines\/n2$/);
  await openByKeyboard(page, "notifications", /^Alerts Setting/, /#\/settings\/alerts$/);
  await openByKeyboard(page, "web", /^web VM on n/, /#\/vms\/web$/);

  await button(page, "Search").click();
  await page.keyboard.press("ArrowDown");
  await page.getByRole("option", { name: /^Folders/, selected: true }).waitFor();
  await checkScreen(page, "search");
  await page.keyboard.type("zzz");
  await page.getByText("Nothing was found.").waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });

  await openByKeyboard(page, "anna", /^Änna <b>bold<\/b> Person/, /#\/people\/\w+$/);
}

export async function chooseVms(here: Visit): Promise<void> {
  const scene = makeScene("large");
  const standIn = new StandIn(scene, join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const [first, ...others] = scene.vms.slice(-3).map((vm, at) => Object.assign(vm, { name: `till-${at}` }));
  try {
    const page = await here.open(await standIn.listen());
    const dialog = page.getByRole("dialog");
    await go(page, "People");
    await button(page, "Add a person").click();
    await dialog.getByLabel("Name").fill("Bob");
    await dialog.getByLabel("Filter the VMs").fill("till-");
    await dialog.getByLabel("Filter the VMs").press("Enter");
    await button(dialog, "Select 3 VMs").click();
    await dialog.getByRole("group", { name: "till-0" }).getByLabel("Can also start and stop it").check();
    await checkScreen(page, "person-many-vms");

    const { vms, operate } = await posted(page, "Add the person", "/v1/people");
    assert.deepEqual([vms, operate], [others.map(({ id }) => id), [first?.id]]);
    await page.close();
  } finally {
    standIn.close();
  }
}
