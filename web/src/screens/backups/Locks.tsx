// A destination's protection, and the dialogs for its object locks.
import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer, BackupDestination, BackupProtection } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { useGet, useNow } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Checkbox, Dialog, ErrorNote, FormDialog, Loading, Note, Select, TaskProgress, toast } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { hasLocks, lockText, protectionShown } from "./protection.ts";

const DAY_S = 86400;
const DURATIONS = [7, 30, 90, 180, 365].map((days): [string, string] => [String(days * DAY_S), `${days} days`]);

interface Props {
  destination: BackupDestination;
  onChange: () => void;
}

export function ProtectionLine({ protection }: { protection: BackupProtection }) {
  const { note, missing_permission: missing, failure } = protection;
  return (
    <>
      <div class="hint">
        <Badge {...protectionShown(protection)} /> {note}
      </div>
      {missing !== "" && <Note tone="warn">This key can only be used for restores, because it does not have {missing}.</Note>}
      {failure !== "" && <Note tone="warn">The last protection check failed: {failure}</Note>}
    </>
  );
}

function Dates({ destination, onClose }: { destination: BackupDestination; onClose: () => void }) {
  const { data, error } = useGet<Answer<"backups">>(path`/v1/backups?place=${destination.key}`, []);
  return (
    <Dialog title="Locked backups" onClose={onClose}>
      <p>Backups share data, so a backup is protected only as long as the oldest lock that it depends on.</p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      <ul>
        {data?.backups.map((backup) => (
          <li key={backup.id}>
            {backup.name}, {dateTime(backup.time_unix_ms)}: {lockText(backup.locked_until_unix_ms)}
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

function Extend({ destination, onChange, onClose }: Props & { onClose: () => void }) {
  const [seconds, setSeconds] = useState(String(30 * DAY_S));
  const [sure, setSure] = useState(false);
  const now = useNow();
  const { task, run } = useTask();
  const extend = async () => {
    const { result } = await run(path`/v1/backup-places/${destination.key}/extend-locks`, { seconds: Number(seconds) }).finally(onChange);
    if (typeof result?.message === "string") toast(result.message);
  };

  return (
    <FormDialog title="Extend the locks" action="Extend" danger disabled={!sure} onClose={onClose} onSubmit={extend}>
      <p>
        PPN locks all current backups in {destination.location} until {dateTime(now + Number(seconds) * 1000)}. You pay for their storage
        until then, even if you delete them.
      </p>
      <Select label="Lock for" value={seconds} options={DURATIONS} onChange={setSeconds} />
      <Checkbox label="I understand that this cannot be undone, and that it costs money" checked={sure} onChange={setSure} />
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Locks({ destination, onChange }: Props) {
  const { own } = useMay();
  if (!hasLocks(destination.protection)) return null;

  return (
    <div class="row">
      <Opens small label={`Show locks: ${destination.location}`} dialog={(close) => <Dates destination={destination} onClose={close} />}>
        Show locks
      </Opens>
      {own && (
        <Opens
          small
          label={`Extend locks: ${destination.location}`}
          dialog={(close) => <Extend destination={destination} onChange={onChange} onClose={close} />}
        >
          Extend locks
        </Opens>
      )}
    </div>
  );
}
