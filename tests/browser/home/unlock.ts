// The buttons on Home for a machine that is away, then locked, and then dead; tests/system/web/unlock starts this. n2 is on another
// network, where its VM "far" is waiting.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { assertAccessible, button, confirm, ppn, run, until, visit } from "../lib/lab.ts";
import { problem, withDetails } from "../lib/steps.ts";

const [labTool = "", folder = "", key = ""] = process.argv.slice(2);

async function farIs(state: Vm["state"], node: string): Promise<void> {
  await until(`far is ${state} on ${node}`, async () => {
    const { vms } = JSON.parse(await ppn("n1", "ps", "--json")) as { vms: Vm[] };
    return vms.some((vm) => vm.node === node && vm.state === state);
  });
}

async function away(page: Page): Promise<void> {
  const row = await withDetails(problem(page, "away"));
  await button(row, "Revoke").waitFor();
  await row.getByText("on another network").first().waitFor();
  await page.locator(".verdict.bad").waitFor();
  await assertAccessible(page);
  if (process.env.PPN_SCREENSHOTS) await page.screenshot({ path: join(process.env.PPN_SCREENSHOTS, "away.png") });
  await button(row, "Unlock").first().click();
  await confirm(page, "I know where it is: unlock");
  await farIs("running", "n2");
  await row.waitFor({ state: "detached" });
}

async function lockedDisk(page: Page): Promise<void> {
  await run(labTool, "off", "n2");
  const asker = spawn(labTool, ["exec", "n2", "--", "ppn", "state-key", "ask", join(folder, "wrapped")], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [got, screen] = [text(asker.stdout), text(asker.stderr)];
  const ended = once(asker, "exit");
  try {
    await button(problem(page, "disk-locked"), "Compare the words").click();
    const dialog = page.getByRole("dialog", { name: "Unlock the disk of n2?" });
    await dialog.waitFor();
    const words = await dialog.getByRole("list", { name: "The six words" }).getByRole("listitem").allInnerTexts();
    await confirm(page, "The words match: unlock");
    assert.deepEqual([await ended, (await got).trim(), words.length], [[0, null], key, 6]);
    assert.ok((await screen).includes(words.join(" ")), "the machine's screen has other words");
  } finally {
    asker.kill();
  }
}

async function failover(page: Page): Promise<void> {
  await button(problem(page, "takeover"), "Fail over").click();
  await confirm(page, "Fail over 1 VM");
  // The VM's only helper is gone, and a recovery phrase is never entered in a browser, so this step is shown as a command.
  await farIs("waiting", "n1");
  const locked = await withDetails(problem(page, "vm-locked"));
  await locked.getByText("ppn unlock --recovery-phrase").waitFor();
}

await visit("n1", async (here) => {
  here.nonsense = true;
  const page = await here.open(await here.link());
  await here.step("a machine that is away is unlocked", () => away(page));
  await until("its copy is new", () =>
    ppn("n1", "protect", "far").then(
      () => true,
      () => false,
    ),
  );
  await here.step("a locked disk gets its key", () => lockedDisk(page));
  await here.step("the machine stays off, and its VM is failed over", () => failover(page));
});
