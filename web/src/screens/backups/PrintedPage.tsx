import { path, request } from "../../api/client";
import { useLoad } from "../../store/hooks";
import { Button, Dialog, ErrorNote, Facts, Loading, Note } from "../../ui";
import { isUsb, type Place, restoreSource } from "./plan";

type Secrets = Record<"pool" | "password" | "s3_key_id" | "s3_secret" | "s3_region" | "ca", string>;

const NEEDS = {
  folder: "Mount the disk on that machine. If its path is now another, use that.",
  sftp: "You need your own login to that server.",
  smb: "It also asks for a user of the share.",
  s3: "It also asks for the key id and the secret key.",
};

/** The page that, with the place, brings everything back. */
export function PrintedPage({ place, onClose }: { place: Place; onClose: () => void }) {
  const { data, error } = useLoad(place.key, () => request<Secrets>("POST", path`/v1/backup-places/${place.key}/page`, {}));
  const exact = (text: string) => text && <span class="exact">{text}</span>;
  return (
    <Dialog title="PPN backups: the page to print" wide onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <div class="stack printed">
          <Note tone="warn">
            <strong>Print this page, and keep it in another building.</strong> Without the password nobody can read these backups, not even
            you. With it, whoever has them can read all your VMs.
          </Note>
          <Facts
            rows={[
              ["Pool", data.pool],
              ["Place", exact(place.location)],
              ["Password", exact(data.password)],
              ["Key id", exact(data.s3_key_id)],
              ["Secret key", exact(data.s3_secret)],
              ["Region", data.s3_region],
            ]}
          />
          <p>To bring all VMs back, install PPN and restic on any machine, and run:</p>
          <p class="exact">
            sudo ppn setup
            <br />
            sudo ppn restore --all --from '{restoreSource(place).replace(/'/g, "'\\''")}'{data.ca && " --ca FILE"}
          </p>
          <p>
            It asks for the password. {isUsb(place) ? "Plug the disk into that machine first." : NEEDS[place.kind]}
            {data.ca && " FILE is the certificate of the server."}
          </p>
          <p>
            Encrypted VMs also need this pool’s recovery phrase, which is not on this page. Say yes to encryption in ppn setup. Before you
            restore, run sudo ppn unlock --paper, and type that phrase.
          </p>
          <p>
            With PPN OS, found a new pool, and open its page. Under Backups, add this place with its password, and press “Restore a VM”. For
            encrypted VMs, first press p, then u, on the machine’s screen.
          </p>
          <p class="muted">
            Without PPN: this is a restic repository, and each snapshot with the tag “complete” is one VM. Its file disk/*/N.* is the Nth
            MiB of the raw disk; all other MiB are zeros. manifest.json has the disk’s size.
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
