import { useState } from "preact/hooks";
import { command, request, toError } from "../../api/client";
import { usePool } from "../../store/live";
import { useSession } from "../../store/session";
import { Checkbox, Choices, FormDialog, Note, Select, TextField, toast } from "../../ui";
import { machineOptions, useForm } from "../shared/hooks";
import type { Place, Schedule } from "./plan";
import { sharePlace } from "./share";
import { UsbChoice, useUsbChoice } from "./UsbChoice";

const KINDS = [
  { value: "usb", title: "USB disk", text: "or a spare one inside a machine" },
  { value: "smb", title: "NAS", text: "a Windows share" },
  { value: "sftp", title: "SSH server", text: "by SFTP" },
  { value: "s3", title: "S3", text: "at a provider" },
  { value: "folder", title: "Mounted disk", text: "by its path" },
];
const EMPTY = {
  kind: "usb",
  share: "",
  user: "",
  userPassword: "",
  also: false,
  node: "",
  folder: "",
  systemDisk: false,
  account: "",
  bucket: "",
  keyId: "",
  secret: "",
  region: "",
  ca: "",
  password: "",
  nightly: true,
};
type Fields = ReturnType<typeof useForm<typeof EMPTY>>;

const KNOWN_TRIES = 100;
const KNOWN_PAUSE_MS = 300;

const listPlaces = async () => (await request<{ places: Place[] }>("GET", "/v1/backup-places")).places;

/** A folder's machine tells the pool, and so this node. */
async function untilKnown(place: Place): Promise<void> {
  for (let tries = 0; tries < KNOWN_TRIES && !(await listPlaces()).some(({ key }) => key === place.key); tries++)
    await new Promise((resolve) => setTimeout(resolve, KNOWN_PAUSE_MS));
}

function placeBody(form: typeof EMPTY, disk?: string): object {
  const common = { create: true, password: form.password || undefined };
  if (disk !== undefined) return { ...common, place: disk };
  if (form.kind === "smb")
    return {
      ...common,
      place: sharePlace(form.share, form.password !== ""),
      smb_user: form.user.trim() || "guest",
      smb_password: form.userPassword,
    };
  if (form.kind === "folder")
    return { ...common, place: `${form.node && `${form.node}:`}${form.folder.trim()}`, system_disk: form.systemDisk };
  return {
    ...common,
    place: `s3:${form.bucket.trim().replace(/^s3:/, "")}`,
    s3_key_id: form.keyId.trim(),
    s3_secret: form.secret.trim(),
    s3_region: form.region.trim() || undefined,
    ca: form.ca.trim() || undefined,
  };
}

function Where({ fields: { form, set, bind } }: { fields: Fields }) {
  const { node } = useSession();
  const others = usePool().machines.filter(({ name }) => name !== node);
  if (form.kind === "sftp")
    return (
      <TextField
        label="Account and folder"
        required
        placeholder="anna@nas:backups"
        hint="With a port: //anna@nas:2222/backups. Use an account that has nothing but backups: each of your machines can then log in to it."
        {...bind("account")}
      />
    );
  if (form.kind === "smb")
    return (
      <>
        <TextField
          label="Share"
          required
          placeholder={"\\\\nas\\backup"}
          hint="As in Windows Explorer. An address may stand for the name."
          {...bind("share")}
        />
        <div class="fields">
          <TextField label="User" hint="Empty, if the share is open to guests." {...bind("user")} />
          <TextField label="Password of that user" type="password" {...bind("userPassword")} />
        </div>
      </>
    );
  if (form.kind === "s3")
    return (
      <>
        <TextField label="Bucket" required placeholder="https://s3.example.com/bucket" {...bind("bucket")} />
        <div class="fields">
          <TextField label="Key id" required {...bind("keyId")} />
          <TextField label="Secret key" type="password" required {...bind("secret")} />
          <TextField label="Region" placeholder="Optional" {...bind("region")} />
        </div>
        <TextField label="Certificate of the server" rows={3} hint="Only for a server with its own, in PEM." {...bind("ca")} />
      </>
    );
  return (
    <>
      <Select label="Connected to" value={form.node} options={machineOptions(others, node)} onChange={set("node")} />
      <TextField
        label="Folder"
        required
        placeholder="/media/usb/ppn"
        hint="The disk must be mounted below /media, /mnt or /srv."
        {...bind("folder")}
      />
      <Checkbox
        label="It may be on that machine’s own disk"
        hint="Then the backups die with the machine."
        checked={form.systemDisk}
        onChange={set("systemDisk")}
      />
    </>
  );
}

