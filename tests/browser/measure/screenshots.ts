// Takes a screenshot of each screen in each of the stand-in's scenes, and reports any faults. tools/screenshots runs this.
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Page } from "playwright-core";
import { violations } from "../lib/axe.ts";
import { drawn, launch, settled, type Size, SIZES } from "../lib/chromium.ts";
import { makeScene, type SceneName, uuid } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";

const EVERYWHERE = ["", "folders", "people", "vms", "machines", "activity", "new", "backups", "recover", "settings"];
const VM_DIALOGS = ["Take snapshot", "Resize", "Move", "Clone", "Rename", "Options", "Attach a USB device", "Add notes", "Remove"];
const MACHINE_DIALOGS = ["Run the checks", "View log", "Move all VMs", "Reboot", "Public address", "Permissions", "Revoke"];
const SETTINGS = ["https", "alerts", "encryption", "images", "releases", "time-zone", "trash"];
/** Each entry is a route, followed by any controls to press, each after a "!". The prefix "look:" selects view-only access. */
const SHOTS: Record<SceneName, string[]> = {
  empty: [...EVERYWHERE, "!Add a machine", "recover/everything"],
  three: [
    ...EVERYWHERE,
    "machines/attic",
    "vms/web",
    "vms/web!More actions",
    ...VM_DIALOGS.map((item) => `vms/web!More actions!${item}`),
    "vms/web!Stop",
    "vms/web!Publish",
    "vms/web/console",
    "vms/web/screen",
    "vms/web/protection",
    "vms/web/details",
    "vms/web/details!Change network access",
    "vms/web/details!Change the LAN interface!Connect to the office network",
    "vms/files",
    "vms/files!Add a folder",
    "vms/files/details",
    "vms/nothing",
    "vms!Actions for web",
    "vms!Select all VMs",
    "vms!Select all VMs!Stop",
    "vms!Select all VMs!Start",
    "vms/wiki",
    "vms/wiki/details",
    `people/${"5f".repeat(8)}`,
    "activity/log",
    "people!Add a person",
    "!Search",
    "new!Import a server",
    ...SETTINGS.map((tab) => `settings/${tab}`),
    "settings!Add a device",
    "settings/alerts!Add a channel",
    "backups!Add a destination",
    "backups!Change the schedule",
    "recover/file",
    "recover/everything",
    "backups!Back up all VMs",
    "recover/vm",
    `recover/vm/${uuid(0)}`,
    `recover/vm/${uuid(0)}!Backup`,
    ...MACHINE_DIALOGS.map((button) => `machines/attic!${button}`),
    "machines/cellar!Change the VLANs",
    "machines!Self-test",
    "nowhere",
    "stale",
  ],
  hundred: ["", "people!Add a person"],
  large: [...EVERYWHERE, "vms?state=Running&sort=-machine", "machines/shop-30"],
  broken: [
    ...EVERYWHERE,
    "machines/attic",
    "machines/cellar",
    "vms/accounts",
    "recover/machine",
    "!Details",
    "!Fail over",
    "!Compare the words",
    "look:",
    "look:machines",
    "look:machines/cellar",
    "look:activity",
  ],
};
const APPEARANCES: [Size, "light" | "dark"][] = [
  ["desktop", "light"],
  ["desktop", "dark"],
  ["tablet", "light"],
  ["phone", "light"],
  ["phone", "dark"],
];

const {
  values,
  positionals: [root = "", out = "", only = ""],
} = parseArgs({ options: { axe: { type: "boolean" } }, allowPositionals: true });
const faults = new Set<string>();

async function inspect(page: Page, name: string): Promise<void> {
  if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) faults.add(`${name}: wider than the window`);
  if (values.axe) for (const violation of await violations(page)) faults.add(`${name}: ${violation}`);
}

/** Uses the keyboard, so that a control that needs a mouse fails the run. */
async function press(page: Page, name: string): Promise<void> {
  const within = (await page.getByRole("menu").count()) > 0 ? page.getByRole("menu") : page;
  const [item, button, box] = [
    within.getByRole("menuitem", { name }),
    within.getByRole("button", { name }),
    within.getByRole("checkbox", { name }),
  ];
  await item
    .or(button)
    .or(box)
    .or(within.locator("summary", { hasText: name }))
    .first()
    .press("Space");
  await drawn(page);
}

async function shoot(page: Page, standIn: StandIn, url: string, shot: string, viewOnly: [string, Size, "light" | "dark"][]): Promise<void> {
  const [route = "", ...controls] = shot.replace(/^look:/, "").split("!");
  standIn.right = shot.startsWith("look:") ? "look" : "owner";
  await page.goto("about:blank");
  await page.mouse.move(0, 0);
  await page.setViewportSize(SIZES[viewOnly[0]?.[1] ?? "desktop"]);
  await page.goto(`${url}#/${route === "stale" ? "" : route}`);
  await settled(page);
  standIn.setAway(route === "stale");
  for (const name of controls) await press(page, name);
  for (const [name, size, colorScheme] of viewOnly) {
    await page.setViewportSize(SIZES[size]);
    await page.emulateMedia({ colorScheme });
    await settled(page);
    await inspect(page, name);
    // Make the window as tall as the content, so that fixed elements appear where a user would see them.
    const height = controls.length === 0 ? await page.evaluate(() => document.documentElement.scrollHeight) : SIZES[size].height;
    await page.setViewportSize({ width: SIZES[size].width, height: Math.min(height, 2000) });
    await page.screenshot({ path: join(out, `${name}.png`) });
  }
  standIn.setAway(false);
}

const browser = await launch();
try {
  const page = await browser.newPage({ reducedMotion: "reduce" });
  page.on("pageerror", (error) => faults.add(`${page.url()}: ${error.message}`));
  for (const [scene, shots] of Object.entries(SHOTS)) {
    const standIn = new StandIn(makeScene(scene as SceneName), root);
    try {
      const url = await standIn.listen();
      for (const shot of shots) {
        const stem = `${scene}-${shot
          .replace(/(?<=^|:)(?=!|$)/, "home")
          .replace(/[^\w]+/g, "-")
          .toLowerCase()}`;
        const viewOnly = APPEARANCES.map((appearance): [string, ...typeof appearance] => [
          `${stem}-${appearance.join("-")}`,
          ...appearance,
        ]).filter(([name]) => new RegExp(only).test(name));
        if (viewOnly.length > 0) await shoot(page, standIn, url, shot, viewOnly);
      }
    } finally {
      standIn.close();
    }
  }
} finally {
  await browser.close();
}
for (const fault of faults) console.error(fault);
process.exitCode = faults.size > 0 ? 1 : 0;
