// tests/system/web/activity: Activity and background imports, with the real ppn-web and ppn in front of the stand-in.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page, Route } from "playwright-core";
import type { HistoryEntry } from "../../../web/src/api/schema.ts";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, visit } from "../lib/lab.ts";
import { makeScene, NOW } from "../stand-in/scenes.ts";
import { routeOf, served } from "../lib/served.ts";
import { StandIn } from "../stand-in/stand-in.ts";

const [folder = ""] = process.argv.slice(2);
const bin = process.env.PPN_BIN ?? "";
const standIn = new StandIn(makeScene("three"), "");
const REFUSED = { result: "failed", error: { code: "signature" } } as const;

function entry(index: number, action: string, subject: string, more: Partial<HistoryEntry> = {}): HistoryEntry {
  const asker = { who: "annas-phone", via: "device", node: "office" } as const;
  return { id: `3fa2c1d0-${index}`, time_unix_ms: NOW + index, ...asker, action, subject, result: "done", ...more };
}

async function history(page: Page): Promise<void> {
  const { id, name } = standIn.scene.machines[1] ?? assert.fail();
  const rollback = { item: "Projects", note: "Projects" };
  const refusal = entry(3, "app folder-rollback", "files", { ...rollback, ...REFUSED });
  const emit = (one: HistoryEntry) => {
    standIn.scene.history.push(one);
    standIn.emit({ type: "history", entry: one });
  };

  [entry(1, "admit", id.slice(0, 63)), entry(2, "remove", "files", REFUSED), refusal].forEach(emit);
  await page.getByText("Asked to roll back Projects").waitFor();
  [entry(4, "app folder-rollback", "files", rollback), { ...refusal, approved: true }].forEach(emit);
  await page.getByText("Asked to roll back Projects").waitFor({ state: "detached" });

  const rows = page.locator("tbody > tr");
  const newest = (await rows.locator("strong").allInnerTexts()).slice(0, 3);
  assert.deepEqual(newest, ["Rolled back Projects", "Asked to remove files", `Admitted ${name}`]);
  assert.match(await rows.nth(1).innerText(), /Not approved/);
}

async function placementFirst(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  const nodes = [{ id: "", node: "office", fits: false, reason: "it has too little memory" }];

  await page.route("**/v1/placement", (route) => route.fulfill({ json: { nodes } }));
  await button(page, "Import a server").click();
  await dialog.getByLabel("File").setInputFiles(join(folder, "ledger.raw"));
  await dialog.getByLabel("Memory").fill("1.5");
  await dialog.getByText("No machine can run this VM").waitFor();
  await button(dialog, "Import").click();
  await dialog.getByText("so nothing was uploaded").waitFor();
  await page.unroute("**/v1/placement");
}

async function closeDuringUpload(page: Page, link: string): Promise<void> {
  let hold: (route: Route) => void = () => undefined;
  const held = new Promise<Route>((resolve) => (hold = resolve));
  await page.route(/\/web\/imports\/ledger/, hold, { times: 1 });

  await button(page.getByRole("dialog"), "Import").click();
  await button(page, "Cancel the import").waitFor();
  await checkScreen(page, "import-running");
  await page.keyboard.press("Escape");
  await page.goto(routeOf(link, "activity"));
  await page.getByRole("progressbar", { name: "Uploading" }).waitFor();
  await (await held).continue();
  await page.getByText("Could not import ledger").waitFor();
}

async function retry(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");

  await page.reload();
  await page.getByText("The uploaded file is kept for").waitFor();
  await checkScreen(page, "import-failed");
  await button(page, "Try again: ledger").press("Enter");
  assert.equal(await dialog.getByLabel("Memory").inputValue(), "1.5");
  await dialog.getByLabel("Name of the new VM").fill("store");
  await page.keyboard.press("Enter");
  await dialog.getByText("the stand-in only shows a pool").waitFor();
  await checkScreen(page, "import-retry");

  await page.keyboard.press("Escape");
  await button(page, "Discard: import of store").press("Enter");
  await page.getByRole("heading", { name: "Imports" }).waitFor({ state: "detached" });
}

await standIn.listenAt(join(folder, "ppn.sock"));
await visit("", (here) =>
  served(join(bin, "ppn"), join(folder, "ppn.sock"), join(bin, "../share/ppn/web"), async (link) => {
    const page = await here.open(link, { viewport: SIZES.phone });
    const uploads: string[] = [];
    page.on("request", (request) => request.method() === "PUT" && request.url().includes("keep=") && uploads.push(request.url()));

    await page.getByRole("link", { name: "Activity" }).first().click();
    await here.step("an approved action has one row, and a request that was not approved stays", () => history(page));
    await checkScreen(page, "activity");
    await page.goto(routeOf(link, "new"));
    await here.step("placement is checked before the upload", () => placementFirst(page));
    assert.deepEqual(uploads, []);
    await here.step("an import continues without its dialog", () => closeDuringUpload(page, link));
    await here.step("another attempt uses the kept upload", () => retry(page));
    assert.equal(uploads.length, 1);
  }),
).finally(() => standIn.close());
