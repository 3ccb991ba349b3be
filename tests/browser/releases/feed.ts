// feed.ts STEP...: acts as an owner who uses a real release feed. tests/system/web/feed and tests/machines/os-feed choose the steps, and
// tests/lib/feed-web.sh sets the variables.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Upgrade } from "../../../web/src/api/schema.ts";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";
import { addAuthenticator, trustRoot } from "../lib/passkey.ts";
import { go, problem, revealProblem, withDetails } from "../lib/steps.ts";

const { FEED_URL: url = "", FEED_HASH: hash = "", FEED_MACHINE: machine = "", FEED_WORK: work = "" } = process.env;
const keyFile = (name: string) => readFileSync(join(work, "site", `${name}.pub`), "utf8");
const keyLine = (name: string) => keyFile(name).split("\n")[1] ?? "";
const upgrade = async () => JSON.parse(await ppn("n1", "upgrade", "--json")) as Upgrade;
const card = (page: Page, name: string) => page.locator("section.card").filter({ has: page.getByRole("heading", { name, exact: true }) });
const offer = (page: Page) => card(page, "A new release of PPN OS");

async function openSettings(page: Page): Promise<void> {
  await go(page, "Machines");
  await card(page, "PPN OS").getByRole("link", { name: "feed" }).click();
}

async function passkey(page: Page): Promise<void> {
  await addAuthenticator(page);
  await go(page, "Settings");
  await button(page, "Create a passkey").click();
  await button(page, "Create a passkey").waitFor({ state: "hidden" });
}

async function follow(page: Page): Promise<void> {
  await openSettings(page);
  await button(page, "Follow a feed").click();
  await page.getByLabel("Address").fill(url);
  await page.getByLabel("Public key").fill(keyFile("a"));
  await checkScreen(page, "feed-follow");
  await confirm(page, "Follow");
  await page.getByText(keyLine("a")).waitFor();
}

async function approve(page: Page): Promise<void> {
  await go(page, "Home");
  await button(offer(page), "Approve and upgrade").waitFor();
  await offer(page).getByText(hash.slice(0, 16)).waitFor();
  const notes = offer(page).getByRole("region", { name: "What is new" });
  assert.match(await notes.innerText(), /^Fixes for the kernel\.\nÜbrigens <b>/);
  await offer(page).locator("summary").click();
  await offer(page).getByText(`Now, on ${machine}`).waitFor();
  await offer(page).getByRole("row", { name: "added not installed 1" }).waitFor();
  await button(page, "Approve and upgrade").scrollIntoViewIfNeeded();
  await checkScreen(page, "feed-offer");
  await offer(page).locator(".note.warn").waitFor({ state: "hidden" });
  assert.equal((await upgrade()).approved, undefined);
  await button(page, "Approve and upgrade").click();
  await offer(page).waitFor({ state: "hidden" });
  assert.equal((await upgrade()).approved?.release, hash.slice(0, 48));
}

async function current(page: Page): Promise<void> {
  await go(page, "Machines");
  await card(page, "PPN OS")
    .getByText(`Release ${hash.slice(0, 16)}`)
    .waitFor();
  await card(page, "PPN OS").getByText("Current", { exact: true }).waitFor();
  await openSettings(page);
  await page.getByText("Up to date").waitFor();
  await checkScreen(page, "feed-current");
}

/** Presses a problem's button, after expanding the list on Home if necessary. */
async function takeStep(page: Page, code: string, name: string): Promise<void> {
  await go(page, "Home");
  await revealProblem(page, code);
  await withDetails(problem(page, code));
  assert.doesNotMatch(await problem(page, code).innerText(), /ppn upgrade/);
  await checkScreen(page, code);
  await problem(page, code).getByRole("link", { name }).click();
}

/** The publisher has lost key a, and now signs with key b. */
async function replace(page: Page): Promise<void> {
  await openSettings(page);
  await button(page, "Check now").click();
  await page.getByText("not signed with the key").waitFor();
  assert.equal(await offer(page).count(), 0);
  await takeStep(page, "feed-refused", "Set up the feed");
  await button(page, "Change address or key").click();
  await page.getByLabel("Public key").fill(keyLine("b").slice(0, -3));
  await button(page, "Follow").click();
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await checkScreen(page, "feed-bad-key");
  assert.equal((await upgrade()).feed?.key, keyLine("a"));
  await page.getByLabel("Public key").fill(keyLine("b"));
  await confirm(page, "Follow");
}

/** The server does not have the file that the release feed lists. */
async function missing(page: Page): Promise<void> {
  await offer(page).getByText("The release has not been downloaded yet").waitFor();
  assert.equal(await button(page, "Approve and upgrade").count(), 0);
  await checkScreen(page, "feed-missing");
}

async function check(page: Page): Promise<void> {
  await openSettings(page);
  await button(page, "Check now").click();
  await takeStep(page, "release-ready", "See what is new");
  await page.getByText("Awaiting approval").waitFor();
  await offer(page).getByText(hash.slice(0, 16)).waitFor();
}

async function stop(page: Page): Promise<void> {
  await button(page, "Stop following").click();
  await confirm(page, "Stop following");
  await page.getByText("The pool does not follow a release feed").waitFor();
  assert.equal(await offer(page).count(), 0);
  assert.equal((await upgrade()).feed, undefined);
}

const STEPS: Partial<Record<string, (page: Page) => Promise<void>>> = { passkey, follow, approve, current, replace, missing, check, stop };
const names = process.argv.slice(2);
const onDevice = names.includes("passkey");

if (onDevice) await trustRoot(work);
await visit("n1", async (here) => {
  const page = await here.open(onDevice ? "https://pool.ppn/" : await here.link());
  for (const name of names) await here.step(name, () => STEPS[name]?.(page) ?? assert.fail(`there is no step ${name}`));
});
