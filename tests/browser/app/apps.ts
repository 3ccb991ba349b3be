// Tests the app screens against the stand-in, as a step of story.ts. tests/system/app tests real apps.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, posted, type Visit } from "../lib/lab.ts";
import { makeScene, problem, step } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go } from "../lib/steps.ts";
import { openTab } from "../lib/vm-page.ts";

/** Answers dry runs of `ppn up` with the given result, and real runs with a failure. Returns the list of real runs. */
async function answerUp(page: Page, changes: string[], notes: string, removed: string[] = []): Promise<Record<string, unknown>[]> {
  const real: Record<string, unknown>[] = [];
  await page.route(/\/web\/commands\/up/, (route) => {
    const fields = route.request().postDataJSON() as Record<string, unknown>;
    if (!fields.dry_run) real.push(fields);
    const error = {
      code: "io",
      message: `HTTPS is on.\n  No such image\n${String(fields.name)} is not set up, and keeps its data. Fix the problem that the VM reported, and try again.`,
    };
    return route.fulfill({ body: `${JSON.stringify(fields.dry_run ? { done: true, result: { changes, removed }, notes } : { error })}\n` });
  });
  return real;
}

async function failingApp(page: Page, id: string | undefined): Promise<void> {
  const tasks = [{ kind: "update", vm_id: id, created_unix_ms: 1, notes: ["The guest said: E: no space left"] }];
  await page.route(/\/v1\/tasks\?node=/, (route) => route.fulfill({ json: { tasks } }));
  await page.getByText("wiki could not be updated").waitFor();
  await page.getByText("wiki is not responding").waitFor();
  await page.getByRole("link", { name: "Open wiki" }).first().click();
  assert.equal(await page.getByRole("link", { name: "https://wiki.ppn" }).getAttribute("href"), "https://wiki.ppn");
  await page.getByText("The check failed <b>twice</b>").waitFor();
  await page.getByText("E: no space left").waitFor();
  await checkScreen(page, "app");
  await button(page, "Show logins").click();
  await page.getByRole("dialog").getByText("k7m2-stand-in").waitFor();
  await checkScreen(page, "app-logins");
  await button(page.getByRole("dialog"), "Close").click();
  await button(page, "Update now").click();
  assert.ok((await posted(page, "Update", "/update")).id);
  await button(page, "Cancel").click();
  assert.deepEqual(await posted(page, "Stop nightly updates", "/change"), { update: "off" });
  await button(page, "Close the message").click();
}

async function change(page: Page): Promise<void> {
  const real = await answerUp(page, ["write /srv/compose/compose.yaml", "remove /srv/compose/.env"], "", ["/srv/compose/.env"]);
  await openTab(page, "Details");
  await page.getByRole("link", { name: "Change the app" }).click();
  await page.getByLabel("Or paste the Compose file").fill("services: {}");
  await button(page, "Preview changes").click();
  await page.getByText("This removes the app’s current .env").waitFor();
  await checkScreen(page, "app-change");
  await page.getByLabel("Or paste the .env").fill("A=1");
  await button(page, "Preview changes").click();
  await button(page, "Apply to wiki").click();
  await page.getByRole("alert").getByText("wiki is not set up").waitFor();
  await checkScreen(page, "app-failed");
  assert.deepEqual(
    real.map(({ name, env }) => [name, env]),
    [["wiki", "A=1"]],
  );
}

async function tiles(page: Page): Promise<void> {
  const real = await answerUp(page, ["create the VM"], "");
  await go(page, "VMs");
  await page.getByRole("link", { name: "New VM" }).click();
  await page.getByRole("radio", { name: "Website" }).check();
  await page.getByLabel("The title of the site").fill("Anna's $(shop)");
  await checkScreen(page, "app-new");
  assert.equal(await page.getByLabel("Disk (GiB)").getAttribute("placeholder"), "20");
  await button(page, "Create the app").click();
  await page.getByText("No such image").waitFor();
  assert.deepEqual(
    real.map(({ recipe, name, settings }) => [recipe, name, settings]),
    [["website", "website", { TITLE: "Anna's $(shop)" }]],
  );
  const warned = await answerUp(page, ["create the VM"], "The Compose file, line 4: PASSWORD is not in .env, so it is empty");
  await page.getByRole("radio", { name: "Docker Compose" }).check();
  await page
    .getByLabel("Choose the Compose file")
    .setInputFiles({ name: "compose.yaml", mimeType: "text/yaml", buffer: Buffer.from("\ufeffservices: {}\r\n", "utf16le") });
  await page.waitForFunction(() => document.querySelector("textarea")?.value.startsWith("services"));
  await button(page, "Create the app").click();
  await page.getByText("PASSWORD is not in .env").waitFor();
  await checkScreen(page, "app-compose");
  await button(page, "Create anyway").click();
  await page.getByText("No such image").waitFor();
  assert.deepEqual(
    warned.map(({ compose }) => compose),
    ["services: {}\r\n"],
  );
}

async function herLogin(page: Page): Promise<void> {
  await page.getByText("smb://192.168.1.40").first().waitFor();
  await page.getByRole("listitem").filter({ hasText: "payroll" }).getByText("Read only").waitFor();
  await checkScreen(page, "app-person");
  await button(page, "Your login for Shared folders").click();
  await page.getByRole("dialog").getByText("p4x9-stand-in").waitFor();
  assert.equal(await page.getByText("k7m2-stand-in").count(), 0);
  assert.doesNotMatch(`${await page.title()} ${(await page.locator("body").textContent()) ?? ""}`, /VM/);
}

export async function apps(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const wiki = standIn.scene.vms.find(({ name }) => name === "wiki");
  Object.assign(wiki ?? {}, { health: "failed", update_result: "reverted", update_note: "the check failed <b>twice</b>" });
  const subject = { type: "vm", id: wiki?.id ?? "", name: "wiki" } as const;
  standIn.scene.status.problems = [
    problem("app-down", "error", { subject, title: "wiki is not responding" }),
    problem("update-failed", "warning", {
      subject,
      title: "wiki could not be updated",
      next: step("show-vm", "ppn show wiki", { vm: "wiki" }),
    }),
  ];
  try {
    const address = await standIn.listen();
    const page = await here.open(address);
    await failingApp(page, wiki?.id);
    await change(page);
    await tiles(page);
    await page.close();
    standIn.right = "person";
    const phone = await here.open(address, { viewport: SIZES.phone });
    await herLogin(phone);
    await phone.close();
  } finally {
    standIn.close();
  }
}
