import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import { bytes, capital } from "../../lib/format";
import { useLoad } from "../../store/hooks";
import { usePool } from "../../store/live";
import { ErrorNote, FormDialog, Loading, Note, Prose, Select, TaskProgress, toast } from "../../ui";
import { machineOptions, useTask } from "../shared/hooks";
import type { VmDialog } from "./Power";

interface Plan {
  to: string;
  way: "live" | "restart" | "stopped";
  why: string | null;
  to_rented?: boolean;
  disk_bytes: number;
  image_bytes: number;
  memory_bytes: number;
  notes: string[];
}

const WAYS = { live: "It runs on, with a pause of a moment.", restart: "It runs while its disk is copied, and then restarts once.", stopped: "It stays off." };

export function Move({ vm, onClose }: VmDialog) {
  const [node, setNode] = useState("");
  const [from] = useState(vm.node);
  const others = usePool().machines.filter(({ name }) => name !== from);
  const url = path`/v1/vms/${vm.id}/move`;
  const { task, run } = useTask();
  // The plan names a restart and a rented machine before anything is done, so it may consider both.
  const { data, error } = useLoad(`plan:${node}`, (signal) =>
    request<{ plan: Plan }>("POST", url, { node: node || undefined, dry_run: true, allow_restart: true, allow_rented: true }, signal));
  const plan = data?.plan;
  const move = async () => {
    if (plan === undefined) return;
    await run(url, { node: plan.to, allow_restart: plan.way === "restart" });
    toast(`${vm.name} is on ${plan.to}.`);
  };
  return (
    <FormDialog title={`Move ${vm.name}`} action={plan?.way === "restart" ? "Move and restart" : "Move"} disabled={!plan} onClose={onClose} onSubmit={move}>
      <Select label="To" value={node} options={machineOptions(others, "The best machine that has room")} onChange={setNode} />
      {!plan && (error ? <ErrorNote error={error} /> : <Loading text="Planning" />)}
      {plan && (
        <Note tone={plan.way === "restart" || plan.to_rented ? "warn" : "quiet"}>
          <p><strong>It moves to {plan.to}.</strong> {WAYS[plan.way]} About {bytes(plan.disk_bytes + plan.image_bytes + plan.memory_bytes)} are sent.</p>
          {plan.to_rented && <p>That machine is rented: its provider can read the VM, and the VM reaches no other VM there.</p>}
          {[plan.why ?? "", ...plan.notes].filter(Boolean).map((note) => <p key={note}><Prose text={capital(note)} /></p>)}
        </Note>
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}
