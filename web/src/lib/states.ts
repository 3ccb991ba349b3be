// The label and colour for each state, shared by all screens.
import type { Machine, Vm } from "../api/schema.ts";
import { capital } from "./format.ts";

export type Tone = "good" | "warn" | "bad" | "busy" | "quiet";
export interface Shown {
  tone: Tone;
  word: string;
}

/** An app that is stopped for an update has not failed. */
export const appFails = (vm: Vm): boolean => vm.state === "running" && vm.health === "failed" && vm.task !== "update";

export const damagedBytes = (vm: Vm): number =>
  (vm.damage_pending_bytes ?? 0) + (vm.damage_lost_bytes ?? 0) + (vm.damage_undecided_bytes ?? 0);

export function vmState(vm: Vm): Shown {
  const word = capital(vm.state);
  if (["running", "stopped", "waiting"].includes(vm.state) && (vm.disk_corrupt || damagedBytes(vm) > 0))
    return { tone: "bad", word: vm.disk_corrupt ? "Disk corrupt" : "Disk damaged" };

  switch (vm.state) {
    case "running":
      if (vm.sync_state === "waiting") return { tone: "bad", word: "Writes blocked" };
      if (appFails(vm)) return { tone: "bad", word: "Not responding" };
      if (vm.problem) return { tone: "warn", word: "Has a problem" };
      if (vm.task) return { tone: "busy", word: `Busy: ${vm.task}` };
      if (vm.health === "starting") return { tone: "busy", word: "App is starting" };
      if (vm.lan_state && vm.lan_state !== "ok") return { tone: "bad", word: "Unreachable on the LAN" };
      if (vm.disk_usage?.level === "full") return { tone: "bad", word: "Full" };
      if (vm.disk_usage?.level === "nearly-full") return { tone: "warn", word: "Nearly full" };
      return vm.app_problems?.length ? { tone: "warn", word: "Has a problem" } : { tone: "good", word };
    case "prepared":
    case "starting":
    case "stopping":
      return { tone: "busy", word };
    case "paused":
      return { tone: "warn", word };
    case "waiting":
      return { tone: "warn", word: vm.locked ? "Waiting for key" : word };
    case "failed":
    case "damaged":
      return { tone: "bad", word };
    case "lost":
      return { tone: "bad", word: "Unreachable" };
    default:
      return { tone: "quiet", word };
  }
}

export function machineState(machine: Machine): Shown {
  if (machine.state === "dead") return { tone: "bad", word: "Down" };
  if (machine.state === "left") return { tone: "quiet", word: "Left" };
  if (machine.state === "suspect") return { tone: "warn", word: machine.unsteady ? "Unstable" : "Not responding" };
  if (machine.disk_failed) return { tone: "bad", word: "Disk failed" };
  if (machine.power === "battery") return { tone: "warn", word: "On battery" };
  if (machine.cordoned) return { tone: "quiet", word: "Cordoned" };
  return { tone: "good", word: "Up" };
}

export const isDown = (machine: Machine): boolean => machine.state === "dead" || machine.state === "left";
export const runsVms = (machine: Machine): boolean => machine.runs_vms !== false;
export const hasKvm = (machine: Machine): boolean => runsVms(machine) && (machine.kvm === "fast" || machine.kvm === "boots");
export const isRented = (machine: Machine): boolean => machine.rights?.split(",").includes("rented") === true;
/** Whether the VM has a replica that can be started. */
export const hasReplica = (vm: Vm): boolean => vm.copy_state === "current" || vm.copy_state === "behind";
/** A machine that is down cannot update `sync_state`, so the state counts only while both machines are up. */
export const inSync = (vm: Vm): boolean => vm.sync_state === "in-step" && vm.state !== "lost" && !vm.replica_down;
export const vmInTrouble = (vm: Vm): boolean => ["bad", "warn"].includes(vmState(vm).tone);

export function replicaState(vm: Vm): Shown {
  const node = vm.copy_node ?? "";
  if (hasReplica(vm) && vm.replica_down) return { tone: "warn", word: `Replica on ${node} (down)` };
  if (inSync(vm) && vm.copy_state !== "behind") return { tone: "quiet", word: `In sync on ${node}` };
  if (hasReplica(vm) && (vm.sync_overdue || vm.sync_state === "degraded")) return { tone: "warn", word: `Replica on ${node}, out of sync` };
  if (vm.copy_state === "current") return { tone: "quiet", word: `Replica on ${node}` };
  if (vm.copy_state === "behind") return { tone: vm.state === "lost" ? "quiet" : "warn", word: `Older replica on ${node}` };
  if (vm.copy_state === "first") return { tone: "quiet", word: `Replicating to ${node}` };
  return { tone: "warn", word: vm.copy_state === "damaged" ? "Replica damaged" : "No replica" };
}

/** Returns at most `most` items. If some must be omitted, those that need attention come first. */
export function troubleFirst<T>(items: readonly T[], state: (item: T) => Shown, most: number): readonly T[] {
  if (items.length <= most) return items;
  const tones = items.map((item) => state(item).tone);
  return (["bad", "warn", "busy", "good", "quiet"] as const)
    .flatMap((tone) => items.filter((_, index) => tones[index] === tone))
    .slice(0, most);
}
