import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Answer, Backup, BackupDestination } from "../../api/schema.ts";
import { timelineOf } from "../../lib/backups.ts";
import { bytes, dateTime } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Checkbox, ErrorNote, FormDialog, Loading, Note, Select, TaskProgress, TextField, toast } from "../../ui/index.ts";
import { lostAccessText } from "../shared/firewall.ts";
import { useForm, useTask } from "../shared/hooks.ts";
import { BlockInternet } from "../shared/FirewallFields.tsx";
import { lanChanges, type TypedLan } from "../shared/lan.ts";
import { LanOverride } from "../shared/LanFields.tsx";
import { checkedName, freeName } from "../shared/names.ts";
import { ThinOverride } from "../shared/ThinDisk.tsx";
import { Gaps } from "./Gaps.tsx";
import { unpublishedText } from "./outcome.ts";
import type { Damage } from "./verification.ts";

interface Props {
  destination: BackupDestination;
  /** Undefined while there is nothing to restore. */
  backup: Backup | undefined;
  /** The VM's other backups. */
  others: readonly Backup[];
  /** The fields that select the backup, if it has not been selected yet. */
  children?: ComponentChildren;
  onClose: () => void;
}

function Effect({ replaced }: { replaced: string | undefined }) {
  if (replaced === undefined) return <p>This creates a new VM with its own address. Nothing is replaced.</p>;
  return (
    <p>
      Everything on the disks of {replaced} is replaced. {replaced} keeps its name, addresses and ports. If it is running, it is shut down
      temporarily. Its current state is saved as a snapshot, so you can undo this.
    </p>
  );
}

function SameMac(props: { checked: boolean; onChange: (checked: boolean) => void }) {
  return (
    <Checkbox
      label="Keep the original’s MAC address and UUID"
      hint="Applies if no other VM in this pool has them. Turn this off if the original still runs in another pool."
      {...props}
    />
  );
}

const START_HINT = "The new VM runs the same programs as the original, so it may send duplicate emails.";

const UNENCRYPTED = (
  <Note tone="warn">
    This backup was made before the VM was encrypted. The restored disk will be stored unencrypted until you encrypt it.
  </Note>
);

const CORRUPT = <Note tone="warn">The disk is corrupt, so the snapshot will contain only the parts that PPN can repair.</Note>;

/** Like useTask, for a restore that may skip damaged data. If it leaves gaps, `leadTo` keeps the dialog open to show them. */
function useRestore() {
  const { task, run, leadTo } = useTask();
  const [accepts, setAccepts] = useState(false);
  const [damage, setDamage] = useState<Damage>();
  return {
    task,
    damage,
    accepts,
    setAccepts,
    run: (url: string, body: object) => run(url, accepts ? { ...body, accept_damage: true } : body),
    leadTo: (name: string, found: unknown) => {
      setDamage(found as Damage | undefined);
      if (found === undefined) leadTo("vms", name);
      return found === undefined ? undefined : "stay";
    },
  };
}

function AcceptDamage({ backup, ...box }: { backup: Backup; checked: boolean; onChange: (checked: boolean) => void }) {
  return (
    <>
      {backup.damaged && <Note tone="warn">This backup is damaged, and has lost up to {bytes(backup.lost_bytes ?? 0)}.</Note>}
      {backup.suspect && <Note tone="warn">This backup may depend on damaged data. The restore verifies everything that it reads.</Note>}
      <Checkbox label="Restore what is readable" hint="If the backup is damaged, skip the lost parts and list them." {...box} />
    </>
  );
}

const mark = (one: Backup): string => (one.damaged ? " (damaged)" : one.suspect ? " (suspect)" : "");
const backupTitle = (one: Backup) => `${dateTime(one.time_unix_ms)}, ${bytes(one.data_bytes)}${mark(one)}`;

