import { useState } from "preact/hooks";
import { ApiError, path, request } from "../../api/client.ts";
import type { Machine } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { isDown } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { FormDialog, Note, TextField } from "../../ui/index.ts";
import { readVlans, VLAN_MAX } from "../shared/lan.ts";
import { Opens } from "../shared/Opens.tsx";

const VLANS_MAX = 12;

export function VlansDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const { machines, vms } = usePool();
  const machine = machines.find(({ name }) => name === node);
  const [text, setText] = useState(machine?.vlans?.join(", ") ?? "");
  const vlans = readVlans(text);
  const removed = machine?.vlans?.filter((vlan) => vlans && !vlans.includes(vlan)) ?? [];
  const affected = vms.filter((vm) => vm.node_id === machine?.id && removed.includes(vm.lan_vlan ?? 0));

  const save = async () => {
    if (!vlans || vlans.length > VLANS_MAX) throw new ApiError("invalid", `Enter at most ${VLANS_MAX} numbers from 1 to ${VLAN_MAX}.`);
    return request("PUT", path`/v1/nodes/${machine?.id ?? node}/vlans`, { vlans });
  };

  return (
    <FormDialog title={`VLANs of ${node}`} action="Save" danger={affected.length > 0} onClose={onClose} onSubmit={save}>
      <TextField
        label="VLAN IDs"
        placeholder="20, 30"
        hint={`PPN cannot detect VLANs. Enter those that are tagged on the switch port that ${node} is plugged into.`}
        value={text}
        onInput={setText}
      />
      {affected.length > 0 && <Note tone="warn">This disconnects the LAN interface of {list(affected.map(displayName))}.</Note>}
    </FormDialog>
  );
}

export function Vlans({ machine }: { machine: Machine }) {
  const { operate } = useMay();
  const { name, link, vlans = [] } = machine;

  return (
    <div class="row">
      {vlans.length === 0 ? "None" : `${vlans.join(", ")}${link === "cable" ? "" : " (unavailable without an Ethernet cable)"}`}
      {operate && !isDown(machine) && (
        <Opens small label="Change the VLANs" dialog={(close) => <VlansDialog node={name} onClose={close} />}>
          Change
        </Opens>
      )}
    </div>
  );
}
