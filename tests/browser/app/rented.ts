// Tests the consent for rented machines, and for replacing a Compose project, against the stand-in, as a step of import.ts.
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { button, posted, type Visit } from "../lib/lab.ts";
import { makeScene } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { emptySystem } from "../lib/steps.ts";
import { chooseFromMenu } from "../lib/vm-page.ts";

const consent = (form: Page | Locator): Locator => form.getByRole("checkbox", { name: /^Allow rented machines.*provider of office/ });

/** The stand-in refuses each request, so the form stays open for the second one. */
async function asksOnlyWithConsent(form: Page | Locator, send: () => Promise<Record<string, unknown>>): Promise<void> {
  assert.equal(await consent(form).isChecked(), false);
  assert.equal((await send()).allow_rented, undefined);
  await form.getByRole("alert").first().waitFor();

  await consent(form).check();
  assert.equal((await send()).allow_rented, true);
}

async function refuse(page: Page, target: RegExp): Promise<void> {
  await page.route(target, (route) => route.fulfill({ json: { error: { code: "io", message: "The stand-in refuses this." } } }));
}

async function newVm(page: Page): Promise<void> {
  await page.route(/\/commands\/(login|image-pull)$/, (route) => route.fulfill({ json: { done: true, result: { ssh_keys: [] } } }));
  await emptySystem(page);
  await page.getByText("More options").click();
  await asksOnlyWithConsent(page, () => posted(page, "Create VM", "/v1/vms"));

  await page.getByRole("checkbox", { name: "Keep it off rented machines" }).check();
  await consent(page).waitFor({ state: "detached" });
  assert.equal((await posted(page, "Create VM", "/v1/vms")).allow_rented, undefined);
}

async function importedServer(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await page.route(/\/commands\/upload-/, (route) => route.fulfill({ json: { done: true, result: { free_bytes: 1 << 30 } } }));
  await button(page, "Import a server").click();
  await dialog.getByLabel("File", { exact: true }).setInputFiles({ name: "payroll.raw", mimeType: "", buffer: Buffer.alloc(512) });

  await asksOnlyWithConsent(dialog, async () => {
    const upload = page.waitForRequest(/\/web\/imports\/payroll\?.*keep=/);
    const [sent] = await Promise.all([upload, button(dialog, "Import").click()]);
    return { allow_rented: new URL(sent.url()).searchParams.get("allow_rented") === "true" || undefined };
  });
}

async function newApp(page: Page): Promise<void> {
  await refuse(page, /\/commands\/up$/);
  await page.getByRole("radio", { name: "Website" }).check();
  await asksOnlyWithConsent(page, () => posted(page, "Create the app", "/commands/up"));
}

async function clone(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await chooseFromMenu(page, "Clone");
  await asksOnlyWithConsent(dialog, () => posted(dialog, "Clone", "/clone"));
}

async function mailChannel(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  await button(page, "Add a channel").click();
  await dialog.getByRole("radio", { name: "Email" }).check();
  await dialog.getByLabel("Send to").fill("anna@example.org");
  await dialog.getByLabel("Mail server").fill("smtp.example.org");
  await dialog.getByLabel("Username").fill("anna");

  await asksOnlyWithConsent(dialog, async () => {
    const asked = page.waitForRequest((request) => request.method() === "PUT");
    const [sent] = await Promise.all([asked, button(dialog, "Add the channel").click()]);
    const body = sent.postDataJSON() as Record<string, unknown>;
    assert.equal(body.private, !body.allow_rented);
    return body;
  });
}

/** `yes` is sent only after the owner has seen a warning. */
async function otherProject(page: Page): Promise<void> {
  const warning = "This replaces a different Compose project.";
  await page.route(/\/commands\/up-compose$/, (route) => {
    const { dry_run, compose } = route.request().postDataJSON() as { dry_run?: boolean; compose: string };
    const plan = { done: true, result: { changes: ["write compose.yaml"] }, notes: compose.includes("shop") ? warning : "" };
    return route.fulfill({ json: dry_run ? plan : { error: { code: "io", message: "The stand-in refuses this." } } });
  });
  const preview = async (service: string) => {
    await page.getByLabel("Or paste the Compose file").fill(`services: {${service}: {}}`);
    assert.equal((await posted(page, "Preview changes", "/up-compose")).yes, undefined);
    await button(page, "Apply to wiki").waitFor();
  };

  await preview("wiki");
  assert.equal((await posted(page, "Apply to wiki", "/up-compose")).yes, undefined);
  await page.getByRole("alert").waitFor();

  await preview("shop");
  await page.getByText(warning).waitFor();
  assert.equal((await posted(page, "Apply to wiki", "/up-compose")).yes, true);
}

export async function consents(here: Visit): Promise<void> {
  const scene = makeScene("three");
  Object.assign(scene.machines.find(({ name }) => name === "office") ?? {}, { rights: "host,operate,rented" });
  const standIn = new StandIn(scene, join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const cases = [
    ["new", newVm],
    ["new", importedServer],
    ["new", newApp],
    ["vms/web", clone],
    ["settings/alerts", mailChannel],
    ["new/wiki", otherProject],
  ] as const;

  try {
    const address = await standIn.listen();
    for (const [screen, check] of cases) {
      const page = await here.open(`${address}#/${screen}`);
      await check(page);
      await page.close();
    }
  } finally {
    standIn.close();
  }
}
