import { useEffect, useMemo, useState } from "preact/hooks";
import { command, path, request, toError } from "../../api/client";
import { href } from "../../lib/route";
import { useGet, useTick } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay, useSession } from "../../store/session";
import { Badge, Button, Card, Choices, Dialog, Empty, ErrorNote, FormDialog, Loading, Note, Select, TextField } from "../../ui";
import { type Person, usePeople } from "../people/usePeople";
import { machineOptions, useForm } from "../shared/hooks";
import { checkedName, freeName, nameLike } from "../shared/names";
import { Opens } from "../shared/Opens";
import { OwnerOnly } from "../shared/OwnerOnly";
import { isLastOwner, isTrusted } from "../shared/sealing";
import { TunnelHints } from "../shared/TunnelHints";
import { useSealing } from "../shared/useSealing";
import { Vpn, type VpnState } from "./Vpn";

type May = "nothing" | "look" | "operate" | "owner";

interface Device {
  id: string;
  name: string;
  node: string;
  ipv4: string;
  live: boolean;
  blocked?: boolean;
  may: May;
  person?: string;
  vpn?: boolean;
}

interface Added {
  name: string;
  config: string;
  locked: boolean;
  qr?: { size: number; path: string };
}

const RIGHTS = [
  { value: "nothing", title: "Reach VMs", text: "It cannot open this page" },
  { value: "look", title: "Look", text: "It also sees this page" },
  { value: "operate", title: "Operate", text: "It also changes and removes VMs" },
  { value: "owner", title: "Owner", text: "With a passkey, it may do everything" },
] as const;
const MAY = {
  nothing: "Reaches VMs",
  look: "Reaches VMs, and may look at this page",
  operate: "Reaches VMs, and may operate them from this page",
  owner: "Is the owner’s, and may do everything",
};
/** wg-quick takes the name of the file for the interface. */
const INTERFACE_NAME_MAX = 15;
/** No event tells of a change of the VPN. */
const VPN_POLL_MS = 5000;

function Right({ value, onChange }: { value: May; onChange: (may: May) => void }) {
  return (
    <>
      <Choices label="What it may do" value={value} options={RIGHTS} onChange={onChange} />
      {value === "operate" && (
        <Note tone="warn">
          Whoever holds the device then has the consoles of all VMs, with no password for this page. Machines, devices and keys stay yours
          alone.
        </Note>
      )}
      {value === "owner" && (
        <Note tone="warn">
          Open this page on it within a day, and make its passkey. Until then, whoever holds it can. An earlier passkey of it ends.
        </Note>
      )}
    </>
  );
}

function Add({
  devices,
  vpn,
  person,
  onAdded,
  onClose,
}: {
  devices: Device[];
  vpn: boolean;
  person?: Person;
  onAdded: (added: Added, seesPage: boolean) => void;
  onClose: () => void;
}) {
  const { machines } = usePool();
  const name = freeName(nameLike(`${person?.name ?? ""} phone`, "phone"), devices);
  const { form, set, bind } = useForm<{ name: string; may: May; via: string; endpoint: string }>({
    name,
    may: person ? "nothing" : "look",
    via: "",
    endpoint: "",
  });
  const reachable = machines.some((machine) => machine.public_endpoints?.length);
  const ofMachine = !vpn || form.via !== "";
  const add = async () => {
    const fields = {
      name: checkedName(form.name),
      via: form.via,
      endpoint: ofMachine ? form.endpoint.trim() : "",
      right: form.may === "nothing" ? "" : form.may,
      person: person?.id,
    };
    onAdded(await command<Added>("device-add", fields), person !== undefined || form.may !== "nothing");
  };
  const hint = reachable
    ? "Optional: a name that follows your public address."
    : "No machine has a public address. With a machine’s office address, it works in the office.";
  return (
    <FormDialog
      title={person ? `Add a device for ${person.name}` : "Add a device"}
      action="Add the device"
      onClose={onClose}
      onSubmit={add}
    >
      <TextField label="Name" required {...bind("name")} />
      {!person && <Right value={form.may} onChange={set("may")} />}
      {!person && <p class="hint">It reaches all VMs. For somebody who needs only some, add a person first.</p>}
      <Select
        label="Connects through"
        value={form.via}
        options={machineOptions(machines, vpn ? "The VPN" : "Automatic")}
        onChange={set("via")}
      />
      {ofMachine && <TextField label="Address of that machine" required={!reachable} hint={hint} {...bind("endpoint")} />}
    </FormDialog>
  );
}

