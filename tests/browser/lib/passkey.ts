import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { run } from "./lab.ts";

/** Uses `folder` as Chromium's home folder, and trusts the root.crt in it, because a passkey requires HTTPS. */
export async function trustRoot(folder: string): Promise<void> {
  const store = join(folder, ".pki", "nssdb");
  process.env.HOME = folder;
  mkdirSync(store, { recursive: true });
  await run("certutil", "-N", "-d", `sql:${store}`, "--empty-password");
  await run("certutil", "-A", "-d", `sql:${store}`, "-n", "ppn", "-t", "C,,", "-i", join(folder, "root.crt"));
}

/** Adds Chromium's virtual authenticator to the tab. The returned function sets whether the user can unlock it. */
export async function addAuthenticator(page: Page): Promise<(verified: boolean) => Promise<unknown>> {
  const session = await page.context().newCDPSession(page);
  await session.send("WebAuthn.enable");
  const { authenticatorId } = await session.send("WebAuthn.addVirtualAuthenticator", {
    options: { protocol: "ctap2", transport: "internal", hasResidentKey: true, hasUserVerification: true, isUserVerified: true },
  });
  return (isUserVerified) => session.send("WebAuthn.setUserVerified", { authenticatorId, isUserVerified });
}
