// Browses and restores shared files against the stand-in, at a phone's width. folders-phone.ts does so with the real recipe.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import type { AppStatus } from "../../../web/src/screens/app/status.ts";
import { FOLDERS, PERSON } from "../stand-in/app-status.ts";
import { SIZES } from "../lib/chromium.ts";
import { administer, link, pictures } from "./folders-tools.ts";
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

const facts = (values: Record<string, string | number>) => Object.entries(values).map(([name, value]) => ({ name, value }));
const DELETION = {
  kind: "deleted",
  name: `Shared/${OFFER}`,
  facts: facts({ time: YESTERDAY + 60, login: "jurgen", version: String(YESTERDAY), "version-path": `Shared/${OFFER}` }),
};
const LOG_START = { kind: "gap", name: "start", facts: facts({ time: YESTERDAY, note: "The log begins here." }) };

function answer(action: string, item: string, cursor: string | null): object {
  if (action === "folder-log") return cursor === "5" ? { entries: [LOG_START] } : { entries: [DELETION], next: "5" };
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
    return route.fulfill({ json: answer(pathname.split("/").at(-1) ?? "", searchParams.get("path") ?? "", searchParams.get("cursor")) });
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

async function searchLog(page: Page): Promise<void> {
  const queryOf = async (action: string, control: Locator) => {
    const [asked] = await Promise.all([page.waitForRequest(new RegExp(`/${action}\\?`)), control.click()]);
    return Object.fromEntries(new URL(asked.url()).searchParams);
  };
  await reopen(page, { status: FOLDERS });
  assert.deepEqual(await queryOf("folder-log", button(page, "Change log")), { path: "/" });
  await page.getByText(/^Deleted\s+by jurgen/).waitFor();

  await page.getByLabel("Part of a name").fill("100% final");
  await page.getByRole("combobox", { name: "Login" }).selectOption("jurgen");
  await page.getByRole("combobox", { name: "Change" }).selectOption("Deleted");
  const wanted = { path: "/", search: "100% final", login: "jurgen", change: "deleted" };
  assert.deepEqual(await queryOf("folder-log", button(page.getByRole("dialog"), "Search")), wanted);
  assert.deepEqual(await queryOf("folder-log", button(page, "Show older changes")), { ...wanted, cursor: "5" });
  await page.getByText("The log begins here.").waitFor();
  await pictures(page, "log");

  assert.deepEqual(await queryOf("version-files", link(page, "Version before")), { path: `Shared/${OFFER}`, version: String(YESTERDAY) });
  await button(page, "Restore this file").waitFor();

  // A machine on 0.6.0 refuses the GET.
  app.refuses = "invalid";
  const [asked] = await Promise.all([page.waitForRequest(/\/folder-log$/), button(page, "Change log").click()]);
  assert.partialDeepStrictEqual(asked.postDataJSON(), { fields: { name: "Shared", path: OFFER } });
  await link(page, "Version before").waitFor();
  await button(page, "Close").click();

  await reopen(page, { status: { ...FOLDERS, actions: FOLDERS.actions.filter(({ name }) => name !== "folder-log") } });
  await page.getByText("It adds a log of who changed which file").waitFor();
  assert.equal(await button(page, "Change log").count(), 0);
}

async function exemptLogin(page: Page): Promise<void> {
  const choice = (name: string, label: string, value: string) => ({ name, label, type: "choice", choose: true, choices: [{ value }] });
  const fields = [choice("name", "Login", "jurgen"), choice("folder", "Folder", "payroll")];
  const actions = [...FOLDERS.actions, { name: "alarm-exempt", label: "Add an exemption", kind: "exemption", fields }];
  const exemption = { kind: "exemption", name: "jurgen", facts: facts({ folder: "Shared" }) };
  await reopen(page, { status: { ...FOLDERS, actions, entries: [...FOLDERS.entries, exemption] } });
  await administer(page);

  await button(page, "Add an exemption").click();
  await page.getByRole("combobox", { name: "Login" }).selectOption("jurgen");
  await page.getByRole("combobox", { name: "Folder" }).selectOption("payroll");
  assert.deepEqual(await posted(page.getByRole("dialog"), "Add an exemption", "/alarm-exempt"), {
    fields: { name: "jurgen", folder: "payroll" },
  });
  await pictures(page, "exemptions");

  const remove = button(page, "Remove the exemption of jurgen in Shared");
  const [asked] = await Promise.all([page.waitForRequest(/\/alarm-unexempt$/), remove.click()]);
  assert.deepEqual(asked.postDataJSON(), { fields: { name: "jurgen", folder: "Shared" } });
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
  await here.step("the change log leads to the version before a deletion", () => searchLog(page));
  await here.step("a login is exempted from the alarm in one folder", () => exemptLogin(page));
  await here.step("an older app still shows its versions", () => olderApp(page));
  await here.step("an alarm whose steps need the passkey offers it", () => alarmBehindPasskey(page));
  await here.step("without an approval to read, the folders stay and a suspension is shown", () => expiredApproval(page));
  await here.step("People shows who is suspended, and resumes them", () => suspendedPerson(page));
  await here.step("a password is chosen on a person's screen", () => chosenPassword(page));
  await here.step("a setup reports its error after the owner has left its screen", () => leftSetup(page));
});
standIn.close();
