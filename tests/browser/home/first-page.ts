// tests/system/web/first-page: Home works without the code of the other screens, which is fetched afterwards.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page, Route } from "playwright-core";
import { button, checkScreen, until, visit } from "../lib/lab.ts";
import { routeOf, served } from "../lib/served.ts";
import { go } from "../lib/steps.ts";
import { makeScene, problem, step } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";

const LATER = /\/assets\/later-\w+\.js$/;
const GRAPHS = /\/assets\/Plot-\w+\.js$/;

const [folder = ""] = process.argv.slice(2);
const bin = process.env.PPN_BIN ?? "";
const standIn = new StandIn(makeScene("three"), "");
standIn.scene.status.problems = [problem("from-a-newer-release", "warning", { next: step("invite", "ppn invite", {}) })];

const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name }).waitFor();
const invite = (page: Page) => button(page.getByRole("list", { name: "Problems" }), "Add a machine");

/** After an upgrade, the old name of the chunk no longer exists. */
async function upgraded(page: Page): Promise<void> {
  await page.route(LATER, (route) => route.continue({ url: route.request().url().replace(LATER, "/assets/later-REMOVED.js") }));
  const refused = page.waitForResponse((response) => response.status() === 404);
  await page.reload();
  await refused;
  await invite(page).waitFor();
  assert.equal(await page.getByRole("alert").count(), 0);

  await invite(page).click();
  await page.getByRole("dialog").getByText("could not be loaded").waitFor();
  await button(page.getByRole("dialog"), "Close").click();

  await go(page, "Machines");
  await page.getByRole("alert").getByText("could not be loaded").waitFor();
  await checkScreen(page, "not-loaded");
  await page.unroute(LATER);
  await button(page, "Reload the page").click();
  await heading(page, "Machines");
}

async function typedText(page: Page, link: string): Promise<void> {
  const held: Route[] = [];
  await page.goto(routeOf(link, "vms/web"));
  await page.locator(".graphs canvas").first().waitFor();
  await page.route(GRAPHS, (route) => held.push(route));
  await page.reload();
  await until("the graphs are requested", () => Promise.resolve(held.length));

  await page.getByRole("button", { name: /^More actions for / }).click();
  await page.getByRole("menuitem", { name: "Rename" }).click();
  const name = page.getByRole("dialog").getByRole("textbox");
  await name.fill("half-typed");
  await held[0]?.abort();
  await page.getByText("could not be loaded").first().waitFor();
  assert.equal(await name.inputValue(), "half-typed");
  await page.keyboard.press("Escape");
}

async function machineGone(page: Page, server: number): Promise<void> {
  await go(page, "Home");
  await page.unroute(GRAPHS);
  const prefetched = [LATER, GRAPHS].map((chunk) => page.waitForEvent("requestfinished", (request) => chunk.test(request.url())));
  await page.reload();
  await Promise.all(prefetched);

  process.kill(server);
  await page.getByText("No contact with").waitFor();
  await invite(page).click();
  await button(page.getByRole("dialog", { name: "Add a machine" }), "Close").click();
  await go(page, "VMs");
  await page.getByRole("link", { name: "web", exact: true }).waitFor();
  await heading(page, "VMs");
}

await standIn.listenAt(join(folder, "ppn.sock"));
await visit("", (here) =>
  served(join(bin, "ppn"), join(folder, "ppn.sock"), join(bin, "../share/ppn/web"), async (link, server) => {
    const page = await here.open(link);
    await invite(page).waitFor();
    await here.step("if the other screens cannot be fetched, Home works and they offer a reload", () => upgraded(page));
    await here.step("a part that cannot be fetched discards no typed text", () => typedText(page, link));
    await here.step("all screens open after the machine has gone", () => machineGone(page, server));
  }),
).finally(() => standIn.close());
