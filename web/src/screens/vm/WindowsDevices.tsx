import { useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { Checkbox, FormDialog, Select } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { change } from "./Changes.tsx";
import type { VmDialog } from "./Power.tsx";
import { devicesText, type Stage, STAGE_HINTS, stageChoices } from "./windows.ts";

function ChangeDevices({ vm, onClose }: VmDialog) {
  const [virtio, setVirtio] = useState<Stage>(vm.virtio ?? "off");
  const [vmgenid, setVmgenid] = useState(vm.vmgenid === true);
  const [ssd, setSsd] = useState(vm.ssd === true);

  return (
    <FormDialog title={`Devices of ${vm.name}`} action="Save" onClose={onClose} onSubmit={() => change(vm, { virtio, vmgenid, ssd })}>
      <Select label="Disks and network" hint={STAGE_HINTS[virtio]} value={virtio} options={stageChoices(vm)} onChange={setVirtio} />
      <Checkbox
        label="VM generation ID"
        hint="Tells Windows about a revert, restore, clone or failover. A domain controller needs this."
        checked={vmgenid}
        onChange={setVmgenid}
      />
      <Checkbox
        label="Report SATA disks as solid state"
        hint="Windows then frees unused space instead of defragmenting, which keeps replicas and backups small."
        checked={ssd}
        onChange={setSsd}
      />
      <p class="hint">The change takes effect the next time you start or restart the VM from PPN.</p>
    </FormDialog>
  );
}

export function WindowsDevices({ vm, may }: { vm: Vm; may: boolean }) {
  return (
    <div class="row">
      {devicesText(vm)}
      {may && (
        <Opens small label="Change the devices" disabled={Boolean(vm.task)} dialog={(close) => <ChangeDevices vm={vm} onClose={close} />}>
          Change
        </Opens>
      )}
    </div>
  );
}