interface Props {
  places: Place[];
  schedule: Schedule | undefined;
  onChange: () => void;
  /** Nobody has seen the password of this place yet. */
  onCreated: (place: Place) => void;
  onClose: () => void;
}

export function AddPlace({ places, schedule, onChange, onCreated, onClose }: Props) {
  const fields = useForm(EMPTY);
  const { form, set, bind } = fields;
  const scheduled = schedule !== undefined;
  const usb = useUsbChoice(form.kind === "usb", places);
  const erases = form.kind === "usb" && usb.erase;
  const [asked, setAsked] = useState<{ account: string; question: string }>();
  const question = form.kind === "sftp" && asked?.account === form.account ? asked.question : undefined;
  const addServer = async () => {
    const before = await listPlaces();
    const server = `sftp:${form.account.trim().replace(/^sftp:/, "")}`;
    try {
      const yes = question !== undefined;
      if (form.password) await command("sftp-open", { place: server, password: form.password, yes });
      else await command("backup-sftp", { ...(form.also ? { second: server } : { place: server, every: "day" }), yes });
    } catch (thrown) {
      if (toError(thrown).code !== "confirm") throw thrown;
      setAsked({ account: form.account, question: toError(thrown).message });
      return "stay";
    }
    const place = (await listPlaces()).find(({ key }) => !before.some((old) => old.key === key));
    if (place && !form.password) onCreated(place);
    return undefined;
  };
  const addOther = async (disk?: string) => {
    const { place, created } = await request<{ place: Place; created: boolean }>(
      "POST",
      "/v1/backup-places",
      placeBody(erases ? { ...form, password: "" } : form, disk),
    );
    await untilKnown(place);
    if (created) onCreated(place);
    else toast({ warning: "This place has backups already, so the schedule stays as it is. To back up there, choose it in the schedule." });
    // A repository that exists already may hold what a fire left, and a schedule would thin that out unasked.
    if (form.nightly && !scheduled && created) await request("POST", "/v1/backup-schedule", { place: place.location });
    if (form.also && scheduled && created) await request("POST", "/v1/backup-schedule", { second_place: place.location });
    return undefined;
  };
  const add = () => (form.kind === "sftp" ? addServer() : form.kind === "usb" ? usb.prepare(addOther) : addOther());
  return (
    <FormDialog
      title="Add a place for backups"
      action={question ? "Yes, go on" : erases ? "Erase and add the place" : "Add the place"}
      danger={erases}
      disabled={form.kind === "usb" && !usb.ready}
      onClose={onClose}
      onSubmit={() => add().finally(onChange)}
    >
      <div class="place-kinds">
        <Choices label="Kind" value={form.kind} options={KINDS} onChange={set("kind")} />
      </div>
      {form.kind === "usb" ? <UsbChoice choice={usb} /> : <Where fields={fields} />}
      {form.kind === "sftp" && !form.password && (
        <p class="hint">All VMs are then backed up there every night{scheduled && !form.also && ", in place of the present schedule"}.</p>
      )}
      {!erases && (
        <TextField
          label="Password from the printed page"
          type="password"
          hint="Only if the place has backups already."
          {...bind("password")}
        />
      )}
      {form.kind !== "sftp" && !scheduled && !form.password && (
        <Checkbox label="Back up all VMs now, and then every night" checked={form.nightly} onChange={set("nightly")} />
      )}
      {scheduled && !schedule.second_place && !form.password && (
        <Checkbox
          label="Make it the second place of the schedule"
          hint="It then gets every backup too. Best is a place in another building."
          checked={form.also}
          onChange={set("also")}
        />
      )}
      <div role="status">{question && <Note tone="warn">{question}</Note>}</div>
    </FormDialog>
  );
}
