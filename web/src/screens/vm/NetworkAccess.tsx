import { useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { isRented } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox, FormDialog, Note } from "../../ui/index.ts";
import { confirmedFirewall, firewallChanges, inactiveText, reachedByText, reachesText, typedFirewall } from "../shared/firewall.ts";
import { FirewallFields } from "../shared/FirewallFields.tsx";
import { vlanObstacle } from "../shared/lan.ts";
import { VlanButtons } from "../shared/LanFields.tsx";
import { Opens } from "../shared/Opens.tsx";
import { change } from "./Changes.tsx";
import type { VmDialog } from "./Power.tsx";

function ChangeAccess({ vm, onClose }: VmDialog) {
  const [typed, setTyped] = useState(typedFirewall(vm));
  const [here, setHere] = useState(false);
  const changes = { ...confirmedFirewall(vm), ...firewallChanges(vm, typed), ...(here && { outbound_router: "" }) };

  return (
    <FormDialog
      title={`Network access of ${vm.name}`}
      action="Save"
      disabled={Object.keys(changes).length === 0}
      onClose={onClose}
      onSubmit={() => change(vm, changes)}
    >
      <FirewallFields value={typed} onChange={setTyped} />
      {typed.rules.trim() !== "" && vm.outbound_state !== "active" && (
        <Checkbox
          label={`These addresses are on the network that ${vm.node} is on now`}
          hint="Select this after you replace the router. The addresses are allowed on only one network."
          checked={here}
          onChange={setHere}
        />
      )}
      <p class="hint">The change takes effect immediately, and keeps the VM off rented machines.</p>
    </FormDialog>
  );
}

export function NetworkAccess({ vm, may }: { vm: Vm; may: boolean }) {
  const { machines, vms } = usePool();
  const machine = machines.find(({ id }) => id === vm.node_id);
  const rented = machine !== undefined && isRented(machine);
  const obstacle = machine && vm.lan_vlan ? vlanObstacle(machine, vm.lan_vlan) : undefined;
  const connected = obstacle ? { ...vm, lan_mac: undefined } : vm;
  const inactive = inactiveText(vm);

  return (
    <div class="stack">
      <div class="row">
        <span>
          {reachesText(connected, rented, vms)} {reachedByText(connected, rented, vms)}
        </span>
        {may && !vm.lan && !rented && (
          <Opens
            small
            label="Change network access"
            disabled={Boolean(vm.task)}
            dialog={(close) => <ChangeAccess vm={vm} onClose={close} />}
          >
            Change
          </Opens>
        )}
      </div>
      {inactive && <Note tone="warn">{inactive}</Note>}
      {obstacle && <Note tone="warn">The LAN interface is disconnected, because {obstacle}.</Note>}
      {!obstacle && vm.lan_state === "disconnected" && <Note tone="warn">{vm.node} cannot connect the LAN interface.</Note>}
      {obstacle && machine && <VlanButtons machines={[machine]} />}
    </div>
  );
}
