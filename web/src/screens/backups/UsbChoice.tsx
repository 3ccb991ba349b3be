import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, BackupDestination, Having, UsbDisk } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { Checkbox, Choices, ErrorNote, Loading, Note, TextField } from "../../ui/index.ts";
import { chosenDisk, contentText, diskTitle, ERASE_WORDS, eraseConfirmed, holdsBackups, keyOf, obstacle, usablePath } from "./usb.ts";

/** Consent to erase is tied to the disk's ID, which changes if the disk is swapped or its volumes change. */
export function useUsbChoice(active: boolean, destinations: readonly BackupDestination[]) {
  const { data, error, reload } = useGet<Answer<"usb_disks">>(active ? "/v1/usb-disks" : null, [useTick(4000)]);
  const [picked, pick] = useState("");
  const [doomed, setDoomed] = useState("");
  const [typed, setTyped] = useState("");
  // Freeze the list while a disk is being prepared, because formatting changes the list.
  const [frozen, setFrozen] = useState<typeof data>();
  const shown = frozen ?? (data && { ...data, disks: [...data.disks, ...(data.internal_disks ?? [])] });
  const obstacleOf = (disk: UsbDisk) =>
    obstacle(
      disk,
      destinations.map(({ location }) => location),
    );
  const free = shown?.disks.filter((disk) => !obstacleOf(disk)) ?? [];
  const disk = chosenDisk(free, picked);
  const erase = disk !== undefined && doomed === keyOf(disk);
  /** Formats the disk if the user chose to erase it, and passes its location to `add`. */
  const prepare = async <T,>(add: (location: string) => Promise<T>): Promise<T | undefined> => {
    if (!disk) return undefined;
    setFrozen(shown);
    try {
      const ready = erase
        ? (
            await request<Having<Answer<"usb_format">, "disk">>("POST", path`/v1/nodes/${disk.node ?? ""}/format-usb-disk`, {
              disk: disk.id,
            })
          ).disk
        : disk;
      return await add(`${disk.node}:${usablePath(ready) ?? ""}`);
    } finally {
      setFrozen(undefined);
      reload();
    }
  };
  const setErase = (on: boolean) => {
    setDoomed(on && disk ? keyOf(disk) : "");
    setTyped("");
  };
  return {
    shown,
    error,
    free,
    disk,
    erase,
    ready: disk !== undefined && (erase ? eraseConfirmed(disk, typed) : usablePath(disk) !== undefined),
    typed,
    setTyped,
    obstacleOf,
    pick,
    setErase,
    prepare,
  };
}

type Choice = ReturnType<typeof useUsbChoice>;

const BACKUP_WARNINGS = {
  yes: "This disk holds PPN backups. If the pool that made them is gone, they may be all that is left of your data. Erasing destroys them permanently, and not even the recovery phrase can bring them back.",
  maybe: "If another pool has stored its backups on this disk, erasing destroys them too.",
};

function Erase({ disk, choice: { erase, setErase, typed, setTyped } }: { disk: UsbDisk; choice: Choice }) {
  const backups = holdsBackups(disk);
  const hint =
    usablePath(disk) === undefined
      ? "This disk must be formatted before PPN can use it."
      : "If you do not erase the disk, its files are kept and backups are stored in a folder named “ppn”.";
  return (
    <>
      {backups === "yes" && !erase && (
        <Note>
          This disk already holds PPN backups. To get your data back, <a href={href("recover", "everything")}>restore from it</a>.
        </Note>
      )}
      <Checkbox label="Erase this disk and format it for backups" checked={erase} onChange={setErase} hint={hint} />
      {erase && (
        <Note tone={backups === "yes" ? "bad" : "warn"}>
          {backups !== "yes" && `This erases ${disk.volumes.length > 0 ? contentText(disk) : "the disk"} permanently. `}
          {backups !== "no" && `${BACKUP_WARNINGS[backups]} `}
          Windows will not be able to read the disk afterwards.
        </Note>
      )}
      {erase && backups !== "no" && <TextField label={`To confirm, type “${ERASE_WORDS}”`} value={typed} onInput={setTyped} />}
    </>
  );
}

export function UsbChoice({ choice, mayErase }: { choice: Choice; mayErase: boolean }) {
  const { shown, error, free, disk, obstacleOf, pick } = choice;
  if (!shown) return error ? <ErrorNote error={error} /> : <Loading />;
  return (
    <div class="stack usb">
      {free.every((one) => one.internal) && (
        <Note>Plug a USB disk into one of your machines. It will appear here within a few seconds.</Note>
      )}
      {free.length > 0 && (
        <Choices
          label="Disk"
          value={disk ? keyOf(disk) : ""}
          onChange={pick}
          options={free.map((one) => ({ value: keyOf(one), title: diskTitle(one), text: `Contains ${contentText(one)}.` }))}
        />
      )}
      {shown.disks.filter(obstacleOf).map((one) => (
        <p key={keyOf(one)} class="hint">
          {diskTitle(one)}, {obstacleOf(one)}.
        </p>
      ))}
      {shown.silent.length > 0 && <p class="hint">No response from {list(shown.silent)}.</p>}
      {disk?.internal && (
        <Note tone="warn">
          This disk is inside {disk.node}. A theft or fire would affect both the machine and its backups, so add a second destination as
          well.
        </Note>
      )}
      {disk && !disk.in_use && mayErase && <Erase disk={disk} choice={choice} />}
    </div>
  );
}
