import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Vm } from "../../api/schema.ts";
import { newId } from "../../lib/id.ts";
import { displayName } from "../../lib/names.ts";
import { useSession } from "../../store/session.ts";
import { Button, Checkbox, FormDialog, Note, TaskProgress } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { isOn } from "./words.ts";

export interface VmDialog {
  vm: Vm;
  onClose: () => void;
}

export function Stop({ vm, onClose }: VmDialog) {
  const [cut, setCut] = useState(false);
  return (
    <FormDialog
      title={`Stop ${displayName(vm)}`}
      action={cut ? "Force stop" : "Stop"}
      danger={cut}
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/vms/${vm.id}/${cut ? "kill" : "stop"}`, {})}
    >
      <p>
        PPN asks the VM to shut down, and powers it off if it is still running after {vm.windows ? "15 minutes" : "a minute"}. The VM stays
        off until you start it again.
      </p>
      {vm.disk_corrupt && (
        <Note tone="warn">The disk is corrupt, so the VM will not start again. Copy any recent work out of it first.</Note>
      )}
      <Checkbox
        label="Power off immediately"
        hint="Use this if the VM is not responding. Unsaved data will be lost."
        checked={cut}
        onChange={setCut}
      />
    </FormDialog>
  );
}

export function Restart({ vm, onClose }: VmDialog) {
  const { task, run } = useTask();
  const url = path`/v1/vms/${vm.id}/restart`;
  // A person's device cannot see tasks, so it shows the progress only through the VM's state.
  const restart = useSession().right === "person" ? () => request("POST", url, { id: newId() }) : () => run(url);
  return (
    <FormDialog title={`Restart ${displayName(vm)}`} action="Restart" onClose={onClose} onSubmit={restart}>
      <p>The VM will be unavailable while it shuts down and starts again.</p>
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export const canStart = (vm: Vm): boolean => !vm.task && !vm.disk_corrupt && ["stopped", "failed", "paused", "waiting"].includes(vm.state);

export function Power({ vm }: { vm: Vm }) {
  const busy = Boolean(vm.task);
  return (
    <>
      {canStart(vm) && (
        <Button kind="primary" icon="play" onClick={() => request("POST", path`/v1/vms/${vm.id}/start`, {})}>
          Start
        </Button>
      )}
      {(busy || isOn(vm)) && (
        <Opens icon="restart" disabled={busy || vm.state !== "running"} dialog={(close) => <Restart vm={vm} onClose={close} />}>
          Restart
        </Opens>
      )}
      {(busy || isOn(vm) || vm.state === "waiting") && (
        <Opens icon="power" dialog={(close) => <Stop vm={vm} onClose={close} />}>
          Stop
        </Opens>
      )}
    </>
  );
}
