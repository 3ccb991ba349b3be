// Describes whether the pool could destroy a destination's backups. Pure.
import type { BackupProtection } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";

export function protectionShown({ kind, locked_until_unix_ms: until }: BackupProtection): Shown {
  if (kind === "locked") return { tone: "good", word: `Locked until ${dateTime(until)}` };
  if (kind === "append-only") return { tone: "good", word: "Append-only" };
  if (kind === "offline") return { tone: "good", word: "Offline" };
  if (kind === "deletable") return { tone: "quiet", word: "Can be deleted from this pool" };
  return { tone: "warn", word: "Protection unknown" };
}

/** Whether the bucket has locks that are worth showing or extending. */
export const hasLocks = (protection: BackupProtection | undefined): boolean =>
  protection?.kind === "locked" || protection?.reason === "lock-expired";

export const lockText = (until: number | undefined): string => (until ? `locked until ${dateTime(until)}` : "no known lock");
