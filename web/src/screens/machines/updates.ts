// A machine's pending updates, in words. Pure.
import type { Updates } from "../../api/types";
import { count, duration } from "../../lib/format";

/** Debian publishes new lists every few days, so apt has not looked for updates if its own are older. */
const STALE_MS = 14 * 24 * 3600_000;

/** Nothing if it is up to date, or if nothing is known. */
export function updatesText(updates: Updates | undefined, now: number): string | undefined {
  if (updates === undefined) return undefined;
  const { pending, security, lists_unix_ms: date } = updates;
  if (pending > 0) return `${count(pending, "update")}${security > 0 ? `, ${security} for security` : ""}`;
  return now - date > STALE_MS ? `Updates not checked for ${duration(now - date)}` : undefined;
}
