// Tests the release feed against the stand-in, as a step of story.ts. feed.ts tests a real release feed.
import assert from "node:assert/strict";
import { join } from "node:path";
import { SIZES } from "../lib/chromium.ts";
import { button, checkScreen, posted, type Visit } from "../lib/lab.ts";
import { makeScene, readyFeed } from "../stand-in/scenes.ts";
import { StandIn } from "../stand-in/stand-in.ts";
import { go } from "../lib/steps.ts";

export async function releases(here: Visit): Promise<void> {
  const standIn = new StandIn(makeScene("three"), join(process.env.PPN_BIN ?? "", "../share/ppn/web"));
  const feed = readyFeed();
  for (const machine of standIn.scene.machines) machine.os = { release: "0123456789abcdef", packages_unix_ms: Date.now() };
  try {
    const page = await here.open(`${await standIn.listen()}#/settings/releases`, { viewport: SIZES.phone });
    await button(page, "Follow a feed").click();
    await page.getByLabel("Address").fill(` ${feed.url} `);
    await page.getByLabel("Public key").fill(`${feed.key}\n`);
    assert.deepEqual(await posted(page, "Follow", "/v1/upgrade/feed"), { url: feed.url, key: feed.key });
    await button(page, "Cancel").click();

    standIn.scene.feed = { ...feed, state: "downloading", downloaded_bytes: feed.release.bytes / 4 };
    await go(page, "Home");
    await page.locator('[aria-label="Downloading"][aria-valuenow="25"]').waitFor();
    standIn.scene.feed = feed;
    const notes = page.getByRole("region", { name: "What is new" });
    assert.equal(await notes.textContent(), feed.release.notes);
    assert.equal(await notes.locator("*").count(), 0);
    await page.getByText("4 packages change, including the Linux kernel").click();
    await page.getByRole("row", { name: "<b>bold</b> not installed 1" }).waitFor();
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), "the release is wider than a phone");
    await checkScreen(page, "release-phone");
    assert.deepEqual(await posted(page, "Approve and upgrade", "/v1/upgrade"), { release: feed.release.sha256, offered: true });

    standIn.right = "operate";
    await page.reload();
    await page.getByText("until the owner approves the release").waitFor();
    assert.equal(await button(page, "Approve and upgrade").count(), 0);
    await page.close();
  } finally {
    standIn.close();
  }
}
