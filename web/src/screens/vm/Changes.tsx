import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Vm } from "../../api/schema.ts";
import { go } from "../../lib/route.ts";
import { hasReplica, isRented } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox, FormDialog, Note, Select, TaskProgress, TextField, toast } from "../../ui/index.ts";
import { AllowRented } from "../shared/AllowRented.tsx";
import { DataDiskFields } from "../shared/DataDiskFields.tsx";
import { firewallChanges, isRestricted, typedFirewall } from "../shared/firewall.ts";
import { BlockInternet } from "../shared/FirewallFields.tsx";
import { useForm, useTask } from "../shared/hooks.ts";
import { lanChanges, typedLan, unlessRestricted } from "../shared/lan.ts";
import { LanFields } from "../shared/LanFields.tsx";
import { checkedName, freeName } from "../shared/names.ts";
import { SizeFields } from "../shared/SizeFields.tsx";
import { dataDiskChanges, gibText, sizeChanges, typedSize } from "../shared/sizes.ts";
import { ThinDisk } from "../shared/ThinDisk.tsx";
import { tuningChanges, typedTuning } from "../shared/tuning.ts";
import { TuningFields } from "../shared/TuningFields.tsx";
import { useAcceptLoss } from "./AcceptLoss.tsx";
import type { VmDialog } from "./Power.tsx";
import { useSnapshots } from "./Snapshots.tsx";
import { growthText, isOn } from "./words.ts";

export const change = (vm: Vm, fields: object) => request("POST", path`/v1/vms/${vm.id}/change`, fields);

/** The field is sent only if it has changed. */
function useThin(vm: Vm) {
  const [thin, setThin] = useState(vm.thin === true);
  return { change: thin === (vm.thin === true) ? {} : { thin }, field: <ThinDisk checked={thin} onChange={setThin} /> };
}

export function Resize({ vm, onClose }: VmDialog) {
  const [before] = useState({ vcpus: vm.vcpus ?? 1, memory_bytes: vm.memory_bytes, disk_bytes: vm.disk_bytes ?? 0 });
  const [size, setSize] = useState(typedSize(before));
  const [existing] = useState(vm.data_disks ?? []);
  const [disks, setDisks] = useState(existing.map(gibText));
  const changes = { ...sizeChanges(before, size), ...dataDiskChanges(existing, disks) };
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
      <DataDiskFields sizes={disks} existing={existing} offsets={vm.data_disk_offsets} onInput={setDisks} />
      <p class="hint">CPU and memory changes take effect the next time you start or restart the VM from PPN.</p>
      {disks.length > 0 && (grows || changes.data_disks) && (
        <Note tone="warn">
          Disk changes also take effect at the next start. Then format the new disk or extend its volume inside the VM. You cannot shrink or
          remove a disk later.
        </Note>
      )}
      {grows && disks.length === 0 && <Note tone="warn">The disk grows immediately and cannot be shrunk later. {growthText(vm)}</Note>}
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
      <p>The name {vm.name}.ppn will stop working. IP addresses, published ports and the hostname inside the VM do not change.</p>
    </FormDialog>
  );
}

/** A clone has the network settings of the original, apart from its MAC address. */
function useCloneNetwork(vm: Vm) {
  const original = { lan: vm.lan === true, vlan: vm.vlan, vlan_tags: vm.vlan_tags };
  const [lan, setLan] = useState(typedLan(original));
  const [firewall, setFirewall] = useState(typedFirewall(vm));
  const restricted = isRestricted(firewall);

  return {
    change: { ...lanChanges(original, unlessRestricted(lan, restricted)), ...firewallChanges(vm, firewall) },
    fields: (
      <>
        <BlockInternet checked={firewall.noInternet} onChange={(noInternet) => setFirewall({ ...firewall, noInternet })} />
        {!restricted && <LanFields value={lan} node={vm.node_id} onChange={setLan} />}
      </>
    ),
  };
}

