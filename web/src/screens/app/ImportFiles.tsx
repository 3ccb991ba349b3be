// Imports files from an old NAS or a USB disk. The app reads the disk, but it must first be attached through the pool's API.
import { useEffect, useState } from "preact/hooks";
import type { UsbDevice, Vm } from "../../api/schema.ts";
import { useTick } from "../../store/hooks.ts";
import { Button, Card, Dialog, Loading, Note } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { Restart } from "../vm/Power.tsx";
import { usbDetails, usbState } from "../vm/usb.ts";
import { Detach, PluggedDevices } from "../vm/UsbDevices.tsx";
import { ActionDialog, type ActionProps } from "./Actions.tsx";
import { Buttons, Contents } from "./Parts.tsx";
import { isActive, isEmpty, labelOf, type Part } from "./status.ts";
import type { App } from "./useApp.ts";

const FROM_USB = "import-usb";
const DISK_POLL_MS = 3000;
const DISK_POLLS_MAX = 10;

/** The guest needs a few seconds to find the file systems on a newly attached disk. */
function AwaitDisk({ app }: { app: App }) {
  const polls = Math.min(useTick(DISK_POLL_MS), DISK_POLLS_MAX);
  useEffect(app.reload, [polls]);
  if (polls < DISK_POLLS_MAX) return <Loading text="Reading the disk" />;
  const again = (
    <Button small onClick={app.reload}>
      Scan again
    </Button>
  );
  return (
    <Note tone="warn">
      {app.vm.name} found no files on the attached disk. Encrypted disks are not supported. {again}
    </Note>
  );
}

function Obstacle({ vm, device }: { vm: Vm; device: UsbDevice }) {
  const { hint } = usbState(vm, device);
  if (device.state !== "needs-restart") return hint ? <Note tone="warn">{hint}</Note> : null;
  const restart = (
    <Opens small icon="restart" dialog={(close) => <Restart vm={vm} onClose={close} />}>
      Restart {vm.name}
    </Opens>
  );
  return (
    <Note tone="warn">
      Before it can use a USB disk for the first time, {vm.name} needs to restart. Start the import again afterwards. {restart}
    </Note>
  );
}

/** For an import from a USB disk, this first helps to attach the disk. */
export function ImportDialog({ vm, ...props }: ActionProps & { vm: Vm; onClose: () => void }) {
  const { app, action, onClose } = props;
  const [attachments, setAttachments] = useState(0);
  const devices = vm.usb_devices ?? [];
  const noDisk = action.fields?.some(({ type, choices = [] }) => type === "choice" && choices.length === 0);
  if (action.name !== FROM_USB || !noDisk) return <ActionDialog {...props} />;
  return (
    <Dialog title={labelOf(action)} onClose={onClose}>
      <p>
        Plug the disk into the machine <strong>{vm.node}</strong>, then attach it below.
      </p>
      <PluggedDevices key={attachments} vm={vm} onAttached={() => setAttachments(attachments + 1)} />
      {devices.map((device) => (
        <Obstacle key={usbDetails(device)} vm={vm} device={device} />
      ))}
      {devices.some(({ state }) => state === "attached") && <AwaitDisk key={`disk ${attachments}`} app={app} />}
    </Dialog>
  );
}

function AttachedDisks({ vm, busy }: { vm: Vm; busy: boolean }) {
  if (!vm.usb_devices?.length) return null;
  return (
    <ul class="rows">
      {vm.usb_devices.map((device) => (
        <li key={usbDetails(device)}>
          <div>
            <strong>{device.name}</strong>
            <span class="hint">{usbState(vm, device).hint ?? "When the import has finished, detach the disk before you unplug it."}</span>
          </div>
          <Opens
            small
            disabled={busy}
            label={`Detach ${device.name}`}
            dialog={(close) => <Detach vm={vm} device={device} text="You can then unplug the disk." onClose={close} />}
          >
            Detach
          </Opens>
        </li>
      ))}
    </ul>
  );
}

export function ImportFiles({ vm, app, part }: { vm: Vm; app: App; part: Part }) {
  const usb = part.actions.find(({ name }) => name === FROM_USB);
  if (isEmpty({ ...part, actions: [] }) && !(usb && vm.usb_devices?.length)) return null;

  return (
    <Card title="Import files">
      <div class="row">
        <Buttons app={app} actions={part.actions.filter((action) => action !== usb)} />
        {usb && (
          <Opens small dialog={(close) => <ImportDialog vm={vm} app={app} action={usb} onClose={close} />}>
            {labelOf(usb)}
          </Opens>
        )}
      </div>
      <Contents app={app} part={part} />
      {usb && <AttachedDisks vm={vm} busy={part.jobs.some(isActive)} />}
    </Card>
  );
}
