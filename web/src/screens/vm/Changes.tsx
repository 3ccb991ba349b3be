import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import type { Vm } from "../../api/types";
import { go } from "../../lib/route";
import { hasCopy } from "../../lib/states";
import { usePool } from "../../store/live";
import { Checkbox, FormDialog, Note, Select, TaskProgress, TextField, toast } from "../../ui";
import { useForm, useTask } from "../shared/hooks";
import { checkedName, freeName } from "../shared/names";
import { SizeFields } from "../shared/SizeFields";
import { sizeChanges, typedSize } from "../shared/sizes";
import type { VmDialog } from "./Power";
import { useSnapshots } from "./Snapshots";
import { growthText, isOn } from "./words";

export const change = (vm: Vm, fields: object) => request("POST", path`/v1/vms/${vm.id}/change`, fields);

export function Resize({ vm, onClose }: VmDialog) {
  const [before] = useState({ vcpus: vm.vcpus ?? 1, memory_bytes: vm.memory_bytes, disk_bytes: vm.disk_bytes ?? 0 });
  const [size, setSize] = useState(typedSize(before));
  const changes = sizeChanges(before, size);
  const grows = (changes.disk_bytes ?? 0) > before.disk_bytes;
  return (
    <FormDialog
      title={`Resize ${vm.name}`}
      action="Resize"
      disabled={Object.keys(changes).length === 0}
      onClose={onClose}
      onSubmit={() => change(vm, changes)}
    >
      <SizeFields size={size} onInput={setSize} />
      <p class="hint">CPUs and memory change when you next start or restart it here.</p>
      {grows && <Note tone="warn">The disk grows at once, and can never shrink again. {growthText(vm)}</Note>}
    </FormDialog>
  );
}

export function Rename({ vm, onClose }: VmDialog) {
  const [name, setName] = useState(vm.name);
  return (
    <FormDialog
      title={`Rename ${vm.name}`}
      action="Rename"
      disabled={name.trim() === vm.name}
      onClose={onClose}
      onSubmit={() => change(vm, { name: checkedName(name) })}
    >
      <TextField label="New name" required value={name} onInput={setName} />
      <p>The name {vm.name}.ppn stops working. Addresses and published ports stay, and the VM keeps its own host name.</p>
    </FormDialog>
  );
}

export function Clone({ vm, onClose }: VmDialog) {
  const { form, set, bind } = useForm({ name: freeName(`${vm.name}-clone`, usePool().vms), snapshot: "", start: true });
  const snapshots = useSnapshots(vm).data?.snapshots ?? [];
  const { task, run, leadTo } = useTask();
  const clone = async () => {
    await run(path`/v1/vms/${vm.id}/clone`, { name: checkedName(form.name), snapshot: form.snapshot || undefined, stopped: !form.start });
    leadTo("vms", form.name.trim());
  };
  return (
    <FormDialog title={`Clone ${vm.name}`} action="Clone" onClose={onClose} onSubmit={clone}>
      <TextField
        label="Name of the clone"
        required
        hint={`It is made on ${vm.node}, with an address of its own and no published ports.`}
        {...bind("name")}
      />
      {snapshots.length > 0 && (
        <Select
          label="From"
          value={form.snapshot}
          options={[["", "Its present state"], ...snapshots.map(({ name }) => [name, name] as const)]}
          onChange={set("snapshot")}
        />
      )}
      <Checkbox
        label="Start it"
        hint="Its programs run as in the original, and may send the same mails."
        checked={form.start}
        onChange={set("start")}
      />
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Options({ vm, onClose }: VmDialog) {
  const { form, set, bind } = useForm({
    group: vm.group ?? "",
    restart: vm.restart !== "never",
    private: vm.private === true,
    stay: Boolean(vm.required_node),
  });
  const node = vm.required_node || vm.node;
  const save = () =>
    change(vm, {
      group: form.group.trim(),
      restart: form.restart ? "always" : "never",
      private: form.private,
      required_node: form.stay ? node : "",
    });
  return (
    <FormDialog title={`Options of ${vm.name}`} action="Save" onClose={onClose} onSubmit={save}>
      <TextField
        label="Group"
        placeholder="default"
        hint="It reaches only the VMs of its group. A change also cuts open connections."
        {...bind("group")}
      />
      <Checkbox label="Start it again after a crash or a power cut" checked={form.restart} onChange={set("restart")} />
      <Checkbox label="Keep it off rented machines" checked={form.private} onChange={set("private")} />
      <Checkbox label={`Keep it on ${node}`} checked={form.stay} onChange={set("stay")} />
    </FormDialog>
  );
}

export function Remove({ vm, onClose }: VmDialog) {
  const [was] = useState(vm);
  const lost = was.state === "lost";
  const remove = async () => {
    const screen = location.hash;
    await (lost ? request("POST", path`/v1/vms/${vm.id}/lost`, {}) : request("DELETE", path`/v1/vms/${vm.id}`));
    toast(lost ? `${vm.name} is given up.` : `${vm.name} goes into the trash.`);
    if (location.hash === screen) go("vms");
  };
  return (
    <FormDialog title={`Remove ${vm.name}`} action={lost ? "Give it up" : "Remove"} danger onClose={onClose} onSubmit={remove}>
      {lost ? (
        <p>
          Do this only if {vm.node} is gone for good. The name becomes free. If that machine comes back, the VM stays off and goes into the
          trash.
        </p>
      ) : (
        <p>
          {isOn(was) ? "It shuts down and goes" : "It goes"} into the trash, where you can restore it for seven days, or fewer if its
          machine’s disk is full. Its backups stay.
        </p>
      )}
      {hasCopy(was) && (
        <Note tone="warn">
          {lost
            ? `It has a copy on ${was.copy_node ?? ""}. To keep the VM, start it from that copy instead.`
            : `Its copy on ${was.copy_node ?? ""} is deleted.`}
        </Note>
      )}
    </FormDialog>
  );
}
