// Synchronous replication in a lab of three; tests/system/sync/page starts this. The app "books" runs on n2, and has no replica yet.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { button, confirm, checkScreen, ppn, run, until, visit } from "../lib/lab.ts";
import { turnOnSync, go, problem, revealProblem } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

const [labTool = ""] = process.argv.slice(2);
const qdisc = (verb: string, ...rest: string[]) => run(labTool, "exec", "n2", "--", "tc", "qdisc", verb, "dev", "eth0", "root", ...rest);

async function checkBothScreens(page: Page, name: string): Promise<void> {
  await checkScreen(page, name);
  await page.setViewportSize(SIZES.phone);
  await checkScreen(page, `${name}-phone`);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than a phone`);
  await page.setViewportSize(SIZES.desktop);
}

async function openBooks(page: Page): Promise<void> {
  await go(page, "VMs");
  await page.getByRole("link", { name: "books", exact: true }).first().click();
}

async function witnessed(): Promise<void> {
  await until("it is in step, with a witness", async () => /"sync_witnessed": ?true/.test(await ppn("n1", "ls", "--json")));
}

async function refusal(page: Page): Promise<void> {
  await button(page, "Turn off synchronous replication").click();
  await confirm(page, "Turn off");
  await qdisc("add", "tbf", "rate", "2mbit", "burst", "32k", "latency", "50ms");
  await button(page, "Turn on synchronous replication").click();
  await button(page, "Turn on").click();
  await page
    .getByRole("dialog")
    .getByRole("alert")
    .getByText(/too slow \(n1: round trip/)
    .waitFor();
  await checkBothScreens(page, "refused");
  assert.match(await ppn("n2", "ls", "--json"), /"sync": ?false/);
  await qdisc("del");
  await button(page, "Cancel").click();
  await turnOnSync(page);
  await witnessed();
}

async function faults(page: Page): Promise<void> {
  await go(page, "Home");
  await run(labTool, "cut", "n2", "n1");
  await run(labTool, "cut", "n2", "n3");
  await revealProblem(page, "sync-waiting");
  await button(problem(page, "sync-waiting"), "Thaw").click();
  await button(page, "Both machines are off: thaw").waitFor();
  await checkBothScreens(page, "waiting");
  await button(page, "Cancel").click();
  await run(labTool, "stop", "n1");
  await run(labTool, "heal");
  await revealProblem(page, "sync-degraded");
  await checkBothScreens(page, "degraded");
  await run(labTool, "start", "n1");
  await problem(page, "sync-degraded").waitFor({ state: "detached" });
  await witnessed();
  await go(page, "Activity");
  await page.getByText("its replica is not in sync: the replica's machine stopped responding").first().waitFor();
  await checkScreen(page, "history");
}

async function failover(page: Page): Promise<void> {
  await go(page, "Machines");
  await page.getByRole("rowheader").getByRole("link", { name: "n2" }).click();
  await page
    .locator(".fates")
    .getByText(/replica is in sync/)
    .waitFor();
  await checkScreen(page, "what-if");
  await openBooks(page);
  await openTab(page, "Protection");
  await run(labTool, "off", "n2");
  await page.getByText("Unknown", { exact: true }).waitFor();
  assert.doesNotMatch(await ppn("n1", "ls"), /in-step/);
  await button(page, "Fail over").click();
  await page.getByRole("dialog").getByText("all saved data", { exact: true }).waitFor();
  await checkBothScreens(page, "takeover");
  await confirm(page, "Fail over 1 VM");
  await page.getByText("Recovered books.").waitFor();
  await go(page, "Activity");
  await page
    .getByText(/nothing .*lost/i)
    .first()
    .waitFor();
  await until("Home says it too", async () => (await ppn("n1", "status", "--json")).includes("no saved data was lost"));
}

await visit("n2", async (here) => {
  const page = await here.open(await here.link());
  await here.step("an app without a replica gets one, and shows the cost", async () => {
    await openBooks(page);
    await openTab(page, "Protection");
    await turnOnSync(page);
    await witnessed();
    await checkBothScreens(page, "app");
  });
  await here.step("a slow network is refused", () => refusal(page));
  await here.step("both problems appear, and resolve automatically", () => faults(page));
});
if (!process.exitCode)
  await visit("n1", (here) => here.step("a failover loses nothing", async () => failover(await here.open(await here.link()))));
