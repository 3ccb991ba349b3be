import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, BackupDestination } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { fieldTime, parseFieldTime } from "../../lib/zones.ts";
import { useGet } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Card, Dialog, ErrorNote, FormDialog, Loading, Note, Select, TextField } from "../../ui/index.ts";
import { Files } from "../shared/Files.tsx";
import { useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { RestoreFromView } from "./Restore.tsx";
import { RestoreAll } from "./RestoreAll.tsx";

const destinationOf = ({ location }: BackupDestination) => location.split("@")[0] ?? "";

interface OpenProps {
  /** The destinations and views whose keys the pool has. */
  known: BackupDestination[];
  first?: BackupDestination;
  onChange: () => void;
  onClose: () => void;
}

export function OpenEarlierState({ known, first, onChange, onClose }: OpenProps) {
  const buckets = [...new Set(known.filter(({ kind }) => kind === "s3").map(destinationOf))];
  const suggested = first?.loss?.as_of === undefined ? undefined : Date.parse(first.loss.as_of);
  const { form, set, bind } = useForm({
    destination: first?.location ?? buckets[0] ?? "",
    time: suggested === undefined ? "" : fieldTime(suggested),
    bucket: "",
    keyId: "",
    secret: "",
    region: "",
    ca: "",
    password: "",
  });
  const isNew = form.destination === "";

  const open = () =>
    request("POST", "/v1/backup-places", {
      place: isNew ? `s3:${form.bucket.trim().replace(/^s3:/, "")}` : form.destination,
      as_of_unix_ms: parseFieldTime(form.time, suggested),
      s3_key_id: form.keyId.trim() || undefined,
      s3_secret: form.secret.trim() || undefined,
      s3_region: form.region.trim() || undefined,
      ca: form.ca.trim() || undefined,
      password: form.password || undefined,
    }).then(onChange);

  return (
    <FormDialog title="Recover an earlier state" action="Open" onClose={onClose} onSubmit={open}>
      <p>
        An S3 bucket with versioning or object lock keeps backups that were deleted or overwritten. Opening an earlier state does not change
        the bucket.
      </p>
      {buckets.length > 0 && (
        <Select
          label="Destination"
          value={form.destination}
          options={[...buckets.map((one) => [one, one] as const), ["", "Another bucket"]]}
          onChange={set("destination")}
        />
      )}
      {isNew && <TextField label="Bucket" required placeholder="https://s3.example.com/bucket" {...bind("bucket")} />}
      <TextField label="As of" type="datetime-local" step={1} required hint="A time before the backups were lost." {...bind("time")} />
      <div class="fields">
        <TextField label="Access key ID" required={isNew} placeholder={isNew ? "" : "The pool’s key"} {...bind("keyId")} />
        <TextField label="Secret key" type="password" required={isNew} {...bind("secret")} />
        <TextField label="Region" placeholder="Optional" {...bind("region")} />
      </div>
      <p class="hint">The pool stores this key until you close the earlier state, so use a read-only key.</p>
      {isNew && <TextField label="Server certificate" rows={3} hint="Only needed for a private certificate." {...bind("ca")} />}
      <TextField
        label="Backup password"
        type="password"
        hint="Only needed for another pool’s backups. To use the recovery phrase instead, first enter it on the machine itself: press p and then u on its screen, or run sudo ppn unlock --recovery-phrase."
        {...bind("password")}
      />
    </FormDialog>
  );
}

/** The VMs of an earlier state may no longer exist, so the choices come from its backups. */
function ViewFiles({ view, onClose }: { view: BackupDestination; onClose: () => void }) {
  const { data, error } = useGet<Answer<"backups">>(path`/v1/backups?place=${view.key}`);
  const [chosen, setChosen] = useState("");
  const backups = [...(data?.backups ?? [])].reverse();
  const backup = backups.find(({ id }) => id === chosen) ?? backups.at(0);
  const options = backups.map(({ id, name, time_unix_ms }) => [id, `${name}, ${dateTime(time_unix_ms)}`] as const);

  return (
    <Dialog title="Files in an earlier state" wide onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      {data && !backup && <Note>There was no backup at that time.</Note>}
      {backup && <Select label="Backup" value={backup.id} options={options} onChange={setChosen} />}
      {backup && <Files key={backup.id} route={path`/v1/backups/${backup.id}`} destination={view.key} top={backup.name} />}
    </Dialog>
  );
}

function OwnerActions({ view, onChange }: { view: BackupDestination; onChange: () => void }) {
  const remove = () => request("DELETE", path`/v1/backup-places/${view.key}`).then(onChange);
  const confirm = (close: () => void) => (
    <FormDialog title="Close this earlier state" action="Close it" onClose={close} onSubmit={remove}>
      <p>The bucket is not changed, and you can open this state again. A restore that is still reading from it will fail.</p>
    </FormDialog>
  );

  return (
    <>
      <Opens small dialog={(close) => <RestoreAll destination={view} onClose={close} />}>
        Restore everything
      </Opens>
      <Opens small dialog={(close) => <ViewFiles view={view} onClose={close} />}>
        Files
      </Opens>
      <Opens small kind="quiet" icon="trash" label={`Close ${view.location}`} dialog={confirm} />
    </>
  );
}

export function EarlierStates({ views, onChange }: { views: BackupDestination[]; onChange: () => void }) {
  const { operate, own } = useMay();
  if (views.length === 0) return null;

  return (
    <Card title="Earlier states">
      <ul class="rows" aria-label="Earlier states">
        {views.map((view) => (
          <li key={view.key}>
            <div>
              <strong>{destinationOf(view)}</strong>
              <span class="hint">As of {dateTime(Date.parse(view.as_of ?? ""))}, read-only</span>
            </div>
            <div class="row">
              {operate && (
                <Opens small dialog={(close) => <RestoreFromView view={view} onClose={close} />}>
                  Restore a VM
                </Opens>
              )}
              {own && <OwnerActions view={view} onChange={onChange} />}
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}
