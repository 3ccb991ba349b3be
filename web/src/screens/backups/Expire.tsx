import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer, BackupDestination } from "../../api/schema.ts";
import { count, dateTime } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { Checkbox, ErrorNote, FormDialog, Loading, Note, TaskProgress, TextField, toast } from "../../ui/index.ts";
import { useForm, useTask } from "../shared/hooks.ts";

const FORGERIES_SHOWN = 20;
const REASONS = {
  date: "its date contradicts its upload time",
  sequence: "it is out of sequence",
  flood: "too many uploads within an hour",
};

type Preview = Answer<"backup_expiry">;

interface Props {
  destination: BackupDestination;
  onChange: () => void;
  onClose: () => void;
}

/** The fields for a stronger key, and a function that runs a task with it. */
function useStrongerKey(onChange: () => void): [JSX.Element, (url: string, body?: object) => Promise<void>] {
  const { form, bind } = useForm({ id: "", secret: "" });
  const { task, run } = useTask();
  const start = async (url: string, body: object = {}) => {
    const { result } = await run(url, { ...body, s3_key_id: form.id.trim(), s3_secret: form.secret.trim() }).finally(onChange);
    if (typeof result?.message === "string") toast(result.message);
  };

  const fields = (
    <>
      <p>Enter a key that has permission to delete from the bucket. PPN uses it only for this task, and does not store it.</p>
      <div class="fields">
        <TextField label="Access key ID" required {...bind("id")} />
        <TextField label="Secret key" type="password" required {...bind("secret")} />
      </div>
      <TaskProgress task={task} />
    </>
  );
  return [fields, start];
}

function Plan({ preview }: { preview: Preview }) {
  return (
    <>
      <p>
        The retention policy keeps {preview.keep}. PPN also deletes {count(preview.leftovers, "incomplete snapshot")} and all unused data.
      </p>
      <ul>
        {preview.vms.map(({ vm, name, expired, kept, removed }) => (
          <li key={vm}>
            {name}
            {removed && " (removed)"}: delete {expired}, keep {kept}
          </li>
        ))}
      </ul>
      {preview.forgery_count > 0 && (
        <Note tone="warn">
          {count(preview.forgery_count, "backup")} may be forged. PPN keeps them and the backups around them. If you cannot explain them,
          someone else may have the pool’s key.
        </Note>
      )}
      <ul>
        {preview.forgeries.slice(0, FORGERIES_SHOWN).map(({ id, name, time_unix_ms: time, uploaded_unix_ms: uploaded, reason }) => (
          <li key={id}>
            {name}, dated {dateTime(time)}, uploaded {dateTime(uploaded)}: {reason && REASONS[reason]}
          </li>
        ))}
      </ul>
    </>
  );
}

export function Expire({ destination, onChange, onClose }: Props): JSX.Element {
  const [trust, setTrust] = useState(false);
  const { data, error } = useGet<Preview>(path`/v1/backup-places/${destination.key}/expiry?trust_dates=${String(trust)}`, []);
  const [fields, start] = useStrongerKey(onChange);

  return (
    <FormDialog
      title="Expire backups"
      action={data ? `Delete ${count(data.expired_count, "backup")}` : "Delete"}
      danger
      disabled={!data}
      onClose={onClose}
      onSubmit={() => start(path`/v1/backup-places/${destination.key}/expire`, { plan: data?.plan, trust_dates: trust })}
    >
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Checking the backups" />}
      {data && <Plan preview={data} />}
      {(trust || (data?.forgery_count ?? 0) > 0) && (
        <Checkbox
          label="Trust the dates of all backups"
          hint="Choose this only if you know the cause, for example because you copied the bucket."
          checked={trust}
          onChange={setTrust}
        />
      )}
      {fields}
    </FormDialog>
  );
}

export function Repair({ destination, onChange, onClose }: Props): JSX.Element {
  const [fields, start] = useStrongerKey(onChange);

  return (
    <FormDialog
      title="Repair backups"
      action="Repair"
      onClose={onClose}
      onSubmit={() => start(path`/v1/backup-places/${destination.key}/repair`)}
    >
      <p>The pool’s key does not have permission to remove damaged files from {destination.location}.</p>
      {fields}
    </FormDialog>
  );
}
