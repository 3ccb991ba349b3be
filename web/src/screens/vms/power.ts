// Decides which VMs a bulk action may stop, and when starting or stopping one has succeeded or failed. Pure.
import type { Vm } from "../../api/schema.ts";

export type Goal = "running" | "stopped";

/**
 * Returns undefined while the result is open. `changed` is whether the state has changed since the request: until then, the pool still
 * shows the old state, which may be an earlier failure.
 */
export function reached(goal: Goal, { state }: Vm, changed: boolean): boolean | undefined {
  if (state === goal) return true;
  return changed && !["prepared", "starting", "stopping", "running"].includes(state) ? false : undefined;
}

/** Returns the reason why a bulk action does not stop the VM. Nobody reads a warning for each row, so a VM that needs one is skipped. */
export function whyNotStop({ state, disk_corrupt: corrupt, sync_state: sync }: Vm): string | false {
  if (state === "stopped" || state === "failed") return "It is not running.";
  if (corrupt) return "Its disk is corrupt, so it would not start again. Open the VM to see what you can do.";
  return (state === "paused" || sync === "waiting") && "It cannot shut down now, so it would lose unsaved data. Open the VM to see why.";
}

export const whyNotRestart = (vm: Vm): string | false => whyNotStop(vm) || (vm.state === "waiting" && "It is not running.");
