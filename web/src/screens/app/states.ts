// The states of a shared folder or file over time, and the requests that read them. Pure.
import { path } from "../../api/client.ts";
import type { Answer, BackupDestination } from "../../api/schema.ts";
import { timelineOf } from "../../lib/backups.ts";
import { dayTitle, type Moment, newestFirst } from "../recover/moments.ts";
import { damageMark } from "../recover/sources.ts";
import { type Entry, factOf } from "./status.ts";

/** The API's limits for a request's path and query, and for every parameter except "path". */
const TARGET_MAX = 1000;
const PARAMETER_BYTES_MAX = 80;
/** A fetched backup is labelled with this many digits of its ID. */
const LABEL_LENGTH = 16;

/** A file or folder: the name of its shared folder, followed by the names below that. */
export type Item = readonly string[];

/** An earlier state has either a version or a backup. */
export interface State extends Moment {
  version?: string;
  backup?: { id: string; destination: string };
}

export interface ReadOptions {
  version?: string;
  backup?: string;
  search?: string;
  recursive?: boolean;
  login?: string;
  change?: string;
  since?: string;
  until?: string;
  cursor?: string;
}

export const split = (text: string): string[] => text.split("/").filter(Boolean);
export const itemFields = ([name = "", ...below]: Item) => ({ name, path: below.join("/") });
export const sourceFields = ({ version, backup }: State): ReadOptions =>
  backup ? { backup: backup.id.slice(0, LABEL_LENGTH) } : { version };

/** Returns undefined if the request does not fit into a URL. */
export function readUrl(vm: string, action: string, item: Item, options: ReadOptions): string | undefined {
  const given = Object.entries(options).flatMap(([key, value]) => (value ? [[key, String(value)] as const] : []));
  const url =
    path`/v1/vms/${vm}/app/${action}?path=${item.join("/") || "/"}` + given.map(([key, value]) => path`&${key}=${value}`).join("");
  const fits = url.length <= TARGET_MAX && given.every(([, value]) => new TextEncoder().encode(value).length <= PARAMETER_BYTES_MAX);
  return fits ? url : undefined;
}

/** A version's ID is its time in Unix seconds. */
export const versionState = (version: string): State => ({
  id: version,
  unixMs: 1000 * Number(version),
  source: "Previous version",
  version,
});

/** Lists the versions, newest first as the app does. A file that did not change is listed only once for each day. */
export function versionStates(versions: readonly Entry[], now: number): State[] {
  const savedAt = (version: Entry | undefined) => 1000 * Number(factOf(version ?? {}, "saved")?.value ?? 0);
  return versions.flatMap((version, index): State[] => {
    const mark = factOf(version, "before-alarm") && { tone: "good" as const, text: "Before the mass change" };
    const unixMs = savedAt(version);
    if (!mark && factOf(version, "repeated") && dayTitle(unixMs, now) === dayTitle(savedAt(versions[index - 1]), now)) return [];
    return [{ id: version.name, unixMs, source: "Previous version", mark, version: version.name }];
  });
}

export function backupStates(
  vm: string,
  { key, location }: BackupDestination,
  { backups }: Pick<Answer<"backups">, "backups">,
  named: boolean,
): State[] {
  const source = named ? `Backup on ${location}` : "Backup";
  return backups
    .filter((backup) => timelineOf(backup) === vm)
    .map((backup) => ({
      id: `${key}/${backup.id}`,
      unixMs: backup.time_unix_ms,
      source,
      mark: damageMark(backup),
      backup: { id: backup.id, destination: key },
    }));
}

/** The version from before a mass change, or else the newest version, or else the newest backup, if possible an undamaged one. */
export function suggestedState(states: readonly State[]): State | undefined {
  const sorted = newestFirst(states);
  const versions = sorted.filter(({ version }) => version);
  return versions.find(({ mark }) => mark) ?? versions[0] ?? sorted.find(({ mark }) => !mark) ?? sorted[0];
}

/** Given where an item is on the VM's disk, returns the names that lead to its shared folder. */
export const diskFolder = (item: Item, diskPath: string): string[] => split(diskPath).slice(0, split(diskPath).length - item.length + 1);

export const onDisk = (folder: readonly string[], item: Item): string => `/${[...folder, ...item.slice(1)].join("/")}`;
