import type { Answer } from "../../api/schema.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { backupDisks } from "../backups/usb.ts";

const POLL_MS = 5000;

/** The disks that may hold backups. No event reports a disk that is plugged in, so they are polled. */
export function useBackupDisks() {
  const { data, error } = useGet<Answer<"usb_disks">>("/v1/usb-disks", [useTick(POLL_MS)]);
  return { disks: data && backupDisks([...data.disks, ...(data.internal_disks ?? [])]), error };
}
