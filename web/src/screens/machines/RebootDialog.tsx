import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { useGet, useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox, ErrorNote, FormDialog, Loading, Note, Prose, TaskProgress, toast } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { planMoves, type PlannedMove } from "./DrainDialog.tsx";

/** Why a VM cannot be moved, or undefined if it can. For a reboot, VMs are only moved live, and never to a rented machine. */
function obstacle({ plan, problem }: PlannedMove): string | undefined {
  if (plan === undefined) return problem?.message ?? "";
  if (plan.to_rented) return "only a rented machine is available";
  return plan.way === "restart" ? (plan.why ?? "") : undefined;
}

function Fate({ move }: { move: PlannedMove }) {
  const why = obstacle(move);
  const text =
    why === undefined ? `Keeps running on ${move.plan?.to ?? ""}, then moves back.` : `Will be shut down and started again: ${why}`;
  return (
    <li>
      <div>
        <strong>{move.vm.name}</strong>
        <span class={why === undefined ? "hint" : "hint toned warn"}>
          <Prose text={text} advice={move.problem} />
        </span>
      </div>
    </li>
  );
}

export function RebootDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const { vms, status } = usePool();
  const { task, run } = useTask();
  const [anyway, setAnyway] = useState(false);
  const own = vms.filter((vm) => vm.node === node);
  const { data, error } = useLoad(node, (signal) =>
    planMoves(
      own.filter(({ state }) => ["starting", "running", "paused"].includes(state)),
      signal,
    ),
  );
  const keys = useGet<Answer<"encryption">>(own.some(({ encrypted }) => encrypted) ? "/v1/encryption" : null).data;
  const staying = (data ?? []).filter((move) => obstacle(move) !== undefined).map(({ vm }) => vm.id);
  const reboot = async () => {
    await run(path`/v1/nodes/${node}/reboot`, { shutdown_vms: staying, allow_shutdown: anyway });
    toast(`${node} is back${own.length > 0 ? ", with all its VMs" : ""}.`);
  };
  return (
    <FormDialog title={`Reboot ${node}`} action="Reboot" disabled={data === undefined} onSubmit={reboot} onClose={onClose}>
      <p class="muted">
        The reboot takes a few minutes and continues if you close this page.
        {status?.name === node && ` ${node} serves the web UI, which will be unavailable during the reboot.`}
      </p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Planning the moves" />}
      {data && (
        <ul class="rows">
          {data.map((move) => (
            <Fate key={move.vm.id} move={move} />
          ))}
        </ul>
      )}
      {keys?.nodes.some(({ name, opens }) => name === node && opens === "paper") && (
        <Note tone="warn">
          No other machine can help {node} unlock its encrypted VMs. After the reboot, they will not start until you enter the recovery
          phrase on a machine.
        </Note>
      )}
      {data && staying.length < data.length && (
        <Checkbox
          label="Reboot even if a move fails"
          hint="Any VM that fails to move is shut down and started again after the reboot."
          checked={anyway}
          onChange={setAnyway}
        />
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}
