import { path, request } from "../../api/client.ts";
import type { Task, Vm } from "../../api/schema.ts";
import { bytes, capital, list } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, FormDialog, Note, Prose, TaskProgress } from "../../ui/index.ts";
import { CorruptDisk } from "./Corrupt.tsx";
import { DamagedDisk } from "./DiskHealth.tsx";
import type { VmDialog } from "./Power.tsx";
import { RewoundDisk } from "./Rewound.tsx";
import { pendingDevices, virtioNote } from "./windows.ts";
import { dataDisksText, stateNote } from "./words.ts";

function Running({ task }: { task: Task }) {
  const cancel = () => request("POST", path`/v1/tasks/${task.id}/cancel?node=${task.node_id}`);
  const cancellable = useMay().operate && task.cancellable && task.state === "running";
  return (
    <Card
      title={`${capital(task.kind)} in progress`}
      actions={
        cancellable && (
          <Button small onClick={cancel}>
            Cancel the {task.kind}
          </Button>
        )
      }
    >
      <TaskProgress task={task} />
    </Card>
  );
}

export function Thaw({ vm, onClose }: VmDialog) {
  const sync = vm.sync === true || vm.sync_state === "waiting";
  return (
    <FormDialog
      title={`Thaw ${vm.name}?`}
      action={sync ? "Both machines are off: thaw" : "That machine is off: thaw"}
      danger
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/vms/${vm.id}/thaw`)}
    >
      <p>
        If the replica’s machine is on, {vm.name} may already be running there. In that case, any changes made here after thawing will later
        be set aside.
      </p>
      {sync && (
        <p>
          The third machine, which acts as the witness, must also be off. Otherwise, a failover may wrongly report that no data was lost.
        </p>
      )}
    </FormDialog>
  );
}

function pendingText(vm: Vm): string {
  const words: Partial<Record<string, (next: number) => string>> = {
    lan: () => (vm.lan ? "a LAN interface" : "no LAN interface"),
    mac: () => `the MAC address ${String(vm.pending?.mac?.next)}`,
    vlan: (next) => (next ? `a connection to VLAN ${next}` : "no VLAN"),
    [vm.iso ? "iso" : "iso2"]: () => "a CD drive",
    vcpus: (next) => `${next} CPUs`,
    memory_bytes: (next) => `${bytes(next)} of memory`,
    disk_bytes: (next) => `a disk of ${bytes(next)}`,
    data_disks: () => dataDisksText(vm.data_disks ?? []),
  };
  const others = Object.entries(vm.pending ?? {}).flatMap(([key, { next }]) => words[key]?.(Number(next)) ?? []);
  return list([...others, ...pendingDevices(vm)]);
}

function Rescue({ vm }: { vm: Vm }) {
  const waits = vm.pending?.rescue !== undefined;
  if (!vm.rescue || !vm.iso) return waits ? <Note>Restart the VM here to boot from its disk again.</Note> : null;

  return (
    <Note tone="warn">
      {waits ? "After a restart, this" : "This"} VM boots from {vm.iso} instead of its disk. When you have finished, eject the CD under
      “Details”.
    </Note>
  );
}

/** Everything that must be seen on every tab: a fault, a change that waits for a restart, and the running tasks. */
export function State({ vm }: { vm: Vm }) {
  const tasks = usePool().tasks.filter((task) =>
    task.vm_id ? task.vm_id === vm.id : task.subject === vm.name && !["drain", "reboot"].includes(task.kind),
  );
  const note = stateNote(vm, usePool().status?.problems);
  const pending = pendingText(vm);
  const virtio = virtioNote(vm);
  const [last] = tasks;
  return (
    <>
      <CorruptDisk vm={vm} />
      <DamagedDisk vm={vm} />
      <RewoundDisk vm={vm} />
      {note && vm.reason_advice?.cause_code !== "disk-corrupt" && (
        <Note tone={note.tone}>
          <Prose text={note.text} advice={note.advice} /> {vm.state === "lost" && <a href={href("machines", vm.node)}>Go to {vm.node}</a>}
        </Note>
      )}
      <Rescue vm={vm} />
      {pending && <Note>The VM will have {pending} after you restart it here. Rebooting from inside the VM is not enough.</Note>}
      {virtio && <Note>{virtio}</Note>}
      {last?.state === "failed" && (
        <Note tone="warn">
          The last {last.kind} failed: <Prose text={last.error?.message ?? ""} advice={last.error} />
        </Note>
      )}
      {tasks
        .filter((task) => !task.finished)
        .map((task) => (
          <Running key={task.id} task={task} />
        ))}
    </>
  );
}
