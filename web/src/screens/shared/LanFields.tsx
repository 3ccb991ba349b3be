import type { Machine } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { isDown, isRented, runsVms } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Checkbox, Note, TextField } from "../../ui/index.ts";
import { opened } from "../../ui/Advice.tsx";
import { ALL_VLANS, carries, readVlans, type TypedLan, typedLan, VLAN_MAX, vlanObstacle } from "./lan.ts";

const BUTTONS_MAX = 4;

/** Opens the machines' settings above the current dialog, so that a form keeps its contents. */
export function VlanButtons({ machines }: { machines: readonly Machine[] }) {
  const able = machines.filter((machine) => machine.vlans && machine.link === "cable" && !isDown(machine));
  if (!useMay().operate || able.length === 0) return null;

  return (
    <div class="row">
      {able.slice(0, BUTTONS_MAX).map(({ name }) => (
        <Button key={name} small onClick={() => opened.set({ dialog: "vlans", subject: name })}>
          VLANs of {name}
        </Button>
      ))}
    </div>
  );
}

function Carriers({ vlan, node }: { vlan: number; node: string | undefined }) {
  const hosts = usePool().machines.filter((machine) => runsVms(machine) && !isRented(machine));
  const carriers = hosts.filter((machine) => carries(machine, vlan)).map(({ name }) => name);
  const own = hosts.find(({ id }) => id === node);
  const obstacle = own ? vlanObstacle(own, vlan) : carriers.length === 0 && `No machine with an Ethernet cable carries VLAN ${vlan}`;

  return (
    <div class="stack" role="status">
      {obstacle && <Note tone="warn">{obstacle}.</Note>}
      {obstacle && <VlanButtons machines={own ? [own] : hosts} />}
      {carriers.length > 0 && (
        <p class="hint">
          VLAN {vlan} is available on {list(carriers)}.
        </p>
      )}
    </div>
  );
}

interface Props {
  value: TypedLan;
  /** The ID of the VM's machine, if it is already known. */
  node?: string;
  /** An empty VLAN field keeps the backup's VLAN. */
  restores?: boolean;
  onChange: (value: TypedLan) => void;
}

export function LanFields({ value, node, restores, onChange }: Props) {
  const supportsVlans = usePool().machines.some(({ vlans }) => vlans) || value.vlan !== "";
  const [vlan] = readVlans(value.vlan) ?? [];

  return (
    <>
      <Checkbox
        label="Connect to the office network"
        hint={`The VM gets an address from your router, and anyone on ${value.lan && vlan ? `VLAN ${vlan}` : "the office network"} can reach all its ports.`}
        checked={value.lan}
        onChange={(lan) => onChange({ ...value, lan })}
      />
      {value.lan && (
        <TextField
          label="MAC address"
          placeholder="Automatic"
          hint="To take over an old server’s IP address, enter its MAC address, such as 00:50:56:12:ab:cd. Keep that server switched off."
          value={value.mac}
          onInput={(mac) => onChange({ ...value, mac })}
        />
      )}
      {value.lan && supportsVlans && value.vlan !== ALL_VLANS && (
        <TextField
          label="VLAN"
          type="number"
          min={0}
          max={VLAN_MAX}
          placeholder={restores ? "As in the backup" : "None"}
          hint={`Leave this empty unless your network is divided into VLANs.${restores ? " To remove the backup’s VLAN, enter 0." : ""}`}
          value={value.vlan}
          onInput={(typed) => onChange({ ...value, vlan: typed })}
        />
      )}
      {value.lan && supportsVlans && vlan === undefined && (
        <Checkbox
          label="Let the guest tag its own frames"
          hint="Only routers and firewalls need this. The guest can then join every tagged network on its machine’s switch port."
          checked={value.vlan === ALL_VLANS}
          onChange={(all) => onChange({ ...value, vlan: all ? ALL_VLANS : "" })}
        />
      )}
      {value.lan && vlan !== undefined && <Carriers vlan={vlan} node={node} />}
    </>
  );
}

/** For a restore, where the backup's setting is not known. Undefined keeps that setting. */
export function LanOverride({ value, onChange }: { value: TypedLan | undefined; onChange: (value: TypedLan | undefined) => void }) {
  return (
    <>
      <Checkbox
        label="Change the LAN interface"
        checked={value !== undefined}
        onChange={(changes) => onChange(changes ? typedLan({ lan: true }) : undefined)}
      />
      {value && <LanFields value={value} restores onChange={onChange} />}
    </>
  );
}
