import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer, TaskResult } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { Dialog, ErrorNote, FormDialog, Note, Prose, TaskProgress } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import type { VmDialog } from "./Power.tsx";

/** For each kind of conversion, the request field that selects it and the texts of its button and dialog. */
export const CONVERSIONS = {
  encrypt: {
    field: undefined,
    button: "Encrypt",
    title: (name: string) => `Encrypt ${name}`,
    done: "is encrypted",
    text: "Earlier backups and exports can still be read without the VM’s key.",
  },
  key: {
    field: "new_key",
    button: "New key",
    title: (name: string) => `New key for ${name}`,
    done: "has a new key",
    text: "The old key will only open earlier backups and exports.",
  },
  seal: {
    field: "sealed",
    button: "Seal this VM",
    title: (name: string) => `Seal ${name}`,
    done: "is sealed",
    text: "The VM will then run only on sealed machines, and only trusted devices can open it. This cannot be undone. Earlier backups and exports are not sealed.",
  },
} as const;
export type Conversion = keyof typeof CONVERSIONS;

function Remains({ outcome: { message = "", remains = [], remains_advice: advice = [] } }: { outcome: TaskResult }) {
  const adviceOf = (line: string) => advice[remains.findIndex((item) => line.endsWith(item))];
  return (
    <Note>
      {message.split("\n").map((line) => (
        <div key={line}>
          <Prose text={line} advice={adviceOf(line)} />
        </div>
      ))}
    </Note>
  );
}

/** The dialog stays open afterwards, to list the old data that may remain. */
export function Encrypt({ vm, kind, onClose }: VmDialog & { kind: Conversion }) {
  const { field, button, title, done, text } = CONVERSIONS[kind];
  const url = path`/v1/vms/${vm.id}/encrypt`;
  const { task, run } = useTask();
  const [begun, setBegun] = useState(false);
  const [outcome, setOutcome] = useState<TaskResult>();
  const plan = useGet<Answer<"vm_encrypt_plan">>(begun ? null : field ? `${url}?${field}=1` : url);
  const encrypt = async () => {
    setBegun(true);
    setOutcome((await run(url, field && { [field]: true })).result ?? {});
    return "stay";
  };
  if (outcome !== undefined)
    return (
      <Dialog title={`${vm.name} ${done}`} onClose={onClose}>
        <Remains outcome={outcome} />
      </Dialog>
    );
  return (
    <FormDialog title={title(vm.name)} action={button} disabled={!begun && plan.data === undefined} onClose={onClose} onSubmit={encrypt}>
      <p>
        The VM’s disk and snapshots will be encrypted{vm.encrypted && " with a new key"} on {vm.node}
        {plan.data && `, which temporarily needs ${bytes(plan.data.needed_bytes)} of disk space`}. {text}
      </p>
      {plan.data?.runs && <Note tone="warn">{vm.name} will be shut down during encryption and started again afterwards.</Note>}
      <ErrorNote error={plan.error} />
      <TaskProgress task={task} />
    </FormDialog>
  );
}
