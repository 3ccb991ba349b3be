// Describes a machine's pending updates. Pure.
import type { Os, Updates } from "../../api/schema.ts";
import { count, duration } from "../../lib/format.ts";

/** Debian publishes new package lists every few days, so older lists mean that apt has not checked for updates. */
const STALE_MS = 14 * 24 * 3600_000;

/** Returns undefined if the machine is up to date or its state is unknown. */
export function updatesText(updates: Updates | undefined, now: number): string | undefined {
  if (updates === undefined) return undefined;
  const { pending, security, lists_unix_ms: date } = updates;
  if (pending > 0) return `${count(pending, "update")}${security > 0 ? `, ${security} for security` : ""}`;
  return now - date > STALE_MS ? `Updates not checked for ${duration(now - date)}` : undefined;
}

const DAY_MS = 24 * 3600_000;
const daysOld = (os: Os, now: number) => Math.max(0, Math.floor((now - os.packages_unix_ms) / DAY_MS));

/** Debian publishes security fixes for the kernel or QEMU about once a month. */
export const packagesAreOld = (os: Os | undefined, now: number): boolean => os !== undefined && daysOld(os, now) > 30;
export const packagesText = (os: Os, now: number): string => `Packages ${count(daysOld(os, now), "day")} old`;
