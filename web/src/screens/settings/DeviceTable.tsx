import type { Device, Person } from "../../api/schema.ts";
import { ago } from "../../lib/format.ts";
import { useNow } from "../../store/hooks.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import { Badge, Empty } from "../../ui/index.ts";

const MAY = {
  nothing: "Can reach VMs",
  look: "Can reach VMs and view the web UI",
  operate: "Can reach VMs and manage them in the web UI",
  owner: "Owner’s device with full access",
};

interface Props {
  devices: Device[];
  /** The person whose devices these are, if they all belong to one. */
  person: Person | undefined;
  people: Person[] | undefined;
  /** Whether the device should connect through the VPN. */
  needsVpn: (device: Device) => boolean;
  actions: ((device: Device) => RowEntries) | undefined;
}

const userOf = (device: Device, people: Props["people"]) => people?.find(({ id }) => id === device.person);

const accessText = (device: Device, people: Props["people"]) =>
  device.person === undefined ? MAY[device.may] : `Has the same access as ${userOf(device, people)?.name ?? "its user"}`;

/** Returns what to do about a device that does not work. */
function faultOf(device: Device, people: Props["people"]): string | undefined {
  if (device.blocked) return "This device has no access. To finish removing it, try again when the machine with the admin key is online.";
  if (device.person !== undefined && people && !userOf(device, people))
    return "This device’s user has been removed. Remove the device as well.";
  return device.live && (device.vpn === true || device.node !== "") ? undefined : "Remove this device and add it again.";
}

function columns({ people, needsVpn }: Props, now: number): Column<Device>[] {
  const name = (device: Device) => (
    <>
      {device.name} {faultOf(device, people) && <Badge tone="warn" word={device.blocked ? "Blocked" : "Not working"} />}
    </>
  );
  const access = (device: Device) => faultOf(device, people) ?? accessText(device, people);
  const connection = (device: Device) =>
    !faultOf(device, people) && (
      <>
        Connects through {device.vpn ? "the VPN" : device.node} with the address {device.ipv4}
        {needsVpn(device) && !device.vpn && (
          <span class="hint">
            This device cannot connect while {device.node} is off. To use the VPN instead, add the device again under a new name, then
            remove this entry.
          </span>
        )}
      </>
    );
  const seen = ({ last_seen_unix_ms: time }: Device) => (time ? `Last connected ${ago(time, now)}` : "No connection has been recorded");

  return [
    { key: "name", title: "Name", sort: (device) => device.name, cell: name },
    { key: "access", title: "Access", sort: access, cell: access },
    { key: "connection", title: "Connection", cell: connection },
    { key: "seen", title: "Activity", sort: (device) => device.last_seen_unix_ms ?? 0, cell: seen },
  ];
}

function NoDevices({ person }: Pick<Props, "person">) {
  if (person)
    return <p class="muted">Add a device for working from home or on the road. In the office, shared folders only need a login.</p>;
  return (
    <Empty icon="phone" title="No devices yet">
      With the WireGuard app, a phone or PC can reach your VMs and the web UI from anywhere.
    </Empty>
  );
}

export function DeviceTable(props: Props) {
  const { devices, person, people, actions } = props;
  const now = useNow();
  return (
    <Table
      noun="device"
      rows={devices}
      id={(device) => device.id}
      name={(device) => device.name}
      text={(device) => [device.name, device.ipv4, accessText(device, people)].join(" ")}
      columns={columns(props, now)}
      filters={[{ key: "access", title: "access", values: (device) => [accessText(device, people)] }]}
      actions={actions}
      empty={<NoDevices person={person} />}
    />
  );
}
