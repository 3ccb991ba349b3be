// Describes the state of apps and their updates. Pure.
import type { Task, Vm } from "../../api/schema.ts";
import { ago, capital } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";

/** False for shared folders, whose address a browser cannot open. */
export const isWebAddress = (url: string): boolean => /^https?:\/\/[a-z0-9-]+\.ppn(:\d+)?$/.test(url);

export const FOLDERS_RECIPE = "files";
export const isShare = (vm: Pick<Vm, "app_url">): boolean => vm.app_url?.startsWith("\\\\") === true;

export function health(vm: Pick<Vm, "state" | "task" | "health">): Shown {
  if (vm.state === "lost") return { tone: "quiet", word: "Unknown" };
  if (vm.task === "update") return { tone: "busy", word: "Down for an update" };
  if (vm.state !== "running") return { tone: "quiet", word: "Not running" };
  if (vm.health === "ok") return { tone: "good", word: "Healthy" };
  return vm.health === "failed" ? { tone: "bad", word: "Not responding" } : { tone: "busy", word: "Starting" };
}

/** For a plain VM, the image's name is the only indication of whether the guest has apt. */
export function hasUpdates(vm: Vm): boolean {
  if (vm.app || vm.update === "nightly" || vm.update_unix_ms) return true;
  return vm.update !== undefined && !vm.no_cloud_init && !vm.from_iso && /debian|ubuntu/.test(vm.image ?? "");
}

export const updateWentWrong = (vm: Vm): boolean => vm.update_result === "reverted" || vm.update_result === "failed";

/**
 * Returns the guest's output from the update whose result the VM shows. Later tasks are ignored, because a refused update does not
 * change that result.
 */
export function updateNotes(vm: Vm, tasks: readonly Task[]): string[] {
  const own = tasks.filter((task) => task.kind === "update" && task.vm_id === vm.id && task.created_unix_ms <= (vm.update_unix_ms ?? 0));
  return own.sort((a, b) => b.created_unix_ms - a.created_unix_ms)[0]?.notes ?? [];
}

export function lastUpdate(vm: Vm, now: number): Shown {
  const when = ago(vm.update_unix_ms, now);
  if (vm.update_result === "reverted") return { tone: "warn", word: `Rolled back ${when}` };
  if (vm.update_result === "failed") return { tone: "bad", word: `Failed ${when}` };
  return { tone: vm.update_result === "done" ? "good" : "quiet", word: capital(when) };
}
