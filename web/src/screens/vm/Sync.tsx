// Synchronous replication.
import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, Vm } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { hasReplica } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { findVm } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Dialog, FormDialog, Note, toast } from "../../ui/index.ts";
import { isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";
import { isOutOfReach, mayRetrySync, syncState } from "./words.ts";

export function SyncState({ vm }: { vm: Vm }) {
  const { texts, ...badge } = syncState(vm);
  return (
    <div>
      <Badge {...badge} />
      {texts.map((text) => (
        <span key={text} class="hint">
          {capital(text)}.
        </span>
      ))}
    </div>
  );
}

function Explanation({ vm }: { vm: Vm }) {
  const target = vm.copy_node || "a second machine";
  return (
    <>
      <p>
        With synchronous replication, a save completes only once it has reached {target} as well. If {vm.node} fails, the replica has
        everything that {vm.name} had saved to its disk.{" "}
        {isShare(vm)
          ? "Shared folders write each file to disk immediately, unless a warning on this page says otherwise. Renames and deletions follow about two seconds later."
          : "Databases write to disk immediately. Some programs keep changes in memory for about 30 seconds, and those changes are lost, just as in a power cut."}
      </p>
      <p>
        Saving becomes slower. PPN measures the speed of the two machines {hasReplica(vm) ? "now" : "once the replica has been created"} and
        shows the expected slowdown, or warns you if they are too slow. Both machines should use wired Ethernet. If another machine has only
        Wi-Fi, select the replica’s machine under Protection › Protect so that the replica stays on a wired machine.
      </p>
      <Note tone="warn">
        If the replica’s machine goes down, {vm.name} pauses briefly, then continues without it, and a warning appears on the Home screen.
        In a pool of three or more machines, a third machine must be notified first. If your switch or router fails, the VM is therefore
        frozen until the machines can reach each other again. After a power cut, the VM starts only once the replica’s machine or the third
        machine is also on.
      </Note>
    </>
  );
}

/** The dialog stays open after turning synchronous replication on, because the slowdown is measured only once a replica exists. */
export function SyncDialog({ vm: before, onClose }: VmDialog) {
  const vm = findVm(usePool(), before.id) ?? before;
  const [wanted] = useState(before.sync !== true);
  const [answer, setAnswer] = useState<Vm>();
  const submit = async () => {
    const changed = await request<Answer<"vm_protect">>("POST", path`/v1/vms/${vm.id}/protect`, { sync: wanted });
    if (!wanted) return undefined;
    setAnswer(changed.vm);
    return "stay";
  };
  const title = `Synchronous replication for ${vm.name}`;
  if (answer)
    return (
      <Dialog title={title} onClose={onClose}>
        <div role="status">
          <SyncState vm={vm.sync ? vm : answer} />
        </div>
        <footer>
          <Button kind="primary" onClick={onClose}>
            Done
          </Button>
        </footer>
      </Dialog>
    );
  return (
    <FormDialog title={title} action={wanted ? "Turn on" : "Turn off"} onSubmit={submit} onClose={onClose}>
      {wanted ? <Explanation vm={vm} /> : <SyncState vm={vm} />}
      {!wanted && (
        <p>
          Without synchronous replication, saving is faster and the replica is still updated regularly. If {vm.node} fails, the latest
          changes are lost.
        </p>
      )}
      {!wanted && vm.sync_state === "waiting" && (
        <Note tone="warn">Turning this off does not unblock the writes that are already waiting. See the Home screen for next steps.</Note>
      )}
    </FormDialog>
  );
}

export function SyncButton({ vm }: { vm: Vm }) {
  if (!useMay().operate || isOutOfReach(vm)) return null;
  const retry = async () => {
    await request("POST", path`/v1/vms/${vm.id}/protect`, { sync: true });
    toast("Retrying synchronisation.");
  };
  return (
    <>
      {mayRetrySync(vm) && (
        <Button small onClick={retry}>
          Retry sync now
        </Button>
      )}
      <Opens small dialog={(close) => <SyncDialog vm={vm} onClose={close} />}>
        {vm.sync ? "Turn off synchronous replication" : "Turn on synchronous replication"}
      </Opens>
    </>
  );
}
