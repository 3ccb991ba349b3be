// Browses and restores shared files against the stand-in, at a phone's width. folders-phone.ts does so with the real recipe.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { AppStatus } from "../../../web/src/screens/app/status.ts";
import { FOLDERS, PERSON } from "../stand-in/app-status.ts";
import { SIZES } from "../lib/chromium.ts";
import { link, pictures } from "./folders-tools.ts";
import { button, confirm, posted, visit } from "../lib/lab.ts";
import { makeScene } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go, openPerson } from "../lib/steps.ts";

const OFFER = "Offer <b>for</b> the town hall, 100% final #2.docx";
/** The browser's clock is fixed, so that "Yesterday" does not depend on when the test runs. */
const NOW = new Date(2026, 2, 10, 15);
const YESTERDAY = new Date(2026, 2, 9, 17).getTime() / 1000;

const file = (name: string, type = "file") => ({ name, type, size_bytes: 100_000, modified_unix_ms: 1000 * YESTERDAY });
const refusal = (code: string) => ({ status: 403, json: { error: { code, message: code } } });

/** What the app reports, or the code with which each GET is refused. */
const app: { status: AppStatus; refuses?: string } = { status: FOLDERS };

function answer(action: string, item: string): object {
  const version = { kind: "version", name: "7", facts: [{ name: "saved", value: YESTERDAY }] };
  if (action === "version-list") return { entries: [version], path: `/srv/folders/data/${item}` };
  if (action === "rollback-preview") return { reverted: 1, restored: 0, removed: 0, unchanged: 0 };
  if (action !== "folder-files" && action !== "version-files") return {};
  if (item.endsWith(OFFER)) return file(OFFER);

  const own = action === "folder-files" ? file("today.txt") : file("deleted.txt");
  return { ...file("Shared", "folder"), files: [file(OFFER), file("Invoices", "folder"), file("shortcut", "other"), own] };
}

async function fakeApp(page: Page): Promise<void> {
  await page.route(/\/app$/, (route) => route.fulfill(app.refuses === "signature" ? refusal(app.refuses) : { json: app.status }));
  await page.route(/\/app\/[a-z-]+(\?|$)/, (route) => {
    const { pathname, searchParams } = new URL(route.request().url());
    if (pathname.endsWith("/login-resume")) app.status = FOLDERS;
    if (app.refuses && route.request().method() === "GET") return route.fulfill(refusal(app.refuses));
    return route.fulfill({ json: answer(pathname.split("/").at(-1) ?? "", searchParams.get("path") ?? "") });
  });
  await page.route(/\/download\?/, (route) => route.fulfill({ body: "contents" }));
}

async function reopen(page: Page, changed: typeof app): Promise<void> {
  await go(page, "Machines");
  await page.getByRole("heading", { level: 1, name: "Machines" }).waitFor();
  Object.assign(app, { refuses: undefined }, changed);
  await go(page, "Folders");
}

async function restoreByKeyboard(page: Page): Promise<void> {
  await go(page, "Folders");
  await link(page, "Shared").waitFor();
  await pictures(page, "folders");
  await link(page, "Shared").press("Enter");
  await link(page, "today.txt").waitFor();
  await page.locator("h2:focus").getByText("Shared").waitFor();
  assert.equal(await link(page, "shortcut").count(), 0);
  await pictures(page, "files");

  const [asked] = await Promise.all([page.waitForRequest(/\/download/), button(page, `Download ${OFFER}`).press("Enter")]);
  assert.deepEqual(Object.fromEntries(new URL(asked.url()).searchParams), { path: `Shared/${OFFER}`, version: "current" });

  await link(page, OFFER).press("Enter");
  await page.getByText("Last saved").waitFor();
  await button(page, /^Yesterday.*Previous version/).press("Enter");
  await page.getByText("This replaces the current file.").waitFor();
  await pictures(page, "restore");
  assert.deepEqual(await posted(page, "Restore", "/folder-rollback"), { fields: { name: "Shared", path: OFFER, version: "7" } });
  await page.getByText("You are looking at").waitFor({ state: "detached" });
}

async function olderApp(page: Page): Promise<void> {
  await reopen(page, {
    status: { ...FOLDERS, actions: FOLDERS.actions.filter(({ name }) => name !== "folder-files") },
  });
  await page.getByText("It adds browsing and downloading the current files. Your").waitFor();
  await link(page, "Shared").click();
  await button(page, "Restore deleted.txt").waitFor();
  assert.equal(await button(page, "Now").count(), 0);
  await pictures(page, "earlier");
}

