// tests/system/web/import-export: an unencrypted export and a disk image are added to a pool that encrypts new VMs.
import assert from "node:assert/strict";
import type { Vm } from "../../../web/src/api/schema.ts";
import { button, confirm, checkScreen, ppn, visit } from "../lib/lab.ts";

const file = process.argv.at(-1) ?? "";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  const dialog = page.getByRole("dialog");
  const consent = dialog.getByRole("checkbox", { name: "Import it without encryption" });
  let uploads = 0;
  page.on("request", (request) => {
    if (request.url().includes("/web/imports/copy?")) uploads++;
  });
  await page.getByRole("link", { name: "Settings" }).waitFor();
  await page.goto(page.url().replace(/#.*/, "") + "#/new");
  await button(page, "Import a server").click();

  await here.step("without consent, nothing is uploaded", async () => {
    await dialog.getByLabel("File").setInputFiles(file);
    await dialog.getByLabel("Name of the new VM").fill("copy");
    await dialog.getByRole("checkbox", { name: "Allow emulation" }).check();
    await consent.waitFor();
    await button(dialog, "Import").click();
    await dialog.getByText("New VMs are encrypted, but this export is not.").waitFor();
    await checkScreen(page, "import-export");
    assert.equal(uploads, 0);
  });

  await here.step("the consent does not carry over to another file", async () => {
    await consent.check();
    await dialog.getByLabel("File").setInputFiles(file.replace(/copy.ppnvm$/, "disk.raw"));
    await consent.waitFor({ state: "detached" });
  });

  await here.step("with consent, it becomes an unencrypted VM", async () => {
    await dialog.getByLabel("File").setInputFiles(file);
    await consent.check();
    await confirm(page, "Import");
    const { vms } = JSON.parse(await ppn("n1", "show", "copy", "--json")) as { vms: Vm[] };
    assert.deepEqual([vms.map(({ encrypted }) => Boolean(encrypted)), uploads], [[false], 1]);
  });

  await here.step("a disk becomes an image only with consent, which an ISO does not need", async () => {
    const plaintext = dialog.getByRole("checkbox", { name: "Store it without encryption" });
    const choose = dialog.getByLabel("File", { exact: true });
    const disk = file.replace(/copy.ppnvm$/, "disk.raw");
    let images = 0;
    page.on("request", (request) => {
      if (request.url().includes("/web/uploads/")) images++;
    });
    await page.goto(page.url().replace(/#.*/, "") + "#/settings/images");
    await button(page, "Add a disk or an ISO").click();
    await choose.setInputFiles({ name: "other.raw", mimeType: "application/octet-stream", buffer: Buffer.alloc(512) });
    await plaintext.check();
    await choose.setInputFiles({ name: "Setup.ISO", mimeType: "application/octet-stream", buffer: Buffer.alloc(512) });
    await plaintext.waitFor({ state: "detached" });

    await choose.setInputFiles(disk);
    await button(dialog, "Upload").click();
    await dialog.getByText("New VMs are encrypted, but images are not.").waitFor();
    await checkScreen(page, "image-consent");
    assert.equal(images, 0);

    await plaintext.check();
    await confirm(page, "Upload");
    assert.equal(images, 1);
    assert.match(await ppn("n1", "image", "ls"), /^disk /m);
  });
});
