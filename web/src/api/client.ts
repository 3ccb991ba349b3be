// Sends requests to ppn-web, which forwards those under /v1 to the daemon. Every failure is thrown as an ApiError.
import { newId } from "../lib/id.ts";
import { LineReader } from "./lines.ts";
import { sign } from "./passkey.ts";
import type { Advice, Answer, Failure, Step, Task } from "./schema.ts";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

export class ApiError extends Error implements Failure {
  readonly code: string;
  readonly status: number;
  readonly next?: Step;
  readonly other?: Step;
  readonly cause_code?: string;

  /** `status` is 0 if there was no response, or if the error arrived inside a stream. */
  constructor(code: string, message: string, status = 0, advice: Advice = {}) {
    super(message);
    this.code = code;
    this.status = status;
    this.next = advice.next;
    this.other = advice.other;
    this.cause_code = advice.cause_code;
  }
}

const failed = (failure: Failure, status = 0) => new ApiError(failure.code, failure.message, status, failure);

const offline = () =>
  new ApiError(
    "offline",
    "The machine that serves the web UI did not respond. If you were making a change, check Activity before trying again.",
  );

export function toError(thrown: unknown): ApiError {
  if (thrown instanceof ApiError) return thrown;
  return new ApiError("page", thrown instanceof Error ? thrown.message : String(thrown));
}

/** The status of a request that must use HTTPS. */
export const UPGRADE_REQUIRED = 426;

let token = "";
let onRefused = (): void => undefined;

/** `refused` is called when ppn-web no longer accepts the token. */
export function setToken(value: string, refused: () => void): void {
  token = value;
  onRefused = refused;
}

let onWarning: (text: string, advice?: Advice) => void = () => undefined;

/** `warn` is called when a change has succeeded but has not reached the VM's replica. */
export function setReplicaWarning(warn: typeof onWarning): void {
  onWarning = warn;
}

function warned<T>(answer: T): T {
  const body = answer as { copy_warning?: unknown; copy_warning_advice?: Advice } | null | undefined;
  if (typeof body?.copy_warning === "string") onWarning(body.copy_warning, body.copy_warning_advice);
  return answer;
}

