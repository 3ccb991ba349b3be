// Synchronous replication, which the page calls "Copy every save".
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import type { Vm } from "../../api/types";
import { capital } from "../../lib/format";
import { hasCopy } from "../../lib/states";
import { usePool } from "../../store/live";
import { findVm } from "../../store/pool";
import { useMay } from "../../store/session";
import { Badge, Button, Card, Dialog, FormDialog, Note, toast } from "../../ui";
import { isShare } from "../shared/apps";
import { Opens } from "../shared/Opens";
import type { VmDialog } from "./Power";
import { isOutOfReach, mayRetrySync, syncState } from "./words";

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
  const holder = vm.copy_node || "a second machine";
  return (
    <>
      <p>
        Each save waits until it is on {holder} too. If {vm.node} dies, the copy has all that {vm.name} had saved to its disk.{" "}
        {isShare(vm)
          ? "Shared folders then save each file at once, unless their Overview says otherwise. Renaming and deleting follow about two seconds later."
          : "Databases save at once. Some programs leave a file in memory for about half a minute, and that is lost as in a power cut."}
      </p>
      <p>
        Saving gets slower. PPN measures the two machines {hasCopy(vm) ? "now" : "once the first copy is made"}, and shows by how much, or
        that they are too slow. Both should have a network cable. If another machine has only Wi-Fi, choose the place of the copy under{" "}
        {vm.app && "VM details, "}Protect, so that it stays there.
      </p>
      <Note tone="warn">
        If the machine with the copy is gone, {vm.name} waits a moment and goes on alone, and Home tells you. With three or more machines,
        it tells a third one first: if your switch or router fails, it stands still until they hear each other again. After a power cut it
        then starts only when one of those two is on as well.
      </Note>
    </>
  );
}

/** It stays open after switching on, because the cost may be known only when the first copy is there. */
export function SyncDialog({ vm: before, onClose }: VmDialog) {
  const vm = findVm(usePool(), before.id) ?? before;
  const [wanted] = useState(before.sync !== true);
  const [answer, setAnswer] = useState<Vm>();
  const submit = async () => {
    const changed = await request<{ vm: Vm }>("POST", path`/v1/vms/${vm.id}/protect`, { sync: wanted });
    if (!wanted) return undefined;
    setAnswer(changed.vm);
    return "stay";
  };
  const title = `Copy every save of ${vm.name}`;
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
    <FormDialog title={title} action={wanted ? "Switch on" : "Switch off"} onSubmit={submit} onClose={onClose}>
      {wanted ? <Explanation vm={vm} /> : <SyncState vm={vm} />}
      {!wanted && (
        <p>Without it, saving is faster, and the copy still gets its regular updates. If {vm.node} dies, the latest changes are lost.</p>
      )}
      {!wanted && vm.sync_state === "waiting" && <Note tone="warn">This does not end the present wait. Home says how to go on.</Note>}
    </FormDialog>
  );
}

export function SyncButton({ vm }: { vm: Vm }) {
  if (!useMay().operate || isOutOfReach(vm)) return null;
  const retry = async () => {
    await request("POST", path`/v1/vms/${vm.id}/protect`, { sync: true });
    toast("PPN tries again now.");
  };
  return (
    <>
      {mayRetrySync(vm) && (
        <Button small onClick={retry}>
          Try to get in step now
        </Button>
      )}
      <Opens small dialog={(close) => <SyncDialog vm={vm} onClose={close} />}>
        {vm.sync ? "Stop copying every save" : "Copy every save"}
      </Opens>
    </>
  );
}

/** For the overview of an app. */
export function SyncCard({ vm, children }: { vm: Vm; children: ComponentChildren }) {
  if (usePool().machines.length < 2 && !vm.sync) return null;
  return (
    <Card title="Every save on two machines">
      <SyncState vm={vm} />
      {children}
      <div class="row">
        <SyncButton vm={vm} />
      </div>
    </Card>
  );
}
