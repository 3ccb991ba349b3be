import { path, request } from "../../api/client.ts";
import type { Answer, BackupDestination } from "../../api/schema.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, Dialog, ErrorNote, Facts, Loading, Note } from "../../ui/index.ts";
import { isUsb, restoreSource } from "./plan.ts";

const NEEDS = {
  folder: "Mount the disk on that machine first, and adjust the path if it has changed.",
  sftp: "You also need your own login for the SSH server.",
  smb: "It also asks for a login for the share.",
  s3: "It also asks for the access key ID and the secret key.",
};

/** The printable sheet with everything that is needed to restore from a destination. */
export function RecoverySheet({ destination, onClose }: { destination: BackupDestination; onClose: () => void }) {
  const { data, error } = useLoad(destination.key, () =>
    request<Answer<"backup_place_page">>("POST", path`/v1/backup-places/${destination.key}/page`, {}),
  );
  const exact = (text: string) => text && <span class="exact">{text}</span>;
  return (
    <Dialog title="PPN backup recovery sheet" wide onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <div class="stack printed">
          <Note tone="warn">
            <strong>Print this sheet and keep it in another building.</strong> Without the password or the recovery phrase, nobody can read
            these backups, not even you. Anyone who has both the password and the backups can read all your VMs.
          </Note>
          <Facts
            rows={[
              ["Pool", data.pool],
              ["Pool ID", exact(data.pool_id.slice(0, 32))],
              ["Addresses", exact(data.guest_range)],
              ["Destination", exact(destination.location)],
              ["Password", exact(data.password)],
              ["Access key ID", exact(data.s3_key_id)],
              ["Secret key", exact(data.s3_secret)],
              ["Region", data.s3_region],
            ]}
          />
          <p>To restore all VMs, install PPN and restic on any machine and run:</p>
          <p class="exact">
            sudo ppn setup found={data.pool} guest-range={data.guest_range}
            <br />
            sudo ppn restore --all --from '{restoreSource(destination).replace(/'/g, "'\\''")}'{data.ca && " --ca FILE"}
          </p>
          <p>
            The restore command asks for the password.{" "}
            {isUsb(destination) ? "Plug the disk into that machine first." : NEEDS[destination.kind]}
            {data.ca && " FILE is the server’s certificate."}
          </p>
          <p>
            Encrypted VMs and keys also need this pool’s recovery phrase, which is not on this sheet. Turn on encryption when ppn setup
            asks. Before you restore, run sudo ppn unlock --recovery-phrase and enter the original recovery phrase.
          </p>
          <p>With PPN OS, press r on a newly installed machine’s screen, and enter the addresses and destination shown above.</p>
          <p class="muted">
            To restore without PPN, open the destination as a restic repository. Each snapshot tagged “complete” holds one VM. The file
            disk/*/N.* contains the Nth MiB of the raw disk, and any MiB without a file is all zeros. The disk size is in manifest.json.
          </p>
          <footer>
            <Button onClick={onClose}>Done</Button>
            <Button kind="primary" onClick={() => print()}>
              Print
            </Button>
          </footer>
        </div>
      )}
    </Dialog>
  );
}
