// Checks a tab's accessibility with axe-core.
import type axe from "axe-core";
import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";

const SOURCE = readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");

/** Runs in the browser. */
async function audit(): Promise<string[]> {
  const checker = (window as unknown as { axe: typeof axe }).axe;
  const results = await checker.run({ resultTypes: ["violations"], preload: false, selectors: false });
  return results.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary ?? ""}`));
}

/** Returns one line for each violation of any rule. */
export async function violations(page: Page): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(SOURCE);
  return page.evaluate(audit);
}
