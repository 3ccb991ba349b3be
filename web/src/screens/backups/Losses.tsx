import { path, request } from "../../api/client.ts";
import type { BackupDestination } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { useMay } from "../../store/session.ts";
import { Card, FormDialog, Note } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { OpenEarlierState } from "./EarlierStates.tsx";
import type { Loss } from "./plan.ts";

function describe({ location }: BackupDestination, { vanished, lost_backups, found_unix_ms }: Loss): string {
  const what = vanished
    ? `The backups in ${location} have been deleted or overwritten.`
    : `${location} has lost ${lost_backups === 1 ? "a backup" : `${lost_backups} backups`} that PPN did not expire.`;
  return `${what} PPN noticed this on ${dateTime(found_unix_ms)}. If you did not do it, someone else may have access to the destination.`;
}

function LossCard({ destination, loss, onChange }: { destination: BackupDestination; loss: Loss; onChange: () => void }) {
  const { own } = useMay();
  const dismiss = () => request("DELETE", path`/v1/backup-places/${destination.key}/loss`).then(onChange);
  const confirm = (close: () => void) => (
    <FormDialog title="Dismiss this loss" action="Dismiss" onClose={close} onSubmit={dismiss}>
      <p>PPN stops reporting these missing backups. The destination is not changed.</p>
    </FormDialog>
  );

  return (
    <Card title="Backups are missing">
      <div class="stack">
        <Note tone="bad">{describe(destination, loss)}</Note>
        {own && (
          <div class="row">
            {destination.kind === "s3" && (
              <Opens
                kind="primary"
                dialog={(close) => <OpenEarlierState known={[destination]} first={destination} onChange={onChange} onClose={close} />}
              >
                Recover these backups
              </Opens>
            )}
            <Opens dialog={confirm}>Dismiss</Opens>
          </div>
        )}
        <OwnerOnly what="recover or dismiss missing backups" />
      </div>
    </Card>
  );
}

export function Losses({ destinations, onChange }: { destinations: BackupDestination[]; onChange: () => void }) {
  return (
    <>
      {destinations.map(
        (destination) =>
          destination.loss && <LossCard key={destination.key} destination={destination} loss={destination.loss} onChange={onChange} />,
      )}
    </>
  );
}
