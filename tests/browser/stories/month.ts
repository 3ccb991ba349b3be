// The steps of tests/system/web/month. Each depends on the earlier ones, and the arguments select which ones run.
import { visit } from "../lib/lab.ts";
import { alerts, backups, devices, images, phone, destinations } from "./month-care.ts";
import { CHOSEN } from "./month-tools.ts";
import {
  cancel,
  changes,
  consoles,
  replica,
  download,
  firstVm,
  insert,
  iso,
  lost,
  move,
  ports,
  power,
  snapshots,
  trash,
} from "./month-vms.ts";

const PARTS = {
  firstVm,
  consoles,
  download,
  power,
  snapshots,
  changes,
  move,
  replica,
  ports,
  iso,
  insert,
  trash,
  backups,
  destinations,
  alerts,
  images,
  devices,
  phone,
  cancel,
  lost,
};

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await page.locator("h1").waitFor();
  for (const [name, part] of Object.entries(PARTS))
    if (CHOSEN.length === 0 || CHOSEN.includes(name)) await here.step(name, () => part(page, here));
});