/** An existing VM is restored in place by default only if the owner came from its timeline. */
export function Restore({ destination, backup, others, children, onClose }: Props) {
  const { form, set, bind } = useForm({ name: "", start: true, sameMac: true, noInternet: false, inPlace: children === undefined });
  const [lan, setLan] = useState<TypedLan>();
  const may = useMay();
  const { vms } = usePool();
  const { task, run, leadTo, damage, accepts, setAccepts } = useRestore();
  const [thin, setThin] = useState<boolean>();
  const whose = backup ? timelineOf(backup) : "";
  const laterEncrypted = [...others, ...vms.filter(({ id }) => id === whose)].some(({ encrypted }) => encrypted);
  const suggested = backup && freeName(vms.some(({ name }) => name === backup.name) ? `${backup.name}-restored` : backup.name, vms);
  const present = vms.find(({ id }) => id === whose);
  const mayReplace =
    may.own && present !== undefined && present.state !== "lost" && Boolean(present.encrypted) === Boolean(backup?.encrypted);
  const inPlace = mayReplace && form.inPlace;
  const replace = async () => {
    const { result } = await run(path`/v1/vms/${whose}/restore`, { backup: backup?.id, place: destination.key });
    if (typeof result?.message === "string") toast(result.message);
    return leadTo(present?.name ?? "", result?.damage);
  };
  const restore = async () => {
    const name = checkedName(form.name.trim() || (suggested ?? ""));
    set("name")(name);
    // A restore can add the restriction, but never removes one that the backup has.
    const network = form.noInternet ? { no_internet: true, lan: false } : lan && lanChanges({}, lan);
    const options = { stopped: !form.start, thin, unique: form.sameMac ? undefined : true, ...network };
    const { result } = await run("/v1/restores", { backup: backup?.id, place: destination.key, name, ...options });
    if (typeof result?.old_ports === "string") toast({ warning: unpublishedText(result.old_ports, name) });
    for (const { code, text } of result?.warnings ?? []) toast({ warning: lostAccessText(code, name) ?? text });
    return leadTo(name, result?.damage);
  };
  if (damage) return <Gaps damage={damage} onClose={onClose} />;
  return (
    <FormDialog title="Restore from a backup" action="Restore" disabled={!backup} onClose={onClose} onSubmit={inPlace ? replace : restore}>
      {children}
      {backup && (
        <>
          <p>
            <strong>
              {present?.name ?? backup.name}, as it was on {dateTime(backup.time_unix_ms)}
            </strong>
          </p>
          <Effect replaced={inPlace ? present.name : undefined} />
          {inPlace && present.disk_corrupt && CORRUPT}
          {laterEncrypted && !backup.encrypted && UNENCRYPTED}
          <AcceptDamage backup={backup} checked={accepts} onChange={setAccepts} />
          {mayReplace && (
            <Checkbox
              label="Restore in place"
              hint={`Roll ${present.name} back to this backup instead of creating a new VM.`}
              checked={form.inPlace}
              onChange={set("inPlace")}
            />
          )}
          {!inPlace && <TextField label="Name of the new VM" placeholder={suggested} {...bind("name")} />}
          {!inPlace && <BlockInternet checked={form.noInternet} onChange={set("noInternet")} />}
          {!inPlace && !form.noInternet && <LanOverride value={lan} onChange={setLan} />}
          {!present && <SameMac checked={form.sameMac} onChange={set("sameMac")} />}
          {!inPlace && <ThinOverride value={thin} onChange={setThin} />}
          {!inPlace && <Checkbox label="Start the new VM" hint={START_HINT} checked={form.start} onChange={set("start")} />}
        </>
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

/** Restores from an earlier state of a bucket, whose backups are not on the VMs' timelines. */
export function RestoreFromView({ view, onClose }: { view: BackupDestination; onClose: () => void }) {
  const { form, set } = useForm({ vm: "", backup: "" });
  const { vms } = usePool();
  const { data, error } = useGet<Answer<"backups">>(path`/v1/backups?place=${view.key}`);
  const all = [...(data?.backups ?? [])].reverse();
  const newest = all.filter((backup, index) => all.findIndex((other) => timelineOf(other) === timelineOf(backup)) === index);
  const ids = newest.map(timelineOf);
  const whose = ids.includes(form.vm) ? form.vm : (ids[0] ?? "");
  const choices = all.filter((backup) => timelineOf(backup) === whose);
  const backup = choices.find(({ id }) => id === form.backup) ?? choices[0];
  const title = (one: Backup) =>
    vms.find(({ id }) => id === timelineOf(one))?.name ?? `${one.name} (no longer in the pool; last backup ${dateTime(one.time_unix_ms)})`;

  return (
    <Restore destination={view} backup={backup} others={choices} onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      {data && !backup && <Note>There was no backup at that time.</Note>}
      {backup && <Select label="VM" value={whose} options={newest.map((one) => [timelineOf(one), title(one)])} onChange={set("vm")} />}
      {backup && (
        <Select label="Backup" value={backup.id} options={choices.map((one) => [one.id, backupTitle(one)])} onChange={set("backup")} />
      )}
    </Restore>
  );
}
