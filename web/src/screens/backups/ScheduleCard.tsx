import { request } from "../../api/client";
import { capital, dateTime } from "../../lib/format";
import { useMay, useSession } from "../../store/session";
import { Button, Card, Facts, FormDialog, Note, Prose, Select, TextField } from "../../ui";
import { useZone } from "../settings/TimeZone";
import { useForm } from "../shared/hooks";
import { Opens } from "../shared/Opens";
import {
  everyText,
  keepFor,
  keepsLess,
  keepText,
  otherDisks,
  PERIOD_LETTERS,
  PERIODS,
  type Place,
  readKeep,
  type Schedule,
  writeKeep,
} from "./plan";

const URL = "/v1/backup-schedule";

interface Props {
  schedule: Schedule | undefined;
  places: Place[];
  onChange: () => void;
}

const everyOptions = (usual: string[], present: string) =>
  [...new Set([...usual, present])].map((every) => [every, everyText(every)] as const);

function Edit({ schedule, places, onChange, onClose }: Props & { onClose: () => void }) {
  const {
    place = places[0]?.location ?? "",
    every = "day",
    at = "03:00",
    keep = "7d,4w,12m",
    prove_every = "week",
    other_place = "",
    second_place = "",
  } = schedule ?? {};
  const { form, set, bind } = useForm({ place, other_place, second_place, every, at, prove_every, keep: readKeep(keep) });
  const fewer = schedule !== undefined && keepsLess(readKeep(keep), form.keep);
  const atOnce = !useSession().device;
  const zone = useZone().data?.zone;
  const others = otherDisks(places, form.place).map(({ location }) => [location, location] as const);
  const other = others.some(([location]) => location === form.other_place) ? form.other_place : "";
  const seconds = places
    .filter(({ location }) => location !== form.place && location !== other)
    .map(({ location }) => [location, location] as const);
  const second = seconds.some(([location]) => location === form.second_place) ? form.second_place : "";
  // A request with the rule replaces a change that waits, so it is sent only if it was edited.
  const edited = schedule === undefined || form.every !== every || writeKeep(form.keep) !== keep;
  const rule = edited ? { every: form.every, keep: writeKeep(form.keep) } : {};
  const save = () =>
    request("POST", URL, {
      place: form.place,
      other_place: other,
      second_place: second,
      at: form.at,
      prove_every: form.prove_every,
      ...rule,
    }).then(onChange);
  const chooseEvery = (chosen: string) => {
    set("every")(chosen);
    set("keep")(keepFor(chosen, form.keep));
  };
  return (
    <FormDialog
      title="Schedule of backups"
      action={fewer && atOnce ? "Save and delete older backups" : "Save"}
      danger={fewer}
      onClose={onClose}
      onSubmit={save}
    >
      <Select label="Place" value={form.place} options={places.map(({ location }) => [location, location])} onChange={set("place")} />
      {others.length > 0 && (
        <Select label="Second disk, used in turns" value={other} options={[["", "None"], ...others]} onChange={set("other_place")} />
      )}
      {seconds.length > 0 && (
        <Select
          label="Second place, which gets every backup too"
          value={second}
          options={[["", "None"], ...seconds]}
          onChange={set("second_place")}
        />
      )}
      <div class="fields">
        <Select label="Back up" value={form.every} options={everyOptions(["hour", "6h", "day", "week"], every)} onChange={chooseEvery} />
        <TextField label="At" type="time" hint={zone ? `In ${zone}` : undefined} required {...bind("at")} />
        <Select
          label="Prove"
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
        Every backup stays for 48 hours. After that, others in that place are deleted, also those made by hand, except a VM’s newest and its
        last proven one. With no number, all are kept.
      </p>
      {fewer && (
        <Note tone="warn">
          This keeps fewer than now. The backups that no longer fit are deleted for good
          {atOnce ? "" : ", after seven days. Until then this can be cancelled"}.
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
        {everyText(waiting.every).toLowerCase()}. From {dateTime(waiting.due_unix_ms)} on, the others are deleted.
      </p>
      {operate && (
        <Button small onClick={() => request("POST", URL, { keep }).then(onChange)}>
          Cancel this change
        </Button>
      )}
    </Note>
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
      {schedule && (
        <Opens small kind="quiet" dialog={end}>
          End the schedule
        </Opens>
      )}
      <Opens
        small
        kind={schedule ? "plain" : "primary"}
        label={schedule && "Change the schedule"}
        dialog={(close) => <Edit {...props} onClose={close} />}
      >
        {schedule ? "Change" : "Make a schedule"}
      </Opens>
    </>
  );
  return (
    <Card title="Schedule" actions={operate && actions}>
      {schedule === undefined ? (
        <Note tone="warn">There is none, so a VM is backed up only when somebody asks for it.</Note>
      ) : (
        <Facts
          rows={[
            ["Backups", `${everyText(schedule.every)}, next on ${dateTime(schedule.next_unix_ms)}`],
            [
              "To",
              [schedule.place, schedule.other_place, ...(schedule.spare_places ?? []).map((place) => `${place} (all are kept there)`)]
                .filter(Boolean)
                .join(" or "),
            ],
            ["Also to", schedule.second_place],
            ["Kept", keepText(readKeep(schedule.keep))],
            ["Proofs", everyText(schedule.prove_every)],
            ["Made by", schedule.runner],
          ]}
        />
      )}
      {schedule && <Waiting schedule={schedule} onChange={onChange} />}
      {schedule?.runner_outdated && (
        <Note tone="warn">{schedule.runner} runs PPN 0.3, which deletes backups before they are 48 hours old. Upgrade it.</Note>
      )}
      {schedule?.runner === "" && <Note tone="bad">No machine that opens the place is on, so no backup is made.</Note>}
      {schedule?.retention_note && (
        <Note tone="warn">
          <Prose text={`Old backups cannot be removed: ${schedule.retention_note}`} advice={schedule.retention_note_advice} />
        </Note>
      )}
    </Card>
  );
}
