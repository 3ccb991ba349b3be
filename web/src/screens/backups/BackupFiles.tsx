import { path } from "../../api/client.ts";
import type { BackupDestination } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { Dialog } from "../../ui/index.ts";
import { Files } from "../shared/Files.tsx";
import { useBackupChoice } from "./BackupChoice.tsx";

interface Props {
  destinations: BackupDestination[];
  /** The location of the destination that is selected initially. */
  first: string | undefined;
  vm: { id: string; name: string; app_url?: string };
  /** The path of a file to show first. */
  start?: string;
  onClose: () => void;
}

export function BackupFiles({ destinations, first, vm, start, onClose }: Props) {
  const { destination, backup, field } = useBackupChoice(destinations, first, vm);
  return (
    <Dialog title={`Files in ${displayName(vm)}`} wide onClose={onClose}>
      {field}
      {backup && (
        <Files
          route={path`/v1/backups/${backup.id}`}
          destination={destination}
          start={start}
          top={vm.name}
          back={{ vm: vm.id, backup: backup.id }}
        />
      )}
    </Dialog>
  );
}
