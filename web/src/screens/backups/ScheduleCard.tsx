import { request } from "../../api/client";
import { capital, dateTime } from "../../lib/format";
import { useMay } from "../../store/session";
import { Card, Facts, FormDialog, Note, Prose, Select, TextField } from "../../ui";
import { useForm } from "../shared/hooks";
import { Opens } from "../shared/Opens";
import { everyText, keepsLess, keepText, PERIOD_LETTERS, PERIODS, type Place, readKeep, type Schedule, writeKeep } from "./plan";

const URL = "/v1/backup-schedule";

interface Props {
  schedule: Schedule | undefined;
  places: Place[];
  onChange: () => void;
}

const everyOptions = (usual: string[], present: string) => [...new Set([...usual, present])].map((every) => [every, everyText(every)] as const);

function Edit({ schedule, places, onChange, onClose }: Props & { onClose: () => void }) {
  const { place = places[0]?.location ?? "", every = "day", at = "03:00", keep = "7d,4w,12m", prove_every = "week" } = schedule ?? {};
  const { form, set, bind } = useForm({ place, every, at, prove_every, keep: readKeep(keep) });
  const fewer = schedule !== undefined && keepsLess(readKeep(keep), form.keep);
  const save = () => request("POST", URL, { ...form, keep: writeKeep(form.keep) }).then(onChange);
  return (
    <FormDialog title="Schedule of backups" action={fewer ? "Save and delete older backups" : "Save"} danger={fewer} onClose={onClose} onSubmit={save}>
      <Select label="Place" value={form.place} options={places.map(({ location }) => [location, location])} onChange={set("place")} />
      <div class="fields">
        <Select label="Back up" value={form.every} options={everyOptions(["hour", "6h", "day", "week"], every)} onChange={set("every")} />
        <TextField label="At" type="time" required {...bind("at")} />
        <Select label="Prove" value={form.prove_every} options={everyOptions(["day", "week", "4w", "never"], prove_every)} onChange={set("prove_every")} />
      </div>
      <fieldset class="keep">
        <legend>Keep one backup for each of the last</legend>
        {PERIOD_LETTERS.map((letter) => (
          <TextField key={letter} label={`${capital(PERIODS[letter])}s`} type="number" min={0} max={999} placeholder="0"
            value={form.keep[letter] ? String(form.keep[letter]) : ""} onInput={(text) => set("keep")({ ...form.keep, [letter]: Number(text) })} />
        ))}
      </fieldset>
      <p class="hint">Others in that place are deleted, except a VM’s newest and its last proven one. With no number, all are kept.</p>
      {fewer && <Note tone="warn">This keeps fewer than now. The backups that no longer fit are deleted for good.</Note>}
    </FormDialog>
  );
}

export function ScheduleCard(props: Props) {
  const { schedule, onChange } = props;
  const { operate } = useMay();
  const end = (close: () => void) => (
    <FormDialog title="End the schedule" action="End it" danger onClose={close} onSubmit={() => request("DELETE", URL).then(onChange)}>
      <p>No VM is backed up or proven by itself any more. All backups stay.</p>
    </FormDialog>
  );
  const actions = (
    <>
      {schedule && <Opens small kind="quiet" dialog={end}>End the schedule</Opens>}
      <Opens small kind={schedule ? "plain" : "primary"} label={schedule && "Change the schedule"} dialog={(close) => <Edit {...props} onClose={close} />}>{schedule ? "Change" : "Make a schedule"}</Opens>
    </>
  );
  return (
    <Card title="Schedule" actions={operate && actions}>
      {schedule === undefined ? <Note tone="warn">There is none, so a VM is backed up only when somebody asks for it.</Note> : (
        <Facts rows={[
          ["Backups", `${everyText(schedule.every)}, next on ${dateTime(schedule.next_unix_ms)}`],
          ["To", schedule.place],
          ["Kept", keepText(readKeep(schedule.keep))],
          ["Proofs", everyText(schedule.prove_every)],
          ["Made by", schedule.runner],
        ]} />
      )}
      {schedule?.runner === "" && <Note tone="bad">No machine that opens the place is on, so no backup is made.</Note>}
      {schedule?.retention_note && <Note tone="warn"><Prose text={`Old backups cannot be removed: ${schedule.retention_note}`} /></Note>}
    </Card>
  );
}
