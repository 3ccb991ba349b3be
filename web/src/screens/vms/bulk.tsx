// The actions for the selected VMs.
import { ApiError } from "../../api/client.ts";
import type { Answer, Vm } from "../../api/schema.ts";
import { vmState } from "../../lib/states.ts";
import { pool } from "../../store/live.ts";
import { findVm, type Pool } from "../../store/pool.ts";
import { awaitPool, post, postTask } from "../../table/bulk.ts";
import type { BulkAction } from "../../table/BulkDialog.tsx";
import { type Goal, reached, whyNotRestart, whyNotStop } from "./power.ts";

/** How long to wait for a VM's new state. Windows has 15 minutes to shut down. */
const WAIT_MS: Record<Goal, number> = { running: 3 * 60_000, stopped: 17 * 60_000 };

/** The daemon responds before the VM has started or stopped, so the result comes from the VM's later states. */
async function switchTo(goal: Goal, { id, name }: Vm): Promise<void> {
  const before = findVm(pool.value, id)?.state;
  const answer = await post<Answer<"vm_start">>(goal === "running" ? "vms/*/start" : "vms/*/stop", id, {});
  if (answer.vm.state === goal) return;

  let changed = false;
  const verdict = (now: Pool) => {
    const vm = findVm(now, id);
    changed ||= vm?.state !== before;
    return vm ? reached(goal, vm, changed) : false;
  };
  if (await awaitPool(verdict, WAIT_MS[goal])) return;

  const vm = findVm(pool.value, id);
  if (vm === undefined) throw new ApiError("not_found", `${name} has been removed.`);
  throw new ApiError("conflict", vm.reason || `The state of ${name} is “${vmState(vm).word}”.`, 0, vm.reason_advice);
}

export const VM_BULK: BulkAction<Vm>[] = [
  {
    text: "Start",
    done: "Started",
    icon: "play",
    skip: ({ state }) => state === "running" && "It is already running.",
    run: (vm) => switchTo("running", vm),
  },
  {
    text: "Restart",
    done: "Restarted",
    icon: "restart",
    confirm: <p>Each VM will be unavailable while it shuts down and starts again.</p>,
    skip: whyNotRestart,
    run: ({ id }) => postTask("vms/*/restart", id),
  },
  {
    text: "Stop",
    done: "Stopped",
    icon: "power",
    confirm: (
      <p>
        PPN asks each VM to shut down, and powers it off if it is still running after a minute, or 15 minutes for Windows. The VMs stay off
        until you start them again.
      </p>
    ),
    skip: whyNotStop,
    run: (vm) => switchTo("stopped", vm),
  },
];
