// The imports of this device. The tab does the upload, and ppn-web does the rest, so neither depends on a dialog or a screen.
import { ApiError, path, request, toError, upload } from "../api/client.ts";
import type { Failure } from "../api/schema.ts";
import { Cell } from "../lib/cell.ts";
import { newId } from "../lib/id.ts";

/** An entry of /web/imports, which is a route of ppn-web and not of the API. */
export interface ImportJob {
  id: string;
  name: string;
  query: string;
  size_bytes: number;
  state: "uploading" | "running" | "failed" | "done";
  progress?: string;
  percent?: number;
  error?: Failure;
  notes?: string;
  /** The time until the upload expires. It is set only if the import can be retried. */
  kept_ms?: number;
  /** Only the tab that uploads the file knows this. */
  sent_bytes?: number;
}

interface Listing {
  imports: ImportJob[];
  may_add: boolean;
}

const POLL_MS = 1000;
const LOST: Failure = {
  code: "closed",
  message: "The import was cancelled in another tab, or the web UI was restarted. If the VM is not listed, import the file again.",
};

export const imports = new Cell<readonly ImportJob[]>([]);

export const isActive = ({ state }: ImportJob): boolean => state === "uploading" || state === "running";

/** The imports that only this tab can describe: its uploads, and the failures that ppn-web does not list. */
const local = new Map<string, ImportJob>();
const uploads = new Map<string, AbortController>();
let listed: ImportJob[] = [];
/** Counts the changes, so that a listing that was requested before one of them is discarded. */
let changes = 0;
let timer: ReturnType<typeof setTimeout> | undefined;

function publish(): void {
  imports.set([...listed.filter(({ id }) => !local.has(id)), ...local.values()]);
  if (timer !== undefined || !listed.some((job) => isActive(job) && !uploads.has(job.id))) return;

  timer = setTimeout(() => {
    timer = undefined;
    void refreshImports();
  }, POLL_MS);
}

function accept({ imports: jobs }: Listing): void {
  const isLost = (job: ImportJob) => job.state === "running" && !jobs.some(({ id }) => id === job.id);

  for (const job of listed.filter(isLost)) local.set(job.id, { ...job, state: "failed", error: LOST });
  // An upload can arrive even though its response does not.
  for (const { id, state } of jobs) if (state !== "uploading" && !uploads.has(id)) local.delete(id);
  listed = jobs;
  publish();
}

/** Never throws, because the frame already reports a lost connection. Polling continues while an import runs. */
export async function refreshImports(): Promise<void> {
  const before = changes;
  const listing = await request<Listing>("GET", "/web/imports").catch(() => undefined);

  if (listing && changes === before) accept(listing);
  else publish();
}

/** Call this before an upload, because a browser cannot read the refusal of a large one. */
export async function checkImportLimit(): Promise<void> {
  if (!(await request<Listing>("GET", "/web/imports")).may_add)
    throw new ApiError("busy", "Too many imports are unfinished. Wait for one, or discard its upload under Activity.");
}

const targetOf = (id: string, name: string, query: string) => `${path`/web/imports/${name}?keep=${id}`}&${query}`;
const warnBeforeLeaving = (event: Event) => event.preventDefault();

async function send(job: ImportJob, file: Blob, signal: AbortSignal): Promise<void> {
  const show = (news: Partial<ImportJob>) => {
    if (!signal.aborted) local.set(job.id, { ...job, ...news });
    publish();
  };

  show({ sent_bytes: 0 });
  const error = await upload(targetOf(job.id, job.name, job.query), file, (sent) => show({ sent_bytes: sent }), signal).then(
    () => undefined,
    toError,
  );
  changes++;
  uploads.delete(job.id);
  listed = listed.filter(({ id }) => id !== job.id);
  if (uploads.size === 0) removeEventListener("beforeunload", warnBeforeLeaving);

  if (error || signal.aborted) {
    show({ state: "failed", error });
    return;
  }
  local.delete(job.id);
  listed.push({ ...job, state: "running" });
  publish();
}

/** Starts the upload, and returns the ID of the import. */
export function startImport(name: string, query: string, file: Blob): string {
  const id = newId();
  const controller = new AbortController();

  uploads.set(id, controller);
  addEventListener("beforeunload", warnBeforeLeaving);
  void send({ id, name, query, size_bytes: file.size, state: "uploading" }, file, controller.signal);
  return id;
}

export async function retryImport(id: string, name: string, query: string): Promise<string> {
  const listing = await request<Listing>("POST", targetOf(id, name, query)).catch(async (thrown: unknown) => {
    await refreshImports();
    throw thrown;
  });

  changes++;
  accept(listing);
  return id;
}

/** Cancels the import, frees its upload and forgets its result. */
export async function removeImport(id: string): Promise<void> {
  uploads.get(id)?.abort();
  await request("DELETE", path`/web/imports/${id}`).catch((thrown: unknown) => {
    if (toError(thrown).code !== "not_found" && !local.has(id)) throw thrown;
  });

  changes++;
  local.delete(id);
  listed = listed.filter((job) => job.id !== id);
  publish();
}

/** Waits for the current attempt to end. Throws if it fails, and returns undefined if the import is removed. */
export async function resultOf(id: string): Promise<ImportJob | undefined> {
  const job = await new Promise<ImportJob | undefined>((resolve) => {
    const check = () => {
      const found = imports.value.find((other) => other.id === id);
      if (found && isActive(found)) return;
      stop();
      resolve(found);
    };
    const stop = imports.watch(check);
    check();
  });

  if (job?.error) throw new ApiError(job.error.code, job.error.message, 0, job.error);
  return job;
}
