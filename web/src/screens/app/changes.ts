// The change log of shared folders: its searches and its entries. Pure.
import { dateTime } from "../../lib/format.ts";
import { type Item, type ReadOptions, split } from "./states.ts";
import { type Entry, factOf } from "./status.ts";

/** What the search form holds. An empty value does not restrict the search. Times are those of a datetime-local input. */
export interface Filter {
  search: string;
  login: string;
  change: string;
  since: string;
  until: string;
}

export const NO_FILTER: Filter = { search: "", login: "", change: "", since: "", until: "" };
export const CHANGE_OPTIONS = [
  ["", "Any change"],
  ["created", "Created"],
  ["changed", "Changed"],
  ["renamed", "Renamed or moved"],
  ["deleted", "Deleted"],
] as const;

const LAST_SECOND = 59;

export const textOf = (entry: Entry, name: string): string => String(factOf(entry, name)?.value ?? "");
export const timeOf = (entry: Entry, name: string): string => dateTime(1000 * Number(factOf(entry, name)?.value ?? 0));

/** The period includes all of its last minute. */
export function logOptions({ since, until, ...texts }: Filter, cursor?: string): ReadOptions {
  const seconds = (time: string, added: number) => time && String(Math.max(new Date(time).getTime() / 1000 + added, 0));
  return { ...texts, since: seconds(since, 0), until: seconds(until, LAST_SECOND), cursor };
}

/** Where the file of an entry can be opened as it was before the change, if a version has it. */
export function versionBefore(entry: Entry): { item: Item; version: string } | undefined {
  const version = textOf(entry, "version");
  return version ? { item: split(textOf(entry, "version-path")), version } : undefined;
}

export function gapPeriod(gap: Entry): string {
  const period = factOf(gap, "since") ? `${timeOf(gap, "since")} to ${timeOf(gap, "time")}` : `Before ${timeOf(gap, "time")}`;
  return [period, textOf(gap, "login")].filter(Boolean).join(" · ");
}
