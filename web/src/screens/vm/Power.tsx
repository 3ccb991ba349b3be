import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import type { Vm } from "../../api/types";
import { newId } from "../../lib/id";
import { useSession } from "../../store/session";
import { Button, Checkbox, FormDialog, TaskProgress } from "../../ui";
import { useTask } from "../shared/hooks";
import { Opens } from "../shared/Opens";
import { isOn } from "./words";

export interface VmDialog {
  vm: Vm;
  onClose: () => void;
}

function Stop({ vm, onClose }: VmDialog) {
  const [cut, setCut] = useState(false);
  return (
    <FormDialog
      title={`Stop ${vm.name}`}
      action={cut ? "Cut the power" : "Stop"}
      danger={cut}
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/vms/${vm.id}/${cut ? "kill" : "stop"}`, {})}
    >
      <p>
        It is asked to shut down, and loses its power if it is not off after {vm.windows ? "15 minutes" : "a minute"}. It stays off until
        somebody starts it.
      </p>
      <Checkbox label="Cut the power at once" hint="If it hangs. What it has not saved is lost." checked={cut} onChange={setCut} />
    </FormDialog>
  );
}

export function Restart({ vm, onClose }: VmDialog) {
  const { task, run } = useTask();
  const url = path`/v1/vms/${vm.id}/restart`;
  // A person sees no tasks. The VM's state tells her how far it is.
  const restart = useSession().right === "person" ? () => request("POST", url, { id: newId() }) : () => run(url);
  return (
    <FormDialog title={`Restart ${vm.name}`} action="Restart" onClose={onClose} onSubmit={restart}>
      <p>It shuts down and starts again. Meanwhile nobody reaches it.</p>
      <TaskProgress task={task} />
    </FormDialog>
  );
}

export function Power({ vm }: { vm: Vm }) {
  const busy = Boolean(vm.task);
  const startable = !busy && ["stopped", "failed", "paused", "waiting"].includes(vm.state);
  return (
    <>
      {startable && (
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