export function Clone({ vm, onClose }: VmDialog) {
  const { form, set, bind } = useForm({ name: freeName(`${vm.name}-clone`, usePool().vms), snapshot: "", start: true, allowRented: false });
  const onRented = usePool().machines.some((machine) => machine.id === vm.node_id && isRented(machine));
  const snapshots = useSnapshots(vm).data?.snapshots ?? [];
  const { task, run, leadTo } = useTask();
  const loss = useAcceptLoss();
  const network = useCloneNetwork(vm);
  const thin = useThin(vm);
  const clone = async () => {
    const body = {
      name: checkedName(form.name),
      snapshot: form.snapshot || undefined,
      stopped: !form.start,
      allow_rented: form.allowRented || undefined,
    };
    await loss.attempt((consent) => run(path`/v1/vms/${vm.id}/clone`, { ...body, ...thin.change, ...network.change, ...consent }));
    leadTo("vms", form.name.trim());
  };
  return (
    <FormDialog title={`Clone ${vm.name}`} action="Clone" onClose={onClose} onSubmit={clone}>
      <TextField
        label="Name of the clone"
        required
        hint={`The clone is created on ${vm.node}, with its own address and no published ports.`}
        {...bind("name")}
      />
      {snapshots.length > 0 && (
        <Select
          label="From"
          value={form.snapshot}
          options={[["", "Current state"], ...snapshots.map(({ name }) => [name, name] as const)]}
          onChange={set("snapshot")}
        />
      )}
      {onRented && <AllowRented what="the clone" checked={form.allowRented} onChange={set("allowRented")} />}
      {network.fields}
      <Checkbox
        label="Start the new VM"
        hint="The new VM runs the same programs as the original, so it may send duplicate emails."
        checked={form.start}
        onChange={set("start")}
      />
      {thin.field}
      {loss.field}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Options({ vm, onClose }: VmDialog) {
  const { form, set, bind } = useForm({
    group: vm.group === vm.id ? "" : (vm.group ?? ""),
    alone: vm.group === vm.id,
    restart: vm.restart !== "never",
    private: vm.private === true,
    stay: Boolean(vm.required_node),
  });
  const thin = useThin(vm);
  const [before] = useState(vm);
  const [tuning, setTuning] = useState(typedTuning(before));
  const node = vm.required_node || vm.node;
  const save = () =>
    change(vm, {
      group: form.alone ? vm.id : form.group.trim(),
      restart: form.restart ? "always" : "never",
      private: form.private,
      ...thin.change,
      ...tuningChanges(before, tuning),
      required_node: form.stay ? node : "",
    });
  return (
    <FormDialog title={`Options for ${vm.name}`} action="Save" onClose={onClose} onSubmit={save}>
      <Checkbox label="Isolate it from other VMs" checked={form.alone} onChange={set("alone")} />
      {!form.alone && (
        <TextField
          label="Group"
          placeholder="default"
          hint="A VM can only reach other VMs in the same group. Changing the group also drops open connections."
          {...bind("group")}
        />
      )}
      <TuningFields value={tuning} onInput={setTuning} />
      {thin.field}
      <Checkbox label="Restart after a crash or power cut" checked={form.restart} onChange={set("restart")} />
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
    toast(lost ? `${vm.name} has been abandoned.` : `Moving ${vm.name} to the trash.`);
    if (location.hash === screen) go("vms");
  };
  return (
    <FormDialog title={`Remove ${vm.name}`} action={lost ? "Abandon VM" : "Remove"} danger onClose={onClose} onSubmit={remove}>
      {lost ? (
        <p>
          Do this only if {vm.node} is permanently lost. The VM’s name becomes available again. If the machine does come back, the VM stays
          off and is moved to the trash.
        </p>
      ) : (
        <p>
          {isOn(was) ? "The VM will be shut down and moved" : "The VM will be moved"} to the trash. You can restore it for seven days, or
          less if the machine runs out of disk space or the VM is less than a day old. Backups are kept.
        </p>
      )}
      {hasReplica(was) && (
        <Note tone="warn">
          {lost
            ? `This VM has a replica on ${was.copy_node ?? ""}. To keep the VM, fail over to the replica instead.`
            : `The replica on ${was.copy_node ?? ""} will be deleted.`}
        </Note>
      )}
    </FormDialog>
  );
}
