import { useState } from "preact/hooks";
import { path, request, toError } from "../../api/client.ts";
import type { Answer, Having } from "../../api/schema.ts";
import { bytes, capital } from "../../lib/format.ts";
import { runsVms } from "../../lib/states.ts";
import { useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { ErrorNote, FormDialog, Loading, Note, Prose, Select, TaskProgress, toast } from "../../ui/index.ts";
import { machineOptions, useTask } from "../shared/hooks.ts";
import { useAcceptLoss } from "./AcceptLoss.tsx";
import type { VmDialog } from "./Power.tsx";

type Plan = NonNullable<Answer<"vm_move">["plan"]>;

const WAYS = {
  live: "It keeps running, apart from a brief pause.",
  restart: "It keeps running while its disk is copied, then restarts once.",
  stopped: "It stays off.",
};

const BUSY_TRIES = 30;
const BUSY_PAUSE_MS = 500;

/** Retries while the node is busy. It plans one move at a time for each VM, and may still be planning for the previous selection. */
async function askPlan(url: string, node: string, signal: AbortSignal): Promise<Plan> {
  // Allow a restart and a rented machine, because the user sees both in the plan before anything is moved.
  const body = { node: node || undefined, dry_run: true, allow_restart: true, allow_rented: true };
  for (let tries = 1; ; tries++) {
    try {
      return (await request<Having<Answer<"vm_move">, "plan">>("POST", url, body, signal)).plan;
    } catch (thrown) {
      if (toError(thrown).code !== "busy" || tries === BUSY_TRIES) throw thrown;
    }
    await new Promise((resolve) => setTimeout(resolve, BUSY_PAUSE_MS));
  }
}

export function Move({ vm, onClose }: VmDialog) {
  const [node, setNode] = useState("");
  const [from] = useState(vm.node);
  const others = usePool().machines.filter((machine) => machine.name !== from && runsVms(machine));
  const url = path`/v1/vms/${vm.id}/move`;
  const { task, run } = useTask();
  const loss = useAcceptLoss();
  const { data: plan, error } = useLoad(`plan:${node}`, (signal) => askPlan(url, node, signal));
  const move = async () => {
    if (plan === undefined) return;
    const body = { node: plan.to, allow_restart: plan.way === "restart", allow_usb_loss: plan.loses_usb === true || undefined };
    await loss.attempt((consent) => run(url, { ...body, ...consent }));
    toast(`Moved ${vm.name} to ${plan.to}.`);
  };
  return (
    <FormDialog
      title={`Move ${vm.name}`}
      action={plan?.way === "restart" ? "Move and restart" : "Move"}
      disabled={!plan}
      onClose={onClose}
      onSubmit={move}
    >
      <Select label="To" value={node} options={machineOptions(others, "Automatic (prefer the replica’s machine)")} onChange={setNode} />
      {!plan && (error ? <ErrorNote error={error} /> : <Loading text="Planning" />)}
      {plan && (
        <Note tone={plan.way === "restart" || plan.to_rented || plan.loses_usb ? "warn" : "quiet"}>
          <p>
            <strong>The VM will move to {plan.to}.</strong> {WAYS[plan.way]} About{" "}
            {bytes(plan.disk_bytes + plan.image_bytes + plan.memory_bytes)} will be transferred.
          </p>
          {plan.to_rented && <p>This is a rented machine. Its provider can read the VM, and the VM cannot reach other VMs from there.</p>}
          {plan.why && (
            <p>
              <Prose text={capital(plan.why)} />
            </p>
          )}
          {plan.notes.map((note, at) => (
            <p key={note}>
              <Prose text={capital(note)} advice={plan.notes_advice?.[at]} />
            </p>
          ))}
        </Note>
      )}
      {loss.field}
      <TaskProgress task={task} />
    </FormDialog>
  );
}