async function expiredApproval(page: Page): Promise<void> {
  await reopen(page, { status: { ...FOLDERS, entries: [...FOLDERS.entries, { kind: "alarm", name: "jurgen" }] } });
  await button(page, "Suspend jurgen").waitFor();
  await reopen(page, { status: FOLDERS, refuses: "signature" });
  await button(page, "Use the passkey").waitFor();
  await link(page, "payroll").waitFor();

  await button(page, "Suspend jurgen").click();
  await page.getByText("Suspended", { exact: true }).waitFor();
}

async function alarmBehindPasskey(page: Page): Promise<void> {
  const vm = standIn.scene.vms.find(({ name }) => name === "files");
  assert.ok(vm);
  await reopen(page, { status: FOLDERS });
  await link(page, "payroll").waitFor();
  const report = (problems: typeof vm.app_problems) =>
    standIn.emit({ type: "vm-updated", vm: Object.assign(vm, { app_problems: problems }) });
  const usual = vm.app_problems;
  report([{ code: "mass-change", severity: "error", message: "Ransomware?" }]);
  await page.getByText("Ransomware?").waitFor();
  await reopen(page, { status: FOLDERS, refuses: "signature" });
  await button(page, "Respond to the alarm").waitFor();

  Object.assign(app, { status: { ...FOLDERS, entries: [...FOLDERS.entries, { kind: "alarm", name: "jurgen" }] }, refuses: undefined });
  await button(page, "Respond to the alarm").click();
  await button(page, "Suspend jurgen").waitFor();
  report(usual);
}

async function suspendedPerson(page: Page): Promise<void> {
  const login = { kind: "login", name: "jurgen", person: PERSON.id, facts: [{ name: "suspended" }], actions: ["login-resume"] };
  const resume = { name: "login-resume", label: "Resume", entry: true };
  Object.assign(app, { status: { ...FOLDERS, entries: [login], actions: [resume] }, refuses: undefined });
  await go(page, "People");
  await page.getByText("Jürgen is suspended").waitFor();
  await pictures(page, "suspended");

  await button(page, "Resume: jurgen").click();
  await confirm(page, "Resume");
  await page.getByText("Jürgen is suspended").waitFor({ state: "detached" });
}

async function chosenPassword(page: Page): Promise<void> {
  await reopen(page, { status: FOLDERS });
  await openPerson(page, "Jürgen");
  await button(page, "Login and password for files").click();
  await button(page, "Choose a password: jurgen").click();
  await page.locator("input[type=password]").fill("twelve letters");
  const sent = page.waitForRequest(/\/app\/password-choose$/);
  await page.keyboard.press("Enter");
  assert.deepEqual((await sent).postDataJSON(), { fields: { name: "jurgen", password: "twelve letters" } });
  await page.locator("input[type=password]").waitFor({ state: "detached" });
  await page.keyboard.press("Escape");
}

async function leftSetup(page: Page): Promise<void> {
  await page.route(/\/commands\/up$/, async (route) => {
    if ((route.request().postDataJSON() as { dry_run?: boolean }).dry_run)
      return route.fulfill({ json: { done: true, result: { changes: [] } } });
    await page.getByText("a message will tell you the result").waitFor();
    await reopen(page, app);
    return route.fulfill({ json: { error: { code: "io", message: "The mirror does not answer" } } });
  });
  await page.evaluate("location.hash = '#/new/files'");
  await button(page, "Preview changes").click();
  await button(page, "Apply to files").click();
  await page.locator(".toast").getByText("The mirror does not answer").waitFor();
}

const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
await visit("n1", async (here) => {
  const page = await here.open(await standIn.listen(), { viewport: SIZES.phone, colorScheme: process.env.PPN_DARK ? "dark" : "light" });
  await page.clock.setFixedTime(NOW);
  await fakeApp(page);
  // The fake clock cannot cancel a timer that was set before it, so the event stream's watchdog would fire and reconnect.
  await page.reload();
  await here.step("a file is downloaded, and restored to yesterday", () => restoreByKeyboard(page));
  await here.step("an older app still shows its versions", () => olderApp(page));
  await here.step("an alarm whose steps need the passkey offers it", () => alarmBehindPasskey(page));
  await here.step("without an approval to read, the folders stay and a suspension is shown", () => expiredApproval(page));
  await here.step("People shows who is suspended, and resumes them", () => suspendedPerson(page));
  await here.step("a password is chosen on a person's screen", () => chosenPassword(page));
  await here.step("a setup reports its error after the owner has left its screen", () => leftSetup(page));
});
standIn.close();
