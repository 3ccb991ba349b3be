// How full a guest's disk is, and the dialog that grows it.
import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { DiskUsage, Vm } from "../../api/schema.ts";
import { bytes, GIB, percent } from "../../lib/format.ts";
import { newId } from "../../lib/id.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, Checkbox, FormDialog, Meter, Note, TextField, toast } from "../../ui/index.ts";
import { isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import { gibBytes, gibText, proposedDisk, usageTone, usedPercent } from "../shared/sizes.ts";
import { change } from "./Changes.tsx";
import type { VmDialog } from "./Power.tsx";
import { growthText, isOutOfReach } from "./words.ts";

export function UsageMeter({ usage }: { usage: DiskUsage }) {
  const { used_bytes: used, total_bytes: total } = usage;
  const text = `${bytes(used)} of ${bytes(total)}`;
  return <Meter label={`${percent(usedPercent(usage))} full`} value={used} max={total} text={text} tone={usageTone(usage)} />;
}

export function GrowDisk({ vm, onClose }: VmDialog) {
  const { status, machines } = usePool();
  const [size, setSize] = useState(gibText(proposedDisk(vm, status?.problems ?? [])));
  const [restart, setRestart] = useState(false);
  const present = vm.disk_bytes ?? 0;
  const hosts = machines.filter(({ name, state }) => state === "alive" && [vm.node, vm.copy_node].includes(name));
  const free = hosts.map(({ name, disk_free_bytes: freeBytes = 0 }) => ` The machine ${name} has ${bytes(freeBytes)} free.`).join("");
  const growsAtBoot =
    vm.state === "running" && (Boolean(vm.data_disks?.length) || (!vm.disk_usage?.grows_live && !vm.no_cloud_init && !vm.from_iso));
  const grow = async () => {
    await change(vm, { disk_bytes: gibBytes(size) });
    if (restart) await request("POST", path`/v1/vms/${vm.id}/restart`, { id: newId() });
    toast(`The disk of ${vm.name} is now ${bytes(gibBytes(size))}. ${growthText(vm)}`);
  };
  return (
    <FormDialog title={`Grow the disk of ${vm.name}`} action="Grow" disabled={gibBytes(size) === present} onClose={onClose} onSubmit={grow}>
      {vm.disk_usage && <UsageMeter usage={vm.disk_usage} />}
      {Boolean(vm.data_disks?.length) && (
        <Note tone="warn">This grows the system disk. Check inside the VM which disk is full, and use Resize for a data disk.</Note>
      )}
      <TextField
        label="New size (GiB)"
        type="number"
        required
        min={present / GIB}
        step="any"
        value={size}
        onInput={setSize}
        hint={`The current size is ${bytes(present)}, including the operating system.${free}`}
      />
      <p>{growthText(vm)} You cannot shrink the disk later.</p>
      {growsAtBoot && (
        <Checkbox label="Restart it now" hint="The VM is unavailable while it restarts." checked={restart} onChange={setRestart} />
      )}
    </FormDialog>
  );
}

export function DiskSpaceCard({ vm }: { vm: Vm }) {
  const { operate } = useMay();
  const usage = vm.disk_usage;
  if (usage === undefined) return null;

  const isShort = usageTone(usage) !== "busy";
  // After an error, do not suggest freeing space, because the recycle bins and previous versions may hold the only intact files.
  const hasError = vm.app_problems?.some(({ severity }) => severity === "error");
  const kind = isShort ? "primary" : "plain";
  const dialog = (close: () => void) => <GrowDisk vm={vm} onClose={close} />;
  const grow = (
    <Opens small kind={kind} disabled={Boolean(vm.task)} dialog={dialog}>
      Grow the disk
    </Opens>
  );
  return (
    <Card title="Disk space" actions={operate && !isOutOfReach(vm) && grow}>
      <div class="stack disk-space">
        <p>
          <strong>{bytes(Math.max(0, usage.total_bytes - usage.used_bytes))}</strong> free
        </p>
        <UsageMeter usage={usage} />
        {isShare(vm) && usage.grows_live && isShort && !hasError && (
          <p class="hint">
            Deleted and overwritten files still use disk space. Once you are sure that your current files are intact, you can free it under
            “Previous versions”.
          </p>
        )}
      </div>
    </Card>
  );
}
