// The versions and alarms of shared folders, as the app reports them. Pure.
import { type AppStatus, type Entry, factOf, factText, isActive, type Job } from "./status.ts";

const RECENT_MS = 24 * 3_600_000;

export const offers = (status: AppStatus | undefined, action: string) => status?.actions.find(({ name }) => name === action);
export const alarmsOf = (status: AppStatus | undefined): Entry[] => status?.entries.filter(({ kind }) => kind === "alarm") ?? [];
export const foldersOf = ({ facts = [] }: Entry): string[] => facts.filter(({ name }) => name === "folder").map(factText);

export function loginState(status: AppStatus | undefined, login: string): "active" | "suspended" | "removed" {
  const entry = status?.entries.find(({ kind, name }) => kind === "login" && name === login);
  if (entry === undefined) return "removed";
  return factOf(entry, "suspended") ? "suspended" : "active";
}

/** The newest rollback or purge, while it is running and for a day afterwards. */
export function recentJob(status: AppStatus | undefined, now: number): Job | undefined {
  const job = status?.jobs.find(({ kind }) => kind === "version");
  return job && (isActive(job) || now - 1000 * Number(factOf(job, "started")?.value) < RECENT_MS) ? job : undefined;
}

export const suspendedLogins = (status: AppStatus | undefined): Entry[] =>
  status?.entries.filter((entry) => entry.kind === "login" && factOf(entry, "suspended")) ?? [];
