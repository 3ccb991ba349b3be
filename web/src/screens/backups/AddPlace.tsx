import { useState } from "preact/hooks";
import { command, request, toError } from "../../api/client";
import { usePool } from "../../store/live";
import { useSession } from "../../store/session";
import { Checkbox, Choices, FormDialog, Note, Select, TextField } from "../../ui";
import { throwWithoutFlags } from "../shared/flags";
import { machineOptions, useForm } from "../shared/hooks";
import type { Place } from "./plan";

const KINDS = [
  { value: "folder", title: "USB disk", text: "or a mounted share" },
  { value: "sftp", title: "NAS", text: "or any SSH server" },
  { value: "s3", title: "S3", text: "at a provider" },
];
const EMPTY = { kind: "folder", node: "", folder: "", systemDisk: false, account: "", bucket: "", keyId: "", secret: "", region: "", ca: "", password: "", nightly: true };
type Fields = ReturnType<typeof useForm<typeof EMPTY>>;

const KNOWN_TRIES = 100;
const KNOWN_PAUSE_MS = 300;

const listPlaces = async () => (await request<{ places: Place[] }>("GET", "/v1/backup-places")).places;

/** A folder's machine tells the pool, and so this node. */
async function untilKnown(place: Place): Promise<void> {
  for (let tries = 0; tries < KNOWN_TRIES && !(await listPlaces()).some(({ key }) => key === place.key); tries++)
    await new Promise((resolve) => setTimeout(resolve, KNOWN_PAUSE_MS));
}

function placeBody(form: typeof EMPTY): object {
  const common = { create: true, password: form.password || undefined };
  if (form.kind === "folder") return { ...common, place: `${form.node && `${form.node}:`}${form.folder.trim()}`, system_disk: form.systemDisk };
  return { ...common, place: `s3:${form.bucket.trim().replace(/^s3:/, "")}`, s3_key_id: form.keyId.trim(), s3_secret: form.secret.trim(), s3_region: form.region.trim() || undefined, ca: form.ca.trim() || undefined };
}

function Where({ fields: { form, set, bind } }: { fields: Fields }) {
  const { node } = useSession();
  const others = usePool().machines.filter(({ name }) => name !== node);
  if (form.kind === "sftp")
    return <TextField label="Account and folder" required placeholder="anna@nas:backups" hint="With a port: //anna@nas:2222/backups. Use an account that has nothing but backups: each of your machines can then log in to it." {...bind("account")} />;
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
      <TextField label="Folder" required placeholder="/media/usb/ppn" hint="The disk must be mounted below /media, /mnt or /srv." {...bind("folder")} />
      <Checkbox label="It may be on that machine’s own disk" hint="Then the backups die with the machine." checked={form.systemDisk} onChange={set("systemDisk")} />
    </>
  );
}

interface Props {
  scheduled: boolean;
  onChange: () => void;
  /** Nobody has seen the password of this place yet. */
  onCreated: (place: Place) => void;
  onClose: () => void;
}

export function AddPlace({ scheduled, onChange, onCreated, onClose }: Props) {
  const fields = useForm(EMPTY);
  const { form, set, bind } = fields;
  const [asked, setAsked] = useState<{ account: string; question: string }>();
  const question = form.kind === "sftp" && asked?.account === form.account ? asked.question : undefined;
  const addServer = async () => {
    const before = await listPlaces();
    try {
      await command("backup-sftp", { place: `sftp:${form.account.trim().replace(/^sftp:/, "")}`, every: "day", yes: question !== undefined });
    } catch (thrown) {
      if (toError(thrown).code !== "confirm") throw thrown;
      setAsked({ account: form.account, question: toError(thrown).message });
      return "stay";
    }
    const place = (await listPlaces()).find(({ key }) => !before.some((old) => old.key === key));
    if (place) onCreated(place);
    return undefined;
  };
  const addOther = async () => {
    const { place, created } = await request<{ place: Place; created: boolean }>("POST", "/v1/backup-places", placeBody(form));
    await untilKnown(place);
    if (created) onCreated(place);
    // A repository that exists already may hold what a fire left, and a schedule would thin that out unasked.
    if (form.nightly && !scheduled && created) await request("POST", "/v1/backup-schedule", { place: place.location });
    return undefined;
  };
  return (
    <FormDialog title="Add a place for backups" action={question ? "Yes, go on" : "Add the place"} onClose={onClose} onSubmit={() => (form.kind === "sftp" ? addServer() : addOther()).catch(throwWithoutFlags).finally(onChange)}>
      <Choices label="Kind" value={form.kind} options={KINDS} onChange={set("kind")} />
      <Where fields={fields} />
      {form.kind === "sftp" && <p class="hint">All VMs are then backed up there every night{scheduled && ", in place of the present schedule"}.</p>}
      {form.kind !== "sftp" && <TextField label="Password from the printed page" type="password" hint="Only if the place has backups already." {...bind("password")} />}
      {form.kind !== "sftp" && !scheduled && !form.password && <Checkbox label="Back up all VMs now, and then every night" checked={form.nightly} onChange={set("nightly")} />}
      <div role="status">{question && <Note tone="warn">{question}</Note>}</div>
    </FormDialog>
  );
}
