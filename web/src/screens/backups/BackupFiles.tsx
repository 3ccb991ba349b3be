import { path } from "../../api/client";
import { dateTime } from "../../lib/format";
import { displayName } from "../../lib/names";
import { useGet } from "../../store/hooks";
import { Dialog, ErrorNote, Loading, Note, Select } from "../../ui";
import { Files } from "../shared/Files";
import { useForm } from "../shared/hooks";
import type { Place } from "./plan";

interface Props {
  places: Place[];
  /** The location to begin with. */
  first: string | undefined;
  vm: { id: string; name: string; app_url?: string };
  /** The path of a file to show first. */
  start?: string;
  onClose: () => void;
}

export function BackupFiles({ places, first, vm, start, onClose }: Props) {
  const { form, set } = useForm({ key: (places.find(({ location }) => location === first) ?? places[0])?.key ?? "", backup: "" });
  const { data, error } = useGet<{ backups: { id: string; vm: string; time_unix_ms: number }[] }>(path`/v1/backups?place=${form.key}`);
  const choices = (data?.backups ?? []).filter((backup) => backup.vm === vm.id).reverse();
  const backup = choices.find(({ id }) => id === form.backup) ?? choices[0];
  return (
    <Dialog title={`Files in ${displayName(vm)}`} wide onClose={onClose}>
      {places.length > 1 && (
        <Select label="Destination" value={form.key} options={places.map((place) => [place.key, place.location])} onChange={set("key")} />
      )}
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading backups" />}
      {data && !backup && <Note>This destination has no backups of this VM.</Note>}
      {backup && (
        <>
          <Select
            label="Backup"
            value={backup.id}
            options={choices.map((one) => [one.id, dateTime(one.time_unix_ms)])}
            onChange={set("backup")}
          />
          <Files
            route={path`/v1/backups/${backup.id}`}
            place={form.key}
            start={start}
            top={vm.name}
            back={{ vm: vm.id, backup: backup.id }}
          />
        </>
      )}
    </Dialog>
  );
}
