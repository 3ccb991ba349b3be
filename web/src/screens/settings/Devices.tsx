import { useEffect, useMemo, useState } from "preact/hooks";
import { command, path, request, toError } from "../../api/client.ts";
import type { Answer, Device, Person } from "../../api/schema.ts";
import { href } from "../../lib/route.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay, useSession } from "../../store/session.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { Button, Card, Choices, Dialog, ErrorNote, FormDialog, Loading, Note, Select, TextField } from "../../ui/index.ts";
import { OfficePcs } from "../people/OfficePcs.tsx";
import { usePeople } from "../people/usePeople.ts";
import { machineOptions, useForm } from "../shared/hooks.ts";
import { checkedName, freeName, nameLike } from "../shared/names.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { isLastOwner, isTrusted } from "../shared/sealing.ts";
import { TunnelHints } from "../shared/TunnelHints.tsx";
import { useSealing } from "../shared/useSealing.ts";
import { DeviceTable } from "./DeviceTable.tsx";
import { useRemoteAccess, Vpn, type VpnState } from "./Vpn.tsx";

type May = Device["may"];

interface Added {
  name: string;
  config: string;
  locked: boolean;
  office_only?: boolean;
  qr?: { size: number; path: string };
}

const ACCESS_LEVELS = [
  { value: "nothing", title: "VMs only", text: "Cannot open the web UI" },
  { value: "look", title: "View", text: "Can also view the web UI" },
  { value: "operate", title: "Operate", text: "Can also change and remove VMs" },
  { value: "owner", title: "Owner", text: "Full access, protected by a passkey" },
] as const;
/** wg-quick uses the file's name as the interface name. */
const INTERFACE_NAME_MAX = 15;
/** No event reports changes to the VPN, or that a device has connected. */
const VPN_POLL_MS = 5000;

function AccessLevel({ value, onChange }: { value: May; onChange: (may: May) => void }) {
  return (
    <>
      <Choices label="Access level" value={value} options={ACCESS_LEVELS} onChange={onChange} />
      {value === "operate" && (
        <Note tone="warn">
          Anyone who has this device can open the console of any VM, because the web UI does not ask for a password. Only you can manage
          machines, devices and keys.
        </Note>
      )}
      {value === "owner" && (
        <Note tone="warn">
          Open the web UI on the device and create a passkey within 24 hours. Until you do, anyone who has the device can create one. Any
          previous passkey for the device stops working.
        </Note>
      )}
    </>
  );
}

const WITHOUT_VPN = (
  <p class="hint">
    Unless a machine can be reached from the internet, this device will work only inside the office. To use it elsewhere, first set up
    remote access under Settings › Devices.
  </p>
);

