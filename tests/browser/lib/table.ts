// Operates the table that all lists share.
import type { Page } from "playwright-core";
import { button } from "./lab.ts";

export const rowTick = (page: Page, name: string) => page.getByRole("checkbox", { name: `Select ${name}`, exact: true });
export const bulkButton = (page: Page, name: string) => button(page.getByRole("group", { name: "Actions for the selection" }), name);

export async function rowAction(page: Page, row: string, action: string): Promise<void> {
  await button(page, `Actions for ${row}`).click();
  await page.getByRole("menuitem", { name: action, exact: true }).click();
}

/** Waits until a bulk action has finished, and returns each row's name and result, such as "web Started". */
export async function results(page: Page): Promise<string[]> {
  await button(page.getByRole("dialog"), "Done").waitFor();
  const rows = page.getByRole("list", { name: "Results" }).getByRole("listitem");
  return rows.evaluateAll((all) => all.map((row) => [...row.querySelectorAll("strong, .badge")].map((part) => part.textContent).join(" ")));
}
