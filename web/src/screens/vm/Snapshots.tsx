import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer, Snapshot, Vm } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { hasReplica } from "../../lib/states.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, Dialog, ErrorNote, FormDialog, LinkButton, TaskProgress, TextField, toast } from "../../ui/index.ts";
import { Files } from "../shared/Files.tsx";
import { useTask } from "../shared/hooks.ts";
import { checkedName, freeName } from "../shared/names.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";
import { isOn } from "./words.ts";

const TAKEN = { frozen: "taken with files flushed to disk", running: "taken while running", stopped: "taken while stopped" };

export function useSnapshots(vm: Vm) {
  const ended = usePool().tasks.find((task) => task.finished && task.vm_id === vm.id);
  return useGet<Answer<"vm_snapshots">>(path`/v1/vms/${vm.id}/snapshots`, [vm.task, vm.node, ended?.id, vm.copy_unix_ms]);
}

export function TakeSnapshot({ vm, onClose }: VmDialog) {
  const { data, error } = useSnapshots(vm);
  const [typed, setName] = useState<string>();
  const name = typed ?? freeName(`snapshot-${new Date().toLocaleDateString("sv")}`, data?.snapshots ?? []);
  const { task, run } = useTask();
  const take = async () => {
    setName(name); // The proposed name would otherwise change as soon as the snapshot is listed.
    await run(path`/v1/vms/${vm.id}/snapshots`, { name: checkedName(name) });
    toast(`Took the snapshot ${name}. To return to it, choose Recover.`);
  };
  return (
    <FormDialog title={`Snapshot of ${vm.name}`} action="Take snapshot" disabled={!data && !error} onClose={onClose} onSubmit={take}>
      <TextField
        label="Name"
        required
        value={name}
        onInput={setName}
        hint="A snapshot saves the current state of the disk, but not the memory. The VM keeps running."
      />
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Revert({ vm, snapshot, onClose }: VmDialog & { snapshot: Snapshot }) {
  const { task, run } = useTask();
  const [on] = useState(isOn(vm));
  const revert = async () => {
    await run(path`/v1/vms/${vm.id}/snapshots/${snapshot.name}/revert`);
    toast(`Reverted ${vm.name} to ${snapshot.name}.`);
  };
  return (
    <FormDialog title={`Revert ${vm.name} to ${snapshot.name}`} action="Revert" onClose={onClose} onSubmit={revert}>
      <p>
        {on ? "The VM will shut down and start again with" : "The VM will revert to"} its disk as it was on{" "}
        {dateTime(snapshot.created_unix_ms)}.
      </p>
      <p>The current disk is saved as a new snapshot, so you can undo this.</p>
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Browse({ vm, snapshot, onClose }: VmDialog & { snapshot: Snapshot }) {
  return (
    <Dialog title={`Files in ${snapshot.name}`} wide onClose={onClose}>
      <Files route={path`/v1/vms/${vm.id}/snapshots/${snapshot.name}`} top={vm.name} back={{ vm: vm.id, snapshot: snapshot.name }} />
    </Dialog>
  );
}

function Remove({ vm, snapshot, onClose }: VmDialog & { snapshot: Snapshot }) {
  const { task, run } = useTask();
  return (
    <FormDialog
      title={`Remove the snapshot ${snapshot.name}`}
      action="Remove"
      danger
      onClose={onClose}
      onSubmit={() => run(path`/v1/vms/${vm.id}/snapshots/${snapshot.name}/remove`)}
    >
      <p>
        You will no longer be able to revert to {dateTime(snapshot.created_unix_ms)}. The current disk of {vm.name} does not change.
      </p>
      <TaskProgress task={task} />
    </FormDialog>
  );
}

/** Lists the snapshots so that they can be removed. The timeline under Recover is the way to return to one. */
export function Snapshots({ vm }: { vm: Vm }) {
  const { data, error } = useSnapshots(vm);
  const { operate } = useMay();
  const snapshots = [...(data?.snapshots ?? [])].reverse();
  if (snapshots.length === 0 && !error) return null;

  const revert = (
    <LinkButton small icon="undo" href={href("recover", "vm", vm.id)}>
      Revert to a snapshot
    </LinkButton>
  );
  return (
    <Card title="Snapshots" actions={operate && revert}>
      <ErrorNote error={error} />
      <ul class="rows">
        {snapshots.map((snapshot) => (
          <li key={snapshot.id}>
            <div>
              <strong>{snapshot.name}</strong>
              <span class="hint">
                {dateTime(snapshot.created_unix_ms)}, {TAKEN[snapshot.guest]}
                {hasReplica(vm) && (snapshot.copied ? "; replicated" : "; not replicated yet")}
              </span>
            </div>
            {operate && (
              <Opens
                small
                kind="quiet"
                icon="trash"
                disabled={Boolean(vm.task)}
                label={`Remove ${snapshot.name}`}
                dialog={(close) => <Remove vm={vm} snapshot={snapshot} onClose={close} />}
              />
            )}
          </li>
        ))}
      </ul>
    </Card>
  );
}
