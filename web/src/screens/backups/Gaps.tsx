import { bytes } from "../../lib/format.ts";
import { Dialog, Note } from "../../ui/index.ts";
import { type Damage, gapLines } from "./verification.ts";

/** The result of a restore that skipped damaged data. */
export function Gaps({ damage, onClose }: { damage: Damage; onClose: () => void }) {
  return (
    <Dialog title="Restored with gaps" onClose={onClose}>
      {damage.lost_bytes > 0 && (
        <Note tone="warn">
          {bytes(damage.lost_bytes)} of the disk could not be restored. Check the guest’s file systems and files before you rely on them.
        </Note>
      )}
      <p>These parts are missing:</p>
      <ul>
        {gapLines(damage).map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </Dialog>
  );
}