/** A template tag that escapes each value in a path: path`/v1/vms/${name}`. */
export function path(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

function refusal(status: number, text: string): ApiError {
  if ((status === 401 || status === UPGRADE_REQUIRED) && token !== "") onRefused();
  try {
    return failed((JSON.parse(text) as { error: Failure }).error, status);
  } catch {
    return new ApiError("http", `The request failed with HTTP status ${status}. Reload the page.`, status);
  }
}

/** Like `send`, but never prompts for the passkey. */
export async function ask(method: Method, url: string, body?: object, signal?: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = token === "" ? {} : { Authorization: `Bearer ${token}` };
  if (body !== undefined) headers["Content-Type"] = "application/json";
  const response = await fetch(url, { method, headers, body: JSON.stringify(body), signal, cache: "no-store" }).catch(() => {
    throw offline();
  });
  if (!response.ok) throw refusal(response.status, await response.text().catch(() => ""));
  return response;
}

let lastApproval: Promise<unknown> = Promise.resolve();

/** Signs the request with the passkey, and returns the request's response. A GET is only authorised, and must be sent again. */
async function approve(method: Method, target: string, body?: object, signal?: AbortSignal): Promise<Response> {
  const { nonce, id } = await request<Answer<"passkey_nonce">>("POST", "/v1/passkey/nonces", { method, target }, signal);
  const asked = { nonce, method, target, body: body === undefined ? "" : JSON.stringify(body) };
  return ask("POST", "/v1/passkey/approvals", { ...asked, ...(await sign(id, asked, signal)) }, signal);
}

/** A passkey cannot sign an upload, so it approves the upload's path beforehand. */
export async function approveUpload(target: string, signal?: AbortSignal): Promise<void> {
  const signed = () => approve("PUT", target, undefined, signal);
  await (lastApproval = lastApproval.then(signed, signed));
}

/** Returns the raw response, for bodies that are not JSON. Prompts for the passkey if the route requires it. */
export function send(method: Method, url: string, body?: object, signal?: AbortSignal): Promise<Response> {
  const plain = () => ask(method, url, body, signal);
  const ifUnsigned = (next: () => Promise<Response>) => (thrown: unknown) => {
    if (toError(thrown).code !== "signature" || location.protocol !== "https:" || url.startsWith("/v1/passkey")) throw thrown;
    return next();
  };
  // One approval covers every GET, so retry first: another request may have been approved while this one was queued.
  const signed =
    method === "GET"
      ? () => plain().catch(ifUnsigned(() => approve(method, url, body, signal).then(plain)))
      : () => approve(method, url, body, signal);
  // Approvals are queued, because a device has only one nonce and a browser shows only one prompt at a time.
  return plain().catch(ifUnsigned(() => (lastApproval = lastApproval.then(signed, signed))));
}

export async function request<T = unknown>(method: Method, url: string, body?: object, signal?: AbortSignal): Promise<T> {
  const response = await send(method, url, body, signal);
  return warned(
    (await response.json().catch(() => {
      throw offline();
    })) as T,
  );
}

/** For polling, which must not prompt for the passkey. Fails with the code "signature" if the passkey is required. */
export async function getWithoutPrompt<T>(url: string, signal?: AbortSignal): Promise<T> {
  return (await (await ask("GET", url, undefined, signal)).json()) as T;
}

/** Calls `onLines` with the lines of each chunk, until the stream ends. */
export async function readLines<T>(response: Response, onLines: (lines: T[]) => void): Promise<void> {
  const reader = response.body?.getReader();
  const lines = new LineReader();
  if (reader === undefined) return;
  try {
    for (let done = false; !done;) {
      let read: object[];
      try {
        const chunk = await reader.read();
        done = chunk.done;
        read = chunk.done ? lines.end() : lines.push(chunk.value);
      } catch {
        throw offline();
      }
      onLines(read as T[]);
    }
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

/** Sends a request whose response is a stream of JSON lines, and returns the last line. Throws if a line has "error". */
export async function stream<T extends object>(
  method: Method,
  url: string,
  body: object | undefined,
  onLine: (line: T) => void,
  signal?: AbortSignal,
): Promise<T> {
  let last: T | undefined;
  await readLines<T & { error?: Failure }>(await send(method, url, body, signal), (lines) => {
    for (const line of lines) {
      if (line.error !== undefined) throw failed(line.error);
      last = line;
      onLine(line);
    }
  });
  if (last === undefined) throw offline();
  return last;
}

/** Runs one of the ppn commands that ppn-web allows. `notes` is the end of the command's standard error. */
export async function commandWithNotes<T = unknown>(
  name: string,
  fields: object = {},
  onProgress?: (text: string, percent?: number) => void,
  signal?: AbortSignal,
): Promise<{ result: T; notes: string }> {
  const last = await stream<{ progress?: string; percent?: number; done?: boolean; result: T; notes?: string }>(
    "POST",
    path`/web/commands/${name}`,
    fields,
    (line) => {
      if (line.progress !== undefined) onProgress?.(line.progress, line.percent);
    },
    signal,
  );
  if (last.done !== true) throw offline();
  return { result: warned(last.result), notes: last.notes ?? "" };
}

export const command = async <T = unknown>(...call: Parameters<typeof commandWithNotes>): Promise<T> =>
  (await commandWithNotes<T>(...call)).result;

/** Uploads a file, and returns the last line of the response. This uses XMLHttpRequest, because fetch() does not report progress. */
export function upload<T>(url: string, file: Blob, onSent: (bytes: number) => void, signal?: AbortSignal): Promise<T> {
  return new Promise<string>((resolve, reject) => {
    const xhr = new XMLHttpRequest();
    xhr.open("PUT", url);
    xhr.setRequestHeader("Authorization", `Bearer ${token}`);
    xhr.setRequestHeader("Content-Type", "application/octet-stream");
    xhr.upload.onprogress = (event) => onSent(event.loaded);
    xhr.onload = () => {
      if (xhr.status === 200) resolve(xhr.responseText);
      else reject(refusal(xhr.status, xhr.responseText));
    };
    xhr.onerror = () => reject(offline());
    xhr.onabort = () => reject(new ApiError("cancelled", "The upload was cancelled."));
    signal?.addEventListener("abort", () => xhr.abort());
    xhr.send(file);
  }).then((text) => {
    const last = new LineReader().push(new TextEncoder().encode(`${text}\n`)).pop() as (T & { error?: Failure }) | undefined;
    if (last === undefined) throw offline();
    if (last.error !== undefined) throw failed(last.error);
    return last;
  });
}

/** Waits for a task on any node to finish. Throws unless the task succeeds. */
export async function followTask(task: Task, onUpdate?: (task: Task) => void, signal?: AbortSignal): Promise<Task> {
  onUpdate?.(task);
  const url = path`/v1/tasks/${task.id}?follow=true&node=${task.node_id}`;
  const last = task.finished ? task : (await stream<Answer<"task">>("GET", url, undefined, (line) => onUpdate?.(line.task), signal)).task;
  if (!last.finished) throw offline();
  if (last.state !== "done") throw failed(last.error ?? { code: last.state, message: "The task was cancelled." });
  warned(last.result);
  return last;
}

/** Starts a task with a new ID, and waits for it to finish. */
export async function runTask(url: string, body: object = {}, onUpdate?: (task: Task) => void, signal?: AbortSignal): Promise<Task> {
  const { task } = await request<Answer<"task">>("POST", url, { id: newId(), ...body });
  return followTask(task, onUpdate, signal);
}

/** Returns the URL of a ppn-web WebSocket, with a ticket that is valid for one connection. */
export async function socketUrl(url: string): Promise<string> {
  const { ticket } = await request<{ ticket: string }>("POST", "/web/tickets", {});
  return `${location.origin.replace(/^http/, "ws")}${url}?ticket=${encodeURIComponent(ticket)}`;
}
