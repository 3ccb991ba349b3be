// Loads the earlier states of a shared folder or file, and reads its contents in any state.
import { path, request, send, ApiError } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { save } from "../../lib/save.ts";
import { useLoad } from "../../store/hooks.ts";
import { type Listing, searchable } from "../shared/Files.tsx";
import { backupStates, diskFolder, type Item, onDisk, split, type State, versionStates } from "./states.ts";
import type { Entry } from "./status.ts";
import type { App } from "./useApp.ts";

interface VersionList {
  entries: Entry[];
  /** Where the item is on the VM's disk. */
  path: string;
}

export interface History {
  states: State[];
  /** Where the shared folder is in a backup. */
  folder: string[];
  loading: boolean;
  error: ApiError | undefined;
  /** Explains which states are missing from the list. */
  gaps: string[];
  reload: () => void;
}

/** Returns nothing for a destination that cannot be read, such as an unplugged disk. */
function listBackups(destination: string, signal: AbortSignal) {
  return request<Answer<"backups">>("GET", path`/v1/backups?place=${destination}`, undefined, signal).catch(() => undefined);
}

async function loadBackups(vm: string, signal: AbortSignal) {
  const { places } = await request<Answer<"backup_places">>("GET", "/v1/backup-places", undefined, signal);
  const lists = await Promise.all(places.map(async (where) => ({ where, answer: await listBackups(where.key, signal) })));
  return {
    states: lists.flatMap(({ where, answer }) => (answer ? backupStates(vm, where, answer, places.length > 1) : [])),
    gaps: lists.filter(({ answer }) => !answer).map(({ where }) => `The backups on ${where.location} cannot be read right now.`),
  };
}

/** `cue` changes whenever there may be new versions. */
export function useHistory(app: App, item: Item, cue?: unknown): History {
  const versions = useLoad(item.join("/"), (signal) => app.read<VersionList>("version-list", item, {}, signal), [cue]);
  const backups = useLoad(app.vm.id, (signal) => loadBackups(app.vm.id, signal));
  const { data } = versions;
  return {
    // Only the app knows where the item is in a backup, so backups are offered once it has answered.
    states: data ? [...versionStates(data.entries, Date.now()), ...(backups.data?.states ?? [])] : [],
    folder: diskFolder(item, data?.path ?? ""),
    loading: [versions, backups].some((one) => !one.data && !one.error),
    error: versions.error ?? backups.error,
    gaps: backups.data?.gaps ?? [],
    reload: () => [versions, backups].forEach((one) => one.reload()),
  };
}

/** The shared folders at one time. Without `state`, that is now. `folder` is that of the History which listed the state. */
export interface View {
  app: App;
  state: State | undefined;
  folder: string[];
}

const backupUrl = ({ id, destination }: NonNullable<State["backup"]>, route: string, file: string) =>
  path`/v1/backups/${id}/${route}?path=${file}&place=${destination}`;

/** Lists an item, or searches below it. The `path` of a search result is relative to the shared folder. */
export async function listItem({ app, state, folder }: View, item: Item, search: string, signal: AbortSignal): Promise<Listing> {
  const options = { version: state?.version, search: searchable(search), recursive: search !== "" };
  if (!state?.backup) return app.read<Listing>(state ? "version-files" : "folder-files", item, options, signal);

  const url = backupUrl(state.backup, "files", onDisk(folder, item)) + (search && path`&recursive=true&search=${options.search}`);
  const listing = await request<Listing>("GET", url, undefined, signal);
  const files = listing.files?.map((file) => ({ ...file, path: file.path && split(file.path).slice(folder.length).join("/") }));
  return { ...listing, files };
}

export async function downloadItem({ app, state, folder }: View, item: Item, isFolder: boolean): Promise<void> {
  const name = item.at(-1) ?? "";
  const url = state?.backup
    ? `${backupUrl(state.backup, "download", onDisk(folder, item))}&zip=true`
    : path`/v1/vms/${app.vm.id}/download?path=${item.join("/")}&version=${state?.version ?? "current"}`;
  const advice = state ? "If this happens again, choose another time." : "Someone may be saving it. Try again, or choose an earlier time.";
  const blob = await (await send("GET", url)).blob().catch(() => {
    throw new ApiError("io", `The download of ${name} was interrupted. ${advice}`);
  });
  save(blob, isFolder ? `${name}.zip` : name);
}
