import { useState } from "preact/hooks";
import { path } from "../../api/client";
import { bytes } from "../../lib/format";
import { useGet } from "../../store/hooks";
import { Dialog, ErrorNote, FormDialog, Note, Prose, TaskProgress } from "../../ui";
import { useTask } from "../shared/hooks";
import type { VmDialog } from "./Power";

interface Plan {
  runs: boolean;
  needed_bytes: number;
}

/** It stays open at the end, because it says what may remain of the old data. */
export function Encrypt({ vm, onClose }: VmDialog) {
  const url = path`/v1/vms/${vm.id}/encrypt`;
  const { task, run } = useTask();
  const [begun, setBegun] = useState(false);
  const [message, setMessage] = useState<string>();
  const plan = useGet<Plan>(begun ? null : url);
  const encrypt = async () => {
    setBegun(true);
    setMessage((await run(url)).result?.message ?? "");
    return "stay";
  };
  if (message !== undefined) return <Dialog title={`${vm.name} is encrypted`} onClose={onClose}><Note><Prose text={message} /></Note></Dialog>;
  return (
    <FormDialog title={`Encrypt ${vm.name}`} action="Encrypt" disabled={!begun && plan.data === undefined} onClose={onClose} onSubmit={encrypt}>
      <p>Its disk and its snapshots are encrypted on {vm.node}{plan.data && `, which needs ${bytes(plan.data.needed_bytes)} of room for a while`}. Earlier backups and exports stay readable.</p>
      {plan.data?.runs && <Note tone="warn">{vm.name} is shut down meanwhile, and starts again afterwards.</Note>}
      <ErrorNote error={plan.error} />
      <TaskProgress task={task} />
    </FormDialog>
  );
}
