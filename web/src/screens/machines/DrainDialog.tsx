import { useState } from "preact/hooks";
import { path, request, runTask, toError } from "../../api/client.ts";
import type { Answer, Failure, Task, Vm } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { ErrorNote, FormDialog, Loading, Prose, TaskProgress, toast } from "../../ui/index.ts";
import { DataAtRisk, isPending, useWhatIf } from "./DataAtRisk.tsx";

export interface PlannedMove {
  vm: Vm;
  plan?: Answer<"vm_move">["plan"];
  problem?: Failure;
}

export async function planMoves(vms: Vm[], signal: AbortSignal): Promise<PlannedMove[]> {
  const all: PlannedMove[] = [];
  for (const vm of vms) {
    const asked = request<Answer<"vm_move">>("POST", path`/v1/vms/${vm.id}/move`, { dry_run: true }, signal);
    all.push({ vm, ...(await asked.catch((thrown: unknown) => ({ problem: toError(thrown) }))) });
  }
  return all;
}

function sentence({ plan, problem }: PlannedMove): string {
  if (plan === undefined) return `Cannot be moved: ${problem?.message ?? ""}`;
  const way = { live: " and keeps running", stopped: "", restart: ` and restarts: ${plan.why ?? ""}` }[plan.way];
  return [`Moves to ${plan.to}${plan.to_rented ? " (rented: its provider can read the VM)" : ""}${way}.`, ...plan.notes.map(capital)].join(
    " ",
  );
}

export function DrainDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const { vms } = usePool();
  const [task, setTask] = useState<Task>();
  const { data, error, reload } = useLoad(node, (signal) =>
    planMoves(
      vms.filter((vm) => vm.node === node),
      signal,
    ),
  );
  const whatIf = useWhatIf(node);
  const ids = (chosen: (move: PlannedMove) => unknown) => (data ?? []).filter(chosen).map(({ vm }) => vm.id);
  const drain = async () => {
    // Allow only the consequences that the plan has shown to the user.
    const allowed = { restart_vms: ids(({ plan }) => plan?.way === "restart"), rented_vms: ids(({ plan }) => plan?.to_rented) };
    const losing = ids(({ plan }) => plan?.loses_usb);
    await runTask(path`/v1/nodes/${node}/drain`, losing.length > 0 ? { ...allowed, usb_loss_vms: losing } : allowed, setTask).finally(
      reload,
    );
    toast(`${node} is now empty and is not accepting new VMs.`);
  };
  return (
    <FormDialog
      title={`Move all VMs off ${node}`}
      action="Move VMs"
      disabled={data === undefined || isPending(whatIf)}
      onSubmit={drain}
      onClose={onClose}
    >
      <p class="muted">
        The VMs are moved one at a time. Afterwards, {node} does not accept new VMs until you uncordon it. A VM that moves may leave its old
        disk there as its replica.
      </p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Planning the moves" />}
      {data && (
        <ul class="rows">
          {data.map((move) => (
            <li key={move.vm.id}>
              <div>
                <strong>{move.vm.name}</strong>
                <span class={move.plan && !move.plan.loses_usb ? "hint" : "hint toned warn"}>
                  <Prose text={sentence(move)} advice={move.problem} />
                </span>
              </div>
            </li>
          ))}
        </ul>
      )}
      {data && <DataAtRisk whatIf={whatIf} moving={ids(({ plan }) => plan)} />}
      <TaskProgress task={task} />
    </FormDialog>
  );
}
