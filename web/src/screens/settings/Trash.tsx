import { useState } from "preact/hooks";
import { followTask, path, request, toError } from "../../api/client.ts";
import type { Answer, Task, Vm } from "../../api/schema.ts";
import { duration } from "../../lib/format.ts";
import { go } from "../../lib/route.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { awaitPool } from "../../table/bulk.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import { Card, Checkbox, Empty, ErrorNote, FormDialog, Loading, Prose, TaskProgress, TextField, toast } from "../../ui/index.ts";
import { useLifetime } from "../shared/hooks.ts";
import { checkedName, freeName } from "../shared/names.ts";
import { sizeText } from "../vm/words.ts";

const HOUR_MS = 3_600_000;

/** How long the pool may take to list a VM that another machine has restored. */
const LISTED_MS = 10_000;

/** Never throws, because the restore has succeeded and cannot be repeated. */
async function startRestored(name: string, node: string): Promise<void> {
  const listed = await awaitPool(({ vms }) => vms.find((vm) => vm.name === name && vm.node === node), LISTED_MS);

  await request("POST", path`/v1/vms/${listed?.id ?? name}/start`, {}).catch((thrown: unknown) =>
    toast({ warning: `${name} was restored, but could not be started: ${toError(thrown).message}` }),
  );
}

export function RestoreFromTrash({ vm, starts = false, onClose }: { vm: Vm; starts?: boolean; onClose: () => void }) {
  const [start, setStart] = useState(starts);
  const [name, setName] = useState(freeName(vm.name, usePool().vms));
  const [task, setTask] = useState<Task>();
  const signal = useLifetime();
  const restore = async () => {
    const body = name.trim() === vm.name ? {} : { name: checkedName(name) };
    const answer = await request<Answer<"trash_restore">>("POST", path`/v1/trash/${vm.id}/restore?node=${vm.node}`, body);
    if (answer.task) await followTask(answer.task, setTask).finally(() => setTask(undefined));
    if (start) await startRestored(body.name ?? vm.name, vm.node);
    if (!signal.aborted) go("vms", body.name ?? vm.name);
  };
  return (
    <FormDialog title={`Restore ${vm.name}`} action="Restore" onClose={onClose} onSubmit={restore}>
      <p>The VM comes back with the disk and snapshots that it had in the trash. Nothing is replaced.</p>
      <TextField label="Name" required hint={`The VM will be restored on ${vm.node}.`} value={name} onInput={setName} />
      <Checkbox label="Start the VM" hint="Leave it off if another VM now does its work." checked={start} onChange={setStart} />
      <TaskProgress task={task} />
    </FormDialog>
  );
}

function Purge({ vm, onChange, onClose }: { vm: Vm; onChange: () => void; onClose: () => void }) {
  return (
    <FormDialog
      title={`Delete ${vm.name} permanently`}
      action="Delete permanently"
      danger
      onClose={onClose}
      onSubmit={() => request("DELETE", path`/v1/trash/${vm.id}?node=${vm.node}`).then(onChange)}
    >
      <p>The VM’s disk and snapshots on {vm.node} will be deleted. This cannot be undone. Backups are kept.</p>
      {vm.divergence === "confirmed" && (
        <p>
          {vm.rewound_vm ? "This disk has changes that the VM has lost." : "This disk may have newer changes."} They exist nowhere else.
        </p>
      )}
    </FormDialog>
  );
}

/** A disk with changes that exist nowhere else is never deleted automatically. */
const hoursLeft = (vm: Vm) => (vm.divergence === "confirmed" ? undefined : vm.trash_hours);

function expiryText(vm: Vm): string | undefined {
  const hours = hoursLeft(vm);
  return hours === undefined ? undefined : `Will be deleted in ${duration(Math.max(1, hours) * HOUR_MS)}`;
}

const nameCell = (vm: Vm) => (
  <>
    {vm.name}
    {vm.reason && (
      <span class="hint">
        <Prose text={vm.reason} advice={vm.reason_advice} />
      </span>
    )}
  </>
);

const COLUMNS: Column<Vm>[] = [
  { key: "name", title: "Name", sort: (vm) => vm.name, cell: nameCell },
  { key: "machine", title: "Machine", sort: (vm) => vm.node, cell: (vm) => vm.node },
  { key: "size", title: "Size", from: "tablet", cell: sizeText },
  { key: "expiry", title: "Expiry", sort: hoursLeft, cell: expiryText },
];

const actions = (vm: Vm, onChange: () => void): RowEntries => [
  { text: "Restore", button: `Restore ${vm.name}`, dialog: (close) => <RestoreFromTrash vm={vm} onClose={close} /> },
  {
    text: "Delete permanently",
    icon: "trash",
    iconOnly: true,
    button: `Delete ${vm.name} permanently`,
    dialog: (close) => <Purge vm={vm} onChange={onChange} onClose={close} />,
  },
];

export function useTrash() {
  const { seen, vms } = usePool();
  return useGet<Answer<"trash">>("/v1/trash", [seen.history, seen["vm-removed"], vms.length]);
}

export function Trash() {
  const { data, error, reload } = useTrash();
  const { operate } = useMay();
  return (
    <Card title="Removed VMs">
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <Table
          noun="removed VM"
          rows={data.vms}
          id={(vm) => `${vm.id}@${vm.node}`}
          name={(vm) => vm.name}
          text={(vm) => `${vm.name} ${vm.node}`}
          columns={COLUMNS}
          filters={[{ key: "machine", title: "machine", values: (vm) => [vm.node] }]}
          actions={operate ? (vm) => actions(vm, reload) : undefined}
          empty={
            <Empty icon="trash" title="The trash is empty">
              Removed VMs are kept here for seven days.
            </Empty>
          }
        />
      )}
    </Card>
  );
}
