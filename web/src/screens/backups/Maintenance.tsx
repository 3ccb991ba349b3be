import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, Backup, BackupDestination, BackupVerification } from "../../api/schema.ts";
import { timelineOf } from "../../lib/backups.ts";
import { bytes, count, dateTime } from "../../lib/format.ts";
import { useGet, useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import {
  Badge,
  Button,
  Card,
  Checkbox,
  Dialog,
  ErrorNote,
  FormDialog,
  Loading,
  Note,
  Select,
  TaskProgress,
  toast,
} from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { Expire, Repair } from "./Expire.tsx";
import { limitBody, limitChoice, limitOptions, summary, verdict } from "./verification.ts";

interface Props {
  destination: BackupDestination;
  state: BackupVerification;
  onChange: () => void;
}

type DialogProps = Props & { onClose: () => void };

const useBackups = (destination: BackupDestination) => useGet<Answer<"backups">>(path`/v1/backups?place=${destination.key}`, []);

function Verify({ destination, state, onChange, onClose }: DialogProps) {
  const [share, setShare] = useState(false);
  const { task, run } = useTask();
  const verify = async () => {
    const { result } = await run(path`/v1/backup-places/${destination.key}/verify`, { share }).finally(onChange);
    if (typeof result?.message === "string") toast(result.message);
  };

  return (
    <FormDialog title="Verify backups" action="Verify" onClose={onClose} onSubmit={verify}>
      <p>
        PPN reads back everything in {destination.location}
        {state.total_bytes > 0 && ` (${bytes(state.total_bytes)})`} and repairs any damage. This can take hours, and continues if you close
        this dialog.
      </p>
      {state.limit_bytes !== 0 && (
        <Checkbox
          label="Verify only the next weekly portion"
          hint="Choose this on a slow or metered connection."
          checked={share}
          onChange={setShare}
        />
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

function Limit({ destination, state, onChange, onClose }: DialogProps) {
  const [choice, setChoice] = useState(limitChoice(state));
  const save = () => request("POST", path`/v1/backup-places/${destination.key}/verify-limit`, limitBody(choice)).then(onChange);

  return (
    <FormDialog title="Limit verification" action="Save" onClose={onClose} onSubmit={save}>
      <p>Every week, PPN reads back a quarter of {destination.location}. A lower limit uses less data, but damage is found later.</p>
      <Select
        label="Weekly limit"
        hint="The default is 20 GiB for SSH and S3 servers, and unlimited for disks and shares."
        value={choice}
        options={limitOptions(state)}
        onChange={setChoice}
      />
    </FormDialog>
  );
}

function Damaged({ destination, onClose }: DialogProps) {
  const { vms } = usePool();
  const { data, error } = useBackups(destination);
  const owner = (backup: Backup) => vms.find(({ id }) => id === timelineOf(backup))?.name ?? `${backup.name} (no longer in the pool)`;

  return (
    <Dialog title="Damaged backups" onClose={onClose}>
      <p>These backups have lost data. To use one anyway, select “Restore what is readable” when you restore it.</p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      <ul>
        {data?.backups
          .filter(({ damaged }) => damaged)
          .map((backup) => (
            <li key={backup.id}>
              {owner(backup)}, {dateTime(backup.time_unix_ms)}: up to {bytes(backup.lost_bytes ?? 0)} lost
            </li>
          ))}
      </ul>
    </Dialog>
  );
}

function Delete({ destination, onChange, onClose }: DialogProps) {
  const { vms } = usePool();
  const { data, error } = useBackups(destination);
  const [chosen, setChosen] = useState("");

  const all = data?.backups ?? [];
  const excluded = new Set([...vms.map(({ id }) => id), ...(destination.deletions ?? []).map(({ vm }) => vm)]);
  const latest = [...new Map(all.map((backup) => [backup.vm, backup])).values()].filter(({ vm }) => !excluded.has(vm));
  const title = (backup: Backup) => {
    const restored = vms.find(({ id }) => id === timelineOf(backup));
    if (restored) return `${restored.name}, before its restore`;
    return backup.this_pool ? backup.name : `${backup.name}, of another pool`;
  };
  const options = latest.map((last): [string, string] => [
    last.vm,
    `${title(last)} (${count(all.filter((backup) => backup.vm === last.vm).length, "backup")}, latest ${dateTime(last.time_unix_ms)})`,
  ]);
  const ask = () => request("POST", path`/v1/backup-places/${destination.key}/deletions/${chosen}`).then(onChange);

  return (
    <FormDialog
      title="Delete the backups of a removed VM"
      action="Delete in seven days"
      danger
      disabled={chosen === ""}
      onClose={onClose}
      onSubmit={ask}
    >
      <p>
        PPN waits seven days, and then permanently deletes all of the VM’s backups from {destination.location}. You can cancel until then.
      </p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      {data && options.length === 0 && <Note>There are no backups of removed VMs to delete.</Note>}
      {options.length > 0 && <Select label="Removed VM" value={chosen} options={[["", "Choose a VM"], ...options]} onChange={setChosen} />}
    </FormDialog>
  );
}

function Actions(props: Props) {
  const { operate, own } = useMay();
  const opener = (text: string, Content: typeof Verify) => (
    <Opens small label={`${text}: ${props.destination.location}`} dialog={(close) => <Content {...props} onClose={close} />}>
      {text}
    </Opens>
  );

  return (
    <div class="row">
      {props.state.damaged_backups > 0 && opener("Show damaged backups", Damaged)}
      {operate && opener("Verify", Verify)}
      {operate && opener("Set limit", Limit)}
      {own && props.destination.may_expire === false && opener("Expire backups", Expire)}
      {own && props.destination.may_expire === false && opener("Repair", Repair)}
      {own && opener("Delete backups", Delete)}
    </div>
  );
}

function Destination({ title, ...props }: Props & { title: string }) {
  const { destination, state, onChange } = props;
  const { operate } = useMay();
  const now = useNow();
  const keep = (vm: string) => request("DELETE", path`/v1/backup-places/${destination.key}/deletions/${vm}`).then(onChange);

  return (
    <>
      <li>
        <div>
          <strong>{title}</strong>
          {title !== destination.location && <span class="hint">{destination.location}</span>}
          <span class="hint">
            <Badge {...verdict(state)} />
          </span>
          <span class="hint">{summary(state, now)}</span>
          {destination.may_expire === false && (
            <span class="hint">To delete old backups, you must enter a key with delete permission.</span>
          )}
          {state.note !== "" && <Note tone="warn">{state.note}</Note>}
        </div>
        <Actions {...props} />
      </li>
      {destination.deletions?.map(({ vm, name, due_unix_ms: due }) => (
        <li key={vm}>
          <Note tone="warn">
            All backups of {name} in this destination will be deleted after {dateTime(due)}.
          </Note>
          {operate && (
            <Button small label={`Keep backups of ${name}`} onClick={() => keep(vm)}>
              Keep backups
            </Button>
          )}
        </li>
      ))}
    </>
  );
}

interface CardProps {
  destinations: BackupDestination[];
  titleOf: (location: string) => string;
  onChange: () => void;
}

export function Maintenance({ destinations, titleOf, onChange }: CardProps) {
  if (!destinations.some(({ verification }) => verification)) return null;

  return (
    <Card title="Verification and clean-up">
      <ul class="rows">
        {destinations.map(
          (destination) =>
            destination.verification && (
              <Destination
                key={destination.key}
                title={titleOf(destination.location)}
                destination={destination}
                state={destination.verification}
                onChange={onChange}
              />
            ),
        )}
      </ul>
    </Card>
  );
}
