// How every story uses the tabs and the menu of a VM's page.
import type { Locator, Page } from "playwright-core";

type TabText = "Files" | "Administration" | "Overview" | "Console" | "Protection" | "Details";

export const tab = (page: Page, name: TabText): Locator =>
  page.getByRole("navigation", { name: "Tabs" }).getByRole("link", { name, exact: true });
export const menuButton = (page: Page): Locator => page.getByRole("button", { name: /^More actions for / });

export async function openTab(page: Page, name: TabText): Promise<void> {
  await tab(page, name).click();
  await tab(page, name).and(page.locator("[aria-current]")).waitFor();
}

/** Waits until the item is offered and enabled. */
export async function chooseFromMenu(page: Page, name: string): Promise<void> {
  await menuButton(page).click();
  await page.getByRole("menuitem", { name, exact: true }).click();
}
