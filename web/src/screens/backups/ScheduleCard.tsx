import { request } from "../../api/client.ts";
import type { BackupDestination } from "../../api/schema.ts";
import { capital, dateTime } from "../../lib/format.ts";
import { useMay, useSession } from "../../store/session.ts";
import { Button, Card, Facts, FormDialog, Note, Prose, Select, TextField } from "../../ui/index.ts";
import { useZone } from "../settings/TimeZone.tsx";
import { useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import {
  everyText,
  isMissing,
  keepFor,
  keepsLess,
  keepText,
  otherDisks,
  PERIOD_LETTERS,
  PERIODS,
  readKeep,
  type Schedule,
  usable,
  writeKeep,
} from "./plan.ts";

const URL = "/v1/backup-schedule";

interface Props {
  schedule: Schedule | undefined;
  destinations: BackupDestination[];
  onChange: () => void;
}

const everyOptions = (usual: string[], present: string) =>
  [...new Set([...usual, present])].map((every) => [every, everyText(every)] as const);

function useScheduleForm({ schedule, destinations, onChange }: Props) {
  const destination = usable(schedule)?.place ?? destinations[0]?.location ?? "";
  const { every = "day", at = "03:00", keep = "7d,4w,12m", prove_every = "week", other_place = "", second_place = "" } = schedule ?? {};
  const { form, set, bind } = useForm({ place: destination, other_place, second_place, every, at, prove_every, keep: readKeep(keep) });
  const fewer = schedule !== undefined && keepsLess(readKeep(keep), form.keep);

  const others = otherDisks(destinations, form.place).map(({ location }) => [location, location] as const);
  const other = others.some(([location]) => location === form.other_place) ? form.other_place : "";
  const seconds = destinations
    .filter(({ location }) => location !== form.place && location !== other)
    .map(({ location }) => [location, location] as const);
  if (isMissing(schedule, second_place)) seconds.push([second_place, `${second_place} (not in the pool)`]);
  const second = seconds.some(([location]) => location === form.second_place) ? form.second_place : "";

  // Send the interval and retention only if they were edited, because sending them replaces a pending change.
  const edited = schedule === undefined || form.every !== every || writeKeep(form.keep) !== keep;
  const rule = edited ? { every: form.every, keep: writeKeep(form.keep) } : {};
  const save = () =>
    request("POST", URL, {
      place: form.place,
      other_place: other,
      ...(isMissing(schedule, second) ? {} : { second_place: second }),
      at: form.at,
      prove_every: form.prove_every,
      ...rule,
    }).then(onChange);
  return { form, set, bind, every, prove_every, fewer, others, other, seconds, second, save };
}

function Edit({ onClose, ...props }: Props & { onClose: () => void }) {
  const locations = props.destinations.map(({ location }) => [location, location] as const);
  const { form, set, bind, every, prove_every, fewer, others, other, seconds, second, save } = useScheduleForm(props);
  const atOnce = !useSession().device;
  const zone = useZone().data?.zone;
  const chooseEvery = (chosen: string) => {
    set("every")(chosen);
    set("keep")(keepFor(chosen, form.keep));
  };
  return (
    <FormDialog
      title="Backup schedule"
      action={fewer && atOnce ? "Save and delete older backups" : "Save"}
      danger={fewer}
      onClose={onClose}
      onSubmit={save}
    >
      <Select label="Destination" value={form.place} options={locations} onChange={set("place")} />
      {others.length > 0 && (
        <Select label="Second disk, used in rotation" value={other} options={[["", "None"], ...others]} onChange={set("other_place")} />
      )}
      {seconds.length > 0 && (
        <Select
          label="Second destination (also receives every scheduled backup)"
          value={second}
          options={[["", "None"], ...seconds]}
          onChange={set("second_place")}
        />
      )}
      <div class="fields">
        <Select label="Back up" value={form.every} options={everyOptions(["hour", "6h", "day", "week"], every)} onChange={chooseEvery} />
        <TextField label="At" type="time" hint={zone ? `Time zone: ${zone}` : undefined} required {...bind("at")} />
        <Select
          label="Test restore"
          value={form.prove_every}
          options={everyOptions(["day", "week", "4w", "never"], prove_every)}
          onChange={set("prove_every")}
        />
      </div>
      <fieldset class="keep">
        <legend>Keep one backup for each of the last</legend>
        {PERIOD_LETTERS.map((letter) => (
          <TextField
            key={letter}
            label={`${capital(PERIODS[letter])}s`}
            type="number"
            min={0}
            max={999}
            placeholder="0"
            value={form.keep[letter] ? String(form.keep[letter]) : ""}
            onInput={(text) => set("keep")({ ...form.keep, [letter]: Number(text) })}
          />
        ))}
      </fieldset>
      <p class="hint">
        Every backup is kept for 48 hours. After that, backups at this destination that do not match these rules are deleted, including
        manual ones. Each VM’s newest backup is always kept, as is the last one that passed a restore test. Leave all fields empty to keep
        everything.
      </p>
      {fewer && (
        <Note tone="warn">
          These rules keep fewer backups than the current ones. Backups that no longer match will be permanently deleted
          {atOnce ? "" : " after seven days. You can cancel the change until then"}.
        </Note>
      )}
    </FormDialog>
  );
}

function Waiting({ schedule: { waiting, keep }, onChange }: { schedule: Schedule; onChange: () => void }) {
  const { operate } = useMay();
  if (!waiting) return null;
  return (
    <Note tone="warn">
      <p>
        {waiting.by} asked to keep fewer backups: {keepText(readKeep(waiting.keep)).toLowerCase()}, made{" "}
        {everyText(waiting.every).toLowerCase()}. Starting on {dateTime(waiting.due_unix_ms)}, all other backups will be deleted.
      </p>
      {operate && (
        <Button small onClick={() => request("POST", URL, { keep }).then(onChange)}>
          Cancel this change
        </Button>
      )}
    </Note>
  );
}

function destinationsText(schedule: Schedule, titleOf: (location: string) => string): string {
  const spares = (schedule.spare_places ?? []).map((location) => `${titleOf(location)} (keeps all backups)`);
  return [titleOf(schedule.place), schedule.other_place && titleOf(schedule.other_place), ...spares].filter(Boolean).join(" or ");
}

export function ScheduleCard({ titleOf, ...props }: Props & { titleOf: (location: string) => string }) {
  const { schedule, onChange } = props;
  const { operate } = useMay();
  const end = (close: () => void) => (
    <FormDialog
      title="Turn off the schedule"
      action="Turn off"
      danger
      onClose={close}
      onSubmit={() => request("DELETE", URL).then(onChange)}
    >
      <p>Automatic backups and restore tests will stop. Existing backups are kept.</p>
    </FormDialog>
  );
  const actions = (
    <>
      {schedule && (
        <Opens small kind="quiet" dialog={end}>
          Turn off the schedule
        </Opens>
      )}
      {props.destinations.length > 0 && (
        <Opens
          small
          kind={schedule ? "plain" : "primary"}
          label={schedule && "Change the schedule"}
          dialog={(close) => <Edit {...props} onClose={close} />}
        >
          {schedule ? "Change" : "Create a schedule"}
        </Opens>
      )}
    </>
  );
  return (
    <Card title="Schedule" actions={operate && actions}>
      {schedule === undefined ? (
        <Note tone="warn">There is no schedule, so VMs are only backed up manually.</Note>
      ) : (
        <Facts
          rows={[
            ["Backups", `${everyText(schedule.every)}, next on ${dateTime(schedule.next_unix_ms)}`],
            ["To", destinationsText(schedule, titleOf)],
            ["Also to", schedule.second_place && titleOf(schedule.second_place)],
            ["Retention", keepText(readKeep(schedule.keep))],
            ["Restore tests", everyText(schedule.prove_every)],
            ["Run by", schedule.runner],
          ]}
        />
      )}
      {schedule && <Waiting schedule={schedule} onChange={onChange} />}
      {schedule?.obstacles?.map(({ place: location, note, note_advice }) => (
        <Note key={location} tone="warn">
          <Prose text={`${titleOf(location)} gets no backups: ${note}`} advice={note_advice} />
        </Note>
      ))}
      {schedule?.runner === "" && !schedule.obstacles?.length && (
        <Note tone="bad">Backups are not running, because no machine with access to the destination is online.</Note>
      )}
      {schedule?.retention_note && (
        <Note tone="warn">
          <Prose text={`Old backups cannot be removed: ${schedule.retention_note}`} advice={schedule.retention_note_advice} />
        </Note>
      )}
    </Card>
  );
}