const stillLocked = (name: string) =>
  `${name} only looks for now. On a machine at home, run: ppn device unlock ${name} (on PPN OS: the keys p, d on its screen)`;

function Code({
  added: { name, config, qr, locked },
  page,
  trustable,
  onClose,
}: {
  added: Added;
  page: string | undefined;
  trustable: boolean;
  onClose: () => void;
}) {
  const file = useMemo(() => URL.createObjectURL(new Blob([config], { type: "application/octet-stream" })), [config]);
  useEffect(() => () => URL.revokeObjectURL(file), [file]);
  return (
    <Dialog title={`Connect ${name}`} onClose={onClose}>
      <p>
        <strong>A phone:</strong> scan this with the WireGuard app.
      </p>
      {qr && (
        <svg
          class="qr"
          role="img"
          aria-label={`QR code for ${name}`}
          viewBox={`-4 -4 ${qr.size + 8} ${qr.size + 8}`}
          shape-rendering="crispEdges"
        >
          <path d={qr.path} />
        </svg>
      )}
      <p>
        <strong>A Windows PC or a Mac:</strong> import the file in the WireGuard app, and then delete it.
        {!isSecureContext && " If the browser calls the download insecure, choose Keep."}
      </p>
      {page && (
        <p>
          Switch the connection on, and open <strong>{page}</strong> there.
        </p>
      )}
      <TunnelHints />
      {trustable && (
        <p>
          If it is your own and is to open sealed VMs, press <strong>Trust</strong> beside it under Encryption now.
        </p>
      )}
      {locked && <Note tone="warn">{stillLocked(name)}</Note>}
      <Note tone="warn">This is the device’s private key. It is shown once and kept nowhere.</Note>
      <footer>
        <a class="button" href={file} download={`${`ppn-${name}`.slice(0, INTERFACE_NAME_MAX)}.conf`}>
          Save the file
        </a>
        <Button kind="primary" onClick={onClose}>
          Done
        </Button>
      </footer>
    </Dialog>
  );
}

const LAST_OWNER = (
  <Note tone="warn">
    This is your only device with the right Owner, and without it you would need a terminal, or the paper and a machine’s screen. First add
    another, and make its passkey. If you have sealed machines, trust it too.
  </Note>
);

function ChangeRight({ device, last, onClose }: { device: Device; last: boolean; onClose: () => void }) {
  const [may, setMay] = useState(device.may);
  const save = async () => {
    const { locked } = await command<{ locked: boolean }>("device-right", { name: device.id, right: may === "nothing" ? "none" : may });
    if (locked) throw new Error(`The right is saved, but ${stillLocked(device.name)}`);
  };
  return (
    <FormDialog title={`Right of ${device.name}`} action="Save" disabled={last && may !== "owner"} onClose={onClose} onSubmit={save}>
      <Right value={may} onChange={setMay} />
      {last && may !== "owner" && LAST_OWNER}
    </FormDialog>
  );
}

