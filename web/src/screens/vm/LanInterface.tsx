import { useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { FormDialog, Note } from "../../ui/index.ts";
import { isRestricted, typedFirewall } from "../shared/firewall.ts";
import { ALL_VLANS, lanChanges, typedLan, vlanFields } from "../shared/lan.ts";
import { LanFields } from "../shared/LanFields.tsx";
import { Opens } from "../shared/Opens.tsx";
import { change } from "./Changes.tsx";
import type { VmDialog } from "./Power.tsx";

function ChangeLan({ vm, onClose }: VmDialog) {
  const [lan, setLan] = useState(typedLan(vm));
  const changes = lanChanges({ ...vm, lan: vm.lan === true }, lan);

  return (
    <FormDialog
      title={`LAN interface of ${vm.name}`}
      action="Save"
      disabled={Object.keys(changes).length === 0}
      onClose={onClose}
      onSubmit={() => change(vm, changes)}
    >
      <LanFields value={lan} node={vm.node_id} onChange={setLan} />
      <p class="hint">The change takes effect the next time you start or restart the VM from PPN.</p>
      {changes.lan && vm.no_cloud_init && !vm.windows && (
        <Note>This VM does not use cloud-init, so you need to set up its second network interface (usually enp0s6) yourself.</Note>
      )}
    </FormDialog>
  );
}

export function DropTags({ vm, onClose }: VmDialog) {
  return (
    <FormDialog
      title={`Drop the VLAN tags of ${vm.name}?`}
      action="Drop the tags"
      onClose={onClose}
      onSubmit={() => change(vm, vlanFields(""))}
    >
      <p>The VM keeps running, and stays on the office network. If it is a router or a firewall, it loses its VLANs.</p>
    </FormDialog>
  );
}

export function PassTags({ vm, onClose }: VmDialog) {
  return (
    <FormDialog
      title={`Let ${vm.name} use VLAN tags?`}
      action="Allow the tags"
      onClose={onClose}
      onSubmit={() => change(vm, vlanFields(ALL_VLANS))}
    >
      <p>Anyone who controls this VM can join every VLAN on its machine’s switch port.</p>
    </FormDialog>
  );
}

export function LanInterface({ vm, may }: { vm: Vm; may: boolean }) {
  if (isRestricted(typedFirewall(vm))) return <span class="muted">None, because it would bypass the VM’s restrictions</span>;

  return (
    <div class="row">
      {vm.lan_mac ? `${vm.lan_mac}${vm.lan_vlan ? ` on VLAN ${vm.lan_vlan}` : ""}` : <span class="muted">None</span>}
      {may && (
        <Opens small label="Change the LAN interface" disabled={Boolean(vm.task)} dialog={(close) => <ChangeLan vm={vm} onClose={close} />}>
          Change
        </Opens>
      )}
    </div>
  );
}
