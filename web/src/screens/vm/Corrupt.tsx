// The ways to recover a VM whose disk is corrupt.
import { useState } from "preact/hooks";
import { followTask, path, request } from "../../api/client.ts";
import type { Answer, Task, Vm } from "../../api/schema.ts";
import { href } from "../../lib/route.ts";
import { newId } from "../../lib/id.ts";
import { hasReplica } from "../../lib/states.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, FormDialog, Note, TaskProgress, toast } from "../../ui/index.ts";
import { opened, useReader } from "../../ui/Advice.tsx";
import { FailoverDialog } from "../machines/FailoverDialog.tsx";
import { wordingOf } from "../problems/wording.ts";
import type { VmDialog } from "./Power.tsx";

export function StartFromReplica({ vm, onClose }: VmDialog) {
  return <FailoverDialog node={vm.node} only={vm} onClose={onClose} />;
}

export function StartAnyway({ vm, onClose }: VmDialog) {
  const [task, setTask] = useState<Task>();
  const start = async () => {
    const begun = await request<Answer<"task">>("POST", path`/v1/vms/${vm.id}/start-anyway`, { id: newId() });
    const { notes } = await followTask(begun.task, setTask);
    toast({ warning: `${vm.name} is starting. ${notes.join(" ")}` });
  };

  return (
    <FormDialog
      title={`Start ${vm.name} from its corrupt disk?`}
      action="Accept the damage and start"
      danger
      onClose={onClose}
      onSubmit={start}
    >
      <p>
        PPN repairs the disk as far as it can, and removes the parts that it cannot repair. Those parts may contain most of the data. A data
        recovery specialist may be able to recover them, but only within 90 days.
      </p>
      {hasReplica(vm) && <Note tone="warn">The replica will be updated from this disk. Starting from the replica is usually safer.</Note>}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function CorruptDisk({ vm }: { vm: Vm }) {
  const { operate } = useMay();
  const reader = useReader();
  const corrupt = reader.pool.status?.problems?.find(({ code, subject }) => code === "disk-corrupt" && subject.id === vm.id);
  if (!corrupt) return null;

  // The frame owns these dialogs, because this card disappears before they finish.
  const actions = operate && (
    <>
      {hasReplica(vm) && (
        <Button small kind="primary" onClick={() => opened.set({ dialog: "start-from-replica", subject: vm.id })}>
          Start from the replica
        </Button>
      )}
      <Button small onClick={() => opened.set({ dialog: "start-anyway", subject: vm.id })}>
        Start anyway
      </Button>
    </>
  );
  return (
    <Card title="The disk is corrupt" actions={actions}>
      <div class="stack">
        <p>{wordingOf(corrupt, reader).says}</p>
        <p>
          PPN does not start, replicate or back up this disk, so that the damage cannot spread. If you have a backup, you can{" "}
          <a href={href("recover", "vm", vm.id)}>restore it</a>.
        </p>
        {vm.state === "running" && (
          <Note tone="bad">The VM is still running, but new changes are not protected. Copy any recent work out of it now.</Note>
        )}
      </div>
    </Card>
  );
}
