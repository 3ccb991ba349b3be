// The pool's state, built from events. Pure.
import type { HistoryEntry, Join, Machine, PoolEvent, Status, Task, Vm, WhatIf } from "../api/schema.ts";
import { deadOf, isTrashed, listingKey, type Listings, resolve } from "./listings.ts";

export const FINISHED_TASKS_MAX = 200;
export const HISTORY_MAX = 500;

/** Each list stays the same object until its contents change. */
export interface Pool {
  /** Sorted by name. */
  machines: readonly Machine[];
  /** Sorted by name. VMs in the trash are excluded. */
  vms: readonly Vm[];
  listings: Listings;
  joins: readonly Join[];
  status: Status | undefined;
  whatIf: WhatIf | undefined;
  /** Unfinished tasks, and tasks that finished during this connection, newest first. */
  tasks: readonly Task[];
  /** The entries that arrived during this connection, newest first. */
  history: readonly HistoryEntry[];
  /** The number of events of each type. Screens watch these counts to reload data that the events do not contain. */
  seen: Readonly<Record<string, number>>;
}

export const EMPTY_POOL: Pool = {
  machines: [],
  vms: [],
  listings: new Map(),
  joins: [],
  status: undefined,
  whatIf: undefined,
  tasks: [],
  history: [],
  seen: {},
};

const collator = new Intl.Collator("en", { numeric: true });
const byName = (a: { name: string }, b: { name: string }) => collator.compare(a.name, b.name);

/** Changes by key. A null value removes the item. */
type Changes<T> = Map<string, T | null>;

function merge<T>(old: readonly T[], changes: Changes<T>, key: (item: T) => string, order?: (a: T, b: T) => number): readonly T[] {
  if (changes.size === 0) return old;
  const all: Changes<T> = new Map(old.map((item) => [key(item), item]));
  for (const [id, item] of changes) all.set(id, item);
  const items = [...all.values()].filter((item) => item !== null);
  return order === undefined ? items : items.sort(order);
}

const idOf = (item: { id: string }) => item.id;

export function mergeHistory(old: readonly HistoryEntry[], news: readonly HistoryEntry[]): readonly HistoryEntry[] {
  return merge(old, new Map(news.map((entry) => [entry.id, entry])), idOf, (a, b) => b.time_unix_ms - a.time_unix_ms);
}

/** A progress report that arrives late must not mark a finished task as running again. */
function mergeTasks(old: readonly Task[], news: readonly Task[]): readonly Task[] {
  if (news.length === 0) return old;
  const all = new Map(old.map((task) => [task.id, task]));
  for (const task of news) {
    const known = all.get(task.id);
    if (task.finished || known?.finished !== true) all.set(task.id, task);
  }
  let finished = 0;
  return [...all.values()]
    .sort((a, b) => b.created_unix_ms - a.created_unix_ms)
    .filter((task) => !task.finished || ++finished <= FINISHED_TASKS_MAX);
}

/** Advances the replicas' times. It keeps the order of the listings, which decides between two machines that list one VM. */
function setTimes(listings: Map<string, Vm>, { node_id: node, times = {} }: PoolEvent): void {
  for (const [id, time] of Object.entries(times)) {
    const vm = listings.get(listingKey({ id, node_id: node }));
    if (vm) listings.set(listingKey(vm), { ...vm, copy_unix_ms: time });
  }
}

function mergeVms(pool: Pool, news: readonly PoolEvent[], dead: Machine[]): Pick<Pool, "vms" | "listings"> {
  if (news.length === 0 && dead.map(idOf).join() === deadOf(pool.machines).map(idOf).join())
    return { vms: pool.vms, listings: pool.listings };
  const listings = new Map(pool.listings);
  for (const event of news) {
    const { type, vm } = event;
    setTimes(listings, event);
    if (vm === undefined) continue;

    listings.delete(listingKey(vm));
    if (type !== "vm-removed" && !isTrashed(vm)) listings.set(listingKey(vm), vm);
  }
  return { vms: resolve(listings, dead).sort(byName), listings };
}

/** Events of an unknown type are only counted. */
export function applyEvents(pool: Pool, events: readonly PoolEvent[]): Pool {
  const machines: Changes<Machine> = new Map();
  const vms: PoolEvent[] = [];
  const joins: Changes<Join> = new Map();
  const entries: HistoryEntry[] = [];
  const tasks: Task[] = [];
  const seen = { ...pool.seen };
  let { status, whatIf } = pool;
  for (const event of events) {
    const { type, detail, vm, join, task, entry } = event;
    status = event.status ?? status;
    if (status && event.problems) status = { ...status, problems: event.problems };
    whatIf = event.what_if ?? whatIf;
    seen[type] = (seen[type] ?? 0) + 1;
    if (detail) machines.set(detail.id, detail);
    if (type === "node-removed") machines.set(event.node_id ?? "", null);
    if (vm || event.times) vms.push(event);
    if (join) joins.set(join.id, type === "join-ended" ? null : join);
    if (entry && type === "history") entries.push(entry as HistoryEntry);
    if (task) tasks.push(task);
  }
  const members = merge(pool.machines, machines, idOf, byName);
  return {
    machines: members,
    ...mergeVms(pool, vms, deadOf(members)),
    joins: merge(pool.joins, joins, idOf),
    status,
    whatIf,
    history: entries.length === 0 ? pool.history : mergeHistory(pool.history, entries).slice(0, HISTORY_MAX),
    tasks: mergeTasks(pool.tasks, tasks),
    seen,
  };
}

export function findVm(pool: Pool, nameOrId: string): Vm | undefined {
  return pool.vms.find((vm) => vm.id === nameOrId) ?? pool.vms.find((vm) => vm.name === nameOrId);
}

/** Identifies a VM in a link: by its name, or by its ID if the name could refer to another VM. */
export function vmKey(pool: Pool, vm: Vm): string {
  return vm.by_id_only === true || pool.vms.some((other) => other.name === vm.name && other.id !== vm.id) ? vm.id : vm.name;
}
