// The pictures of the README, from a real lab. tools/screenshots calls it.
import { join } from "node:path";
import { launch, settled } from "./chromium";
import { routeOf, served } from "./served";

const [root = "", out = "", ppn = "", socket = ""] = process.argv.slice(2);
const browser = await launch();
try {
  const page = await browser.newPage({ viewport: { width: 1200, height: 830 }, reducedMotion: "reduce" });
  page.setDefaultTimeout(120_000);
  await served(ppn, socket, root, async (link) => {
    await page.goto(link);
    await page.getByRole("heading", { name: "You can lose any one machine" }).waitFor();
    await page.getByText("not known").first().waitFor({ state: "detached" });
    await page.screenshot({ path: join(out, "home.png") });

    await page.setViewportSize({ width: 1200, height: 670 });
    await page.emulateMedia({ colorScheme: "dark" });
    await page.goto(routeOf(link, "vms/web/console"));
    await page.locator(".xterm").waitFor();
    await settled(page);
    await page.screenshot({ path: join(out, "vm.png") });
  });
} finally {
  await browser.close();
}