function Add({
  devices,
  vpn,
  person,
  onAdded,
  onClose,
}: {
  devices: Device[];
  vpn: VpnState | undefined;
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
  const remoteAccess = useRemoteAccess(vpn, true);
  const asksAccess = !ofMachine && vpn.office_only === true;
  const add = async () => {
    const fields = {
      name: checkedName(form.name),
      via: form.via,
      endpoint: ofMachine ? form.endpoint.trim() : "",
      right: form.may === "nothing" ? "" : form.may,
      person: person?.id,
    };
    if (asksAccess) await remoteAccess.save();
    onAdded(await command<Added>("device-add", fields), person !== undefined || form.may !== "nothing");
  };
  const hint = reachable
    ? "Optional. A dynamic DNS name that points to your public address."
    : "No machine has a public address. If you enter a machine’s LAN address, the device can connect only from the office.";
  return (
    <FormDialog
      title={person ? `Add a device for ${person.name}` : "Add a device"}
      action="Add the device"
      onClose={onClose}
      onSubmit={add}
    >
      <TextField label="Name" required {...bind("name")} />
      {!person && <AccessLevel value={form.may} onChange={set("may")} />}
      {!person && (
        <p class="hint">This device will be able to reach all VMs. To limit someone to specific VMs, add them under People first.</p>
      )}
      <Select
        label="Connects through"
        hint="If you are not sure, leave this as it is."
        value={form.via}
        options={machineOptions(machines, vpn ? "The VPN" : "Automatic")}
        onChange={set("via")}
      />
      {ofMachine && <TextField label="Machine address" required={!reachable} hint={hint} {...bind("endpoint")} />}
      {!vpn && WITHOUT_VPN}
      {asksAccess && (
        <Note tone="warn">The VPN currently works only inside the office. To use this device elsewhere, set up remote access.</Note>
      )}
      {asksAccess && remoteAccess.fields}
    </FormDialog>
  );
}

const stillLocked = (name: string) =>
  `${name} has view-only access until you unlock it. On a machine at its usual location, run: ppn device unlock ${name} (on PPN OS, press p, then d)`;

function Code({
  added: { name, config, qr, locked, office_only },
  router,
  page,
  trustable,
  onClose,
}: {
  added: Added;
  router: string | undefined;
  page: string | undefined;
  trustable: boolean;
  onClose: () => void;
}) {
  const file = useMemo(() => URL.createObjectURL(new Blob([config], { type: "application/octet-stream" })), [config]);
  useEffect(() => () => URL.revokeObjectURL(file), [file]);
  return (
    <Dialog title={`Connect ${name}`} onClose={onClose}>
      {office_only && (
        <Note tone="warn">
          This device will work only inside the office. To use it elsewhere, set up remote access under Settings › Devices, and then add the
          device again.
        </Note>
      )}
      {!office_only && router && <Note tone="warn">To reach the VPN from outside the office, your router must {router}.</Note>}
      <p>
        <strong>On a phone:</strong> install the free WireGuard app, and scan this code with it.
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
        <strong>On a Windows PC or Mac:</strong> save the file, import it into the WireGuard app, and then delete it.
        {!isSecureContext && " If the browser warns that the download is insecure, choose Keep."}
      </p>
      {page && (
        <p>
          Turn on the connection and open <strong>{page}</strong> on the device.
        </p>
      )}
      <TunnelHints />
      {trustable && (
        <p>
          If this is your own device and it needs access to sealed VMs, select <strong>Trust</strong> next to its name under Settings ›
          Encryption now.
        </p>
      )}
      {locked && <Note tone="warn">{stillLocked(name)}</Note>}
      <Note tone="warn">The code and the file contain the device’s private key. PPN does not store the key and cannot show it again.</Note>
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
    This is your only device with Owner access. Without it, you would need either a terminal, or the recovery phrase and a machine’s screen.
    First add another owner device and create its passkey. If you have sealed machines, also mark the new device as trusted.
  </Note>
);

function ChangeAccess({ device, last, onClose }: { device: Device; last: boolean; onClose: () => void }) {
  const [may, setMay] = useState(device.may);
  const save = async () => {
    const { locked } = await command<{ locked: boolean }>("device-right", { name: device.id, right: may === "nothing" ? "none" : may });
    if (locked) throw new Error(`The access level was saved, but ${stillLocked(device.name)}`);
  };
  return (
    <FormDialog
      title={`Access level for ${device.name}`}
      action="Save"
      disabled={last && may !== "owner"}
      onClose={onClose}
      onSubmit={save}
    >
      <AccessLevel value={may} onChange={setMay} />
      {last && may !== "owner" && LAST_OWNER}
    </FormDialog>
  );
}

function Remove({ device, last, reload, onClose }: { device: Device; last: boolean; reload: () => void; onClose: () => void }) {
  // Block the device if it cannot be removed, because a lost device must lose access immediately, even if the machine with the admin key
  // is off or the log is full.
  const removeOrBlock = () =>
    command("device-remove", { name: device.id }).catch((thrown: unknown) => {
      if (device.blocked || !["unreachable", "refused", "timeout", "full", "io"].includes(toError(thrown).code)) throw thrown;
      return request("POST", path`/v1/devices/${device.id}/block`).then(reload);
    });
  return (
    <FormDialog title={`Remove ${device.name}`} action="Remove" danger disabled={last} onClose={onClose} onSubmit={removeOrBlock}>
      {last ? (
        LAST_OWNER
      ) : (
        <p>
          The device will be disconnected from the pool, and its key will be permanently revoked. You can add the device again with a new QR
          code.
        </p>
      )}
    </FormDialog>
  );
}

/** `last` means that this is the current device and no other owner device could replace it. */
const actions = (device: Device, last: boolean, reload: () => void): RowEntries => [
  device.person === undefined &&
    !device.blocked && {
      text: "Change access",
      button: `Change access for ${device.name}`,
      dialog: (close) => <ChangeAccess device={device} last={last} onClose={close} />,
    },
  {
    text: "Remove",
    icon: "trash",
    iconOnly: true,
    button: `Remove ${device.name}`,
    dialog: (close) => <Remove device={device} last={last} reload={reload} onClose={close} />,
  },
];

const OFFICE_ONLY = <Note tone="warn">Remote access is not set up, so the VPN works only inside the office.</Note>;

/** With `person`, only that person's devices are listed. */
export function Devices({ person }: { person?: Person }) {
  const entries = usePool().seen["log-entry"];
  const tick = useTick(VPN_POLL_MS);
  const { data, error, reload } = useGet<Answer<"devices">>("/v1/devices", [entries, tick]);
  const people = usePeople();
  const vpn = useGet<VpnState>("/v1/vpn", [entries, tick]);
  const hasVpn = vpn.data?.address !== undefined;
  const [shown, setShown] = useState<{ added: Added; seesPage: boolean }>();
  const devices = data?.devices ?? [];
  const session = useSession();
  const { own } = useMay();
  const sealing = useSealing().data;
  const isLast = (device: Device) => Boolean(session.device) && device.name === session.who && isLastOwner(device, devices, sealing);
  const listed = devices.filter((device) => !person || device.person === person.id);
  const onAdded = (added: Added, seesPage: boolean) => {
    setShown({ added, seesPage });
    vpn.reload();
  };
  const add = (
    <Opens
      small
      icon="plus"
      label={person && `Add a device for ${person.name}`}
      dialog={(close) => <Add devices={devices} vpn={hasVpn ? vpn.data : undefined} person={person} onAdded={onAdded} onClose={close} />}
    >
      Add a device
    </Opens>
  );
  return (
    <div class="stack">
      <Card title="Phones and PCs" actions={own && add}>
        <ErrorNote error={error} />
        {!data && !error && <Loading />}
        {data && (
          <DeviceTable
            devices={listed}
            person={person}
            people={people.data?.people}
            needsVpn={(device) => hasVpn && !isTrusted(sealing, device)}
            actions={own ? (device) => actions(device, isLast(device), reload) : undefined}
          />
        )}
        {vpn.data?.office_only && listed.some((device) => device.vpn) && OFFICE_ONLY}
        {listed.length > 0 && <TunnelHints />}
        {!person && (
          <p class="hint">
            Add employees’ devices under <a href={href("people")}>People</a>.
          </p>
        )}
        <OwnerOnly what="add or remove devices and people, or to change their access" />
        {shown && (
          <Code
            added={shown.added}
            router={vpn.data?.reached ? undefined : vpn.data?.router}
            page={shown.seesPage ? data?.page : undefined}
            trustable={shown.seesPage && sealing?.authority === true}
            onClose={() => setShown(undefined)}
          />
        )}
      </Card>
      {!person && vpn.data && <Vpn state={vpn.data} onChange={vpn.reload} />}
      {!person && <OfficePcs />}
    </div>
  );
}
