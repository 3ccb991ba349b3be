// Describes a destination's verification results, and the gaps that a restore left. Pure.
import type { BackupVerification, TaskResult } from "../../api/schema.ts";
import { ago, bytes, count, GIB, MIB } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";

export type Damage = NonNullable<TaskResult["damage"]>;

export function verdict(state: BackupVerification): Shown {
  const affected = state.damaged_backups + state.lost_backups;
  if (state.suspect) return { tone: "bad", word: "Backups are suspect" };
  if (affected > 0) return { tone: "bad", word: count(affected, "damaged backup") };
  if (state.note !== "") return { tone: "warn", word: "Verification failed" };
  if (state.repaired_files > 0) return { tone: "good", word: `${count(state.repaired_files, "file")} repaired` };
  return state.verified_unix_ms === 0 ? { tone: "quiet", word: "Not verified yet" } : { tone: "good", word: "No damage found" };
}

export function summary(state: BackupVerification, now: number): string {
  const { verified_unix_ms: verified, limit_bytes: limit, rotation_weeks: weeks } = state;
  return [
    state.suspect && "PPN found damaged data here. Until the backups have been checked, none of them counts as good and none is deleted.",
    verified > 0 && `Read ${bytes(state.read_bytes)} of ${bytes(state.total_bytes)} ${ago(verified, now)}.`,
    limit === 0 && "Weekly verification is off.",
    limit !== null && limit > 0 && `Limited to ${bytes(limit)} a week.`,
    weeks > 1 && `Reading everything takes ${weeks} weeks.`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** The choices for the weekly limit. They include the current one, which the CLI may have set to any size. */
export function limitOptions({ limit_bytes: limit }: BackupVerification): [string, string][] {
  const sizes = [...new Set([256 * MIB, GIB, 5 * GIB, 20 * GIB, 100 * GIB, limit ?? 0])].filter((size) => size > 0).sort((a, b) => a - b);
  const limited = sizes.map((size): [string, string] => [String(size), bytes(size)]);
  return [["default", "Default"], ...limited, ["null", "Unlimited"], ["0", "Turn off weekly verification"]];
}

export const limitChoice = (state: BackupVerification): string => (state.default_limit ? "default" : String(state.limit_bytes));

export const limitBody = (choice: string): object =>
  choice === "default" ? {} : { limit_bytes: choice === "null" ? null : Number(choice) };

export const gapLines = ({ gaps, lost_files: files }: Damage): string[] => [
  ...gaps.map((gap) => `${Math.ceil(gap.bytes / MIB)} MiB at offset ${gap.offset / MIB} MiB`),
  ...files.map((file) => (file === "tpm-state" ? "The TPM state" : "The UEFI variables")),
];
