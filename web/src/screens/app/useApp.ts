import { useEffect, useRef } from "preact/hooks";
import { ApiError, getWithoutPrompt, path, request } from "../../api/client.ts";
import type { Vm } from "../../api/schema.ts";
import { useLoad, useTick } from "../../store/hooks.ts";
import { type Item, itemFields, type ReadOptions, readUrl } from "./states.ts";
import { type AppStatus, type FieldValues, isActive } from "./status.ts";

/** Each request logs in to the guest over SSH, so the status is polled frequently only while a job is running. */
const IDLE_POLL_MS = 60_000;
const JOB_POLL_MS = 4000;

export type AppVm = Pick<Vm, "id" | "name" | "state" | "health" | "app_url" | "app_problems" | "usb_devices">;

export interface App {
  vm: AppVm;
  status: AppStatus | undefined;
  error: ApiError | undefined;
  reload: () => void;
  /** Prompts for the passkey, which polling never does. */
  unlock: () => Promise<void>;
  /** Runs an action, and returns its result. */
  act: <T = { message?: string }>(action: string, fields: FieldValues) => Promise<T>;
  /** Runs an action that only reads. */
  read: <T>(action: string, item: Item, options: ReadOptions, signal: AbortSignal) => Promise<T>;
}

export const forPerson = (person: string | undefined): string => (person === undefined ? "" : path`?person=${person}`);

/** The last status of each app, so that a screen still has its lists after the passkey's approval to read has expired. */
const lastStatus = new Map<string, AppStatus>();
let lastRead: Promise<unknown> = Promise.resolve();

/** A cancelled prompt ends in the error "signature", for which the screens offer the passkey again. */
function loadStatus(url: string, prompt: boolean, signal: AbortSignal): Promise<AppStatus> {
  const quietly = () => getWithoutPrompt<AppStatus>(url, signal);
  if (!prompt) return quietly();
  return request<AppStatus>("GET", url, undefined, signal).catch((thrown: unknown) => {
    if (thrown instanceof ApiError) throw thrown;
    return quietly();
  });
}

/** A GET needs the passkey once in five minutes. A POST needs it every time, but has no length limit. */
function readApp<T>(vm: string, action: string, item: Item, options: ReadOptions, signal: AbortSignal): Promise<T> {
  const url = readUrl(vm, action, item, options);
  if (url !== undefined) return request<T>("GET", url, undefined, signal);
  return request<T>("POST", path`/v1/vms/${vm}/app/${action}`, { fields: { ...itemFields(item), ...options } }, signal);
}

/**
 * `person` is the ID of the person who is using the web UI, or undefined for the owner. With `prompt`, the first request asks for the
 * passkey if there would otherwise be nothing to show.
 */
export function useApp(vm: AppVm, wanted: boolean, person?: string, { prompt = false } = {}): App {
  const route = path`/v1/vms/${vm.id}/app`;
  const url = route + forPerson(person);
  const cues = [vm.health, vm.app_problems?.map(({ code }) => code).join(), vm.usb_devices?.length];
  const key = wanted && vm.state === "running" ? url : null;
  const next = useRef({ prompts: prompt && !lastStatus.has(url), followsAction: false }).current;

  // The answer to `unlock` is used for the next load, because asking a busy guest a second time takes seconds.
  const unlocked = useRef<AppStatus | undefined>(undefined);

  const load = async (signal: AbortSignal) => {
    const { prompts } = next;
    next.prompts = false;
    const loaded = unlocked.current ?? (await loadStatus(url, prompts, signal));
    unlocked.current = undefined;
    lastStatus.set(url, loaded);
    return loaded;
  };
  const { data, error, reload } = useLoad(key, load, cues);
  const status = data ?? lastStatus.get(key ?? "");

  const tick = useTick(status?.jobs.some(isActive) ? JOB_POLL_MS : IDLE_POLL_MS);
  useEffect(() => {
    if (tick > 0) reload();
  }, [tick]);

  return {
    vm,
    status,
    error,
    // Approving an action does not renew the approval to read, without which its result would never appear.
    reload: () => {
      next.prompts ||= next.followsAction;
      next.followsAction = false;
      reload();
    },
    unlock: async () => {
      unlocked.current = await request<AppStatus>("GET", url);
      reload();
    },
    act: async <T>(action: string, fields: FieldValues) => {
      const answer = await request<T>("POST", route + path`/${action}` + forPerson(person), { fields });
      next.followsAction = true;
      return answer;
    },
    read: async <T>(action: string, item: Item, options: ReadOptions, signal: AbortSignal) => {
      // The guest runs one action at a time, and makes the second one wait for a whole second.
      const run = () => readApp<T>(vm.id, action, item, options, signal);
      const answer = await (lastRead = lastRead.then(run, run));
      if (error?.code === "signature") reload();
      return answer as T;
    },
  };
}
