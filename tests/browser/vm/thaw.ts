// The frozen VM "web" is thawed in the web UI; tests/system/failover/restart-elsewhere-force starts it.
import { assertAccessible, button, confirm, visit } from "../lib/lab.ts";
import { openThaw, THAW } from "../lib/steps.ts";

await visit("n1", async (here) => {
  const page = await here.open(await here.link());
  await here.step("Thaw", async () => {
    await openThaw(page, "web");
    await assertAccessible(page);
    await confirm(page, THAW);
    await button(page, "Thaw").waitFor({ state: "detached" });
  });
});