/** `last`: the page is open on this device, and no other one could stand in. `vpn`: it would do better with the VPN. */
function Row({
  device,
  last,
  vpn,
  people,
  reload,
}: {
  device: Device;
  last: boolean;
  vpn: boolean;
  people: Person[] | undefined;
  reload: () => void;
}) {
  const person = people?.find(({ id }) => id === device.person);
  const orphaned = device.person !== undefined && people !== undefined && person === undefined;
  const works = device.live && (device.vpn === true || device.node !== "") && !orphaned && !device.blocked;
  const may = device.person === undefined ? MAY[device.may] : `Reaches what ${person?.name ?? "its person"} uses`;
  // A lost device must go at once, also while the machine with the admin key is off, or the log is full.
  const removeOrBlock = () =>
    command("device-remove", { name: device.id }).catch((thrown: unknown) => {
      if (device.blocked || !["unreachable", "refused", "timeout", "full", "io"].includes(toError(thrown).code)) throw thrown;
      return request("POST", path`/v1/devices/${device.id}/block`).then(reload);
    });
  const remove = (close: () => void) => (
    <FormDialog title={`Remove ${device.name}`} action="Remove" danger disabled={last} onClose={close} onSubmit={removeOrBlock}>
      {last ? (
        LAST_OWNER
      ) : (
        <p>It loses its connection to the pool, and its key never works again. You can add the device anew, with a new code.</p>
      )}
    </FormDialog>
  );
  return (
    <li>
      <div>
        <strong>{device.name}</strong>
        <span class="hint">
          {works
            ? `${may}. Through ${device.vpn ? "the VPN" : device.node}, as ${device.ipv4}`
            : device.blocked
              ? "It reaches nothing. Remove it again when the machine with the admin key runs."
              : orphaned
                ? "Its person is gone. Remove it."
                : "Remove it, and add it again."}
        </span>
        {works && vpn && !device.vpn && (
          <span class="hint">
            It stops when {device.node} is off. To use the VPN, add it again under a new name, and then remove this one.
          </span>
        )}
      </div>
      {!works && <Badge tone="warn" word={device.blocked ? "Blocked" : "Does not work"} />}
      {useMay().own && (
        <div class="row">
          {device.person === undefined && !device.blocked && (
            <Opens
              small
              label={`Change the right of ${device.name}`}
              dialog={(close) => <ChangeRight device={device} last={last} onClose={close} />}
            >
              Change the right
            </Opens>
          )}
          <Opens small kind="quiet" icon="trash" label={`Remove ${device.name}`} dialog={remove} />
        </div>
      )}
    </li>
  );
}

/** With `person`, it has only her devices. */
export function Devices({ person }: { person?: Person }) {
  const entries = usePool().seen["log-entry"];
  const { data, error, reload } = useGet<{ page: string; devices: Device[] }>("/v1/devices", [entries]);
  const people = usePeople();
  const vpn = useGet<VpnState>("/v1/vpn", [entries, useTick(VPN_POLL_MS)]);
  const hasVpn = vpn.data?.address !== undefined;
  const [shown, setShown] = useState<{ added: Added; seesPage: boolean }>();
  const devices = data?.devices ?? [];
  const session = useSession();
  const sealing = useSealing().data;
  const isLast = (device: Device) => Boolean(session.device) && device.name === session.who && isLastOwner(device, devices, sealing);
  const listed = devices.filter((device) => !person || device.person === person.id);
  const add = (
    <Opens
      small
      icon="plus"
      label={person && `Add a device for ${person.name}`}
      dialog={(close) => (
        <Add devices={devices} vpn={hasVpn} person={person} onAdded={(added, seesPage) => setShown({ added, seesPage })} onClose={close} />
      )}
    >
      Add a device
    </Opens>
  );
  return (
    <div class="stack">
      <Card title="Phones and PCs" actions={useMay().own && add}>
        <ErrorNote error={error} />
        {!data && !error && <Loading />}
        {data && person && listed.length === 0 && (
          <p class="muted">Add one for work from home or on the road. For shared folders in the office, the login is enough.</p>
        )}
        {!person && data?.devices.length === 0 && (
          <Empty icon="phone" title="No device yet">
            With the WireGuard app, a phone or a Windows PC reaches your VMs and this page from anywhere.
          </Empty>
        )}
        {listed.length > 0 && (
          <ul class="rows">
            {listed.map((device) => (
              <Row
                key={device.id}
                device={device}
                last={isLast(device)}
                vpn={hasVpn && !isTrusted(sealing, device)}
                people={people.data?.people}
                reload={reload}
              />
            ))}
          </ul>
        )}
        {listed.length > 0 && <TunnelHints />}
        {!person && (
          <p class="hint">
            Add the devices of employees under <a href={href("people")}>People</a>.
          </p>
        )}
        <OwnerOnly what="add or remove a device or a person, or to change their rights" />
        {shown && (
          <Code
            added={shown.added}
            page={shown.seesPage ? data?.page : undefined}
            trustable={shown.seesPage && sealing?.authority === true}
            onClose={() => setShown(undefined)}
          />
        )}
      </Card>
      {!person && vpn.data && <Vpn state={vpn.data} onChange={vpn.reload} />}
    </div>
  );
}
