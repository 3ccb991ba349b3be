// tests/system/web/import: a server is imported in both ways, and a VM gets another LAN interface and a rescue ISO.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { Vm } from "../../../web/src/api/schema.ts";
import { button, confirm, checkScreen, posted, ppn, visit } from "../lib/lab.ts";
import { consents } from "../app/rented.ts";
import { emptySystem } from "../lib/steps.ts";
import { chooseFromMenu, openTab } from "../lib/vm-page.ts";

const MAC = "00:50:56:12:ab:cd";
const ova = process.argv.at(-1) ?? "";

async function vm(name: string): Promise<Partial<Vm>> {
  return (JSON.parse(await ppn("n1", "show", name, "--json")) as { vms: Vm[] }).vms[0] ?? {};
}

const newVm = (page: Page) => page.goto(page.url().replace(/#.*/, "") + "#/new");

async function importWithPlan(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  const plan = dialog.getByRole("region", { name: "Import plan" });
  await newVm(page);
  await button(page, "Import a server").click();
  await dialog.getByLabel("File").setInputFiles(`${ova}.gz`);
  await plan.getByText("192 MiB", { exact: true }).waitFor();
  await dialog.getByLabel("File").setInputFiles(ova.replace(/server.ova$/, "shop.ova"));
  await dialog.getByText(/asks for 640 CPUs/).waitFor();
  assert.ok(await button(dialog, "Import").isDisabled());

  await dialog.getByRole("spinbutton", { name: "CPUs" }).fill("1");
  await plan.getByText("Was behind NAT").waitFor();
  await plan.getByText("No machine can run this VM").waitFor();
  await dialog.getByRole("checkbox", { name: "Allow emulation" }).check();
  await dialog.getByLabel("System disk").selectOption("shop-system.raw");
  await plan.getByText("shop-system.raw, 2 MiB (your choice)").waitFor();
  await plan.getByText("This VM will run on n1").scrollIntoViewIfNeeded();
  await checkScreen(page, "import-plan");

  await confirm(page, "Import");
  const { disk_bytes, data_disks, lan } = await vm("shop");
  assert.deepEqual([disk_bytes, data_disks, Boolean(lan)], [2 << 20, [3 << 20], false]);
}

/** The pool changes during the upload, so the import fails although its placement was checked. */
async function retryAfterReload(page: Page): Promise<void> {
  const dialog = page.getByRole("dialog");
  let uploads = 0;
  await page.route(/\/web\/imports\/later\?/, async (route) => {
    if (route.request().method() === "PUT") {
      uploads++;
      await ppn("n1", "cordon", "n1");
      await button(dialog.locator("footer"), "Close").click();
    }
    await route.continue();
  });

  await newVm(page);
  await button(page, "Import a server").click();
  await dialog.getByLabel("File").setInputFiles(ova);
  await dialog.getByLabel("Name of the new VM").fill("later");
  await dialog.getByRole("checkbox", { name: "Allow emulation" }).check();
  await button(dialog, "Import").click();
  await page.getByText("Could not import later").waitFor();

  await page.reload();
  assert.match(await page.locator(".imports").getByRole("alert").innerText(), /^no machine can/i);
  await ppn("n1", "uncordon", "n1");
  await page.emulateMedia({ colorScheme: "dark" });
  await button(page, "Try again: later").click();
  await checkScreen(page, "import-again");
  await confirm(page, "Try again");
  assert.deepEqual([(await vm("later")).vcpus, uploads], [2, 1]);
}

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  const mac = dialog.getByRole("textbox", { name: "MAC address" });
  await page.getByRole("link", { name: "Settings" }).waitFor();

  await here.step("the files of an OVF export are imported with its settings", async () => {
    await newVm(page);
    await button(page, "Import a server").click();
    await dialog.getByLabel("File").setInputFiles(["vmdk", "ovf"].map((ending) => ova.replace(/ova$/, ending)));
    for (const name of ["Connect to the office network", "Thin disk", "Allow emulation"])
      await dialog.getByRole("checkbox", { name }).check();
    await checkScreen(page, "import");
    await confirm(page, "Import");
    const { vcpus, lan_mac, thin } = await vm("server");
    assert.deepEqual([vcpus, lan_mac, thin], [2, MAC, true]);
  });

  await here.step("a clone cannot have the same MAC address", async () => {
    await chooseFromMenu(page, "Clone");
    await mac.fill(MAC);
    await button(dialog, "Clone").click();
    await dialog.getByText(/in use by server/).waitFor();
    await checkScreen(page, "clone");
    await button(dialog, "Cancel").click();
  });

  await here.step("it gets another address and a rescue ISO", async () => {
    await openTab(page, "Details");
    await button(page, "Change the LAN interface").click();
    await mac.fill("02-00-00-00-00-AA");
    await confirm(page, "Save");
    await page.getByText(/will have the MAC address 02:00:00:00:00:aa/).waitFor();
    await button(page, "Insert into the first drive").click();
    await confirm(page, "Insert");
    await page.getByText(/boots from rescue.iso/).waitFor();
    await checkScreen(page, "rescue");
    assert.equal((await vm("server")).rescue, true);
  });

  await here.step("the plan of an OVA follows the form, before the upload", () => importWithPlan(page));

  await here.step("a failed import is retried without its dialog, its tab or a second upload", () => retryAfterReload(page));

  await here.step("an OVA that is added as an image offers its settings", async () => {
    await newVm(page);
    await emptySystem(page);
    await button(page, "Add a disk or an ISO").click();
    await dialog.getByLabel("File").setInputFiles(ova);
    await confirm(page, "Upload");
    await checkScreen(page, "offer");
    await button(page, "Use these settings").click();
    const body = await posted(page, "Create VM", "/v1/vms");
    assert.deepEqual([body.vcpus, body.memory_bytes, body.mac], [2, 192 << 20, MAC]);
  });

  await here.step("a rented machine, and another Compose project, need the owner's consent", () => consents(here));
});
