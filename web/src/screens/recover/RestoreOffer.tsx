import { href } from "../../lib/route.ts";
import { LinkButton } from "../../ui/index.ts";
import { diskTitle, holdsBackups } from "../backups/usb.ts";
import { useBackupDisks } from "./useBackupDisks.ts";

/** For a pool without VMs, which may be the replacement for one that was lost. */
export function RestoreOffer() {
  const disk = useBackupDisks().disks?.find((one) => holdsBackups(one) === "yes");
  return (
    <div class="row restore-offer">
      <div>
        <strong>{disk ? "A disk with PPN backups is plugged in" : "Are you replacing a pool that you lost?"}</strong>
        <p class="muted">{disk && `${diskTitle(disk)}. `}Restore your VMs, people and settings before you set up anything new.</p>
      </div>
      <LinkButton kind={disk ? "primary" : "plain"} icon="undo" href={href("recover", "everything")}>
        Restore from a backup
      </LinkButton>
    </div>
  );
}
