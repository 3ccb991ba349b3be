import { path, request } from "../../api/client.ts";
import type { Answer, PluggedDevice, UsbDevice, Vm } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, Dialog, ErrorNote, FormDialog, Loading } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";
import { usbDetails, usbKey, usbObstacle, usbState } from "./usb.ts";

export function PluggedDevices({ vm, onAttached }: { vm: Vm; onAttached: () => void }) {
  const { data, error, reload } = useGet<Answer<"usb_devices">>(path`/v1/usb-devices?node=${vm.node}`);
  const attach = async ({ port }: PluggedDevice) => {
    await request("POST", path`/v1/vms/${vm.id}/attach`, { device: port });
    onAttached();
  };
  return (
    <>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data?.devices.length === 0 && <p>No USB device is plugged into {vm.node}.</p>}
      {data && data.devices.length > 0 && (
        <ul class="rows">
          {data.devices.map((device) => {
            const obstacle = usbObstacle(vm, device);
            return (
              <li key={device.port}>
                <div>
                  <strong>{device.name}</strong>
                  <span class="hint">{usbDetails(device)}</span>
                  {obstacle && <span class="hint">{obstacle}</span>}
                </div>
                {obstacle === undefined && (
                  <Button small label={`Attach ${device.name} at port ${device.port}`} onClick={() => attach(device)}>
                    Attach
                  </Button>
                )}
              </li>
            );
          })}
        </ul>
      )}
      <div class="row">
        <Button small onClick={reload}>
          Refresh
        </Button>
      </div>
    </>
  );
}

export function AttachUsb({ vm, onClose }: VmDialog) {
  return (
    <Dialog title={`USB devices on ${vm.node}`} onClose={onClose}>
      <p class="muted">
        Plug the device, such as a licence dongle or a label printer, into {vm.node}. {vm.name} can only use it while running there.
      </p>
      <PluggedDevices vm={vm} onAttached={onClose} />
    </Dialog>
  );
}

export function Detach({ vm, device, text, onClose }: VmDialog & { device: UsbDevice; text?: string }) {
  const detach = async () => {
    await request("POST", path`/v1/vms/${vm.id}/detach`, { device: usbKey(vm, device) });
  };
  return (
    <FormDialog title={`Detach ${device.name}`} action="Detach" onClose={onClose} onSubmit={detach}>
      <p>{text ?? `This is the same as unplugging the device from ${vm.name}. If it is a disk, eject it inside the VM first.`}</p>
    </FormDialog>
  );
}

/** `open` is false if the VM is unreachable, or is sealed and this device may not change it. */
export function UsbDevices({ vm, open }: { vm: Vm; open: boolean }) {
  const { operate } = useMay();
  const devices = vm.usb_devices ?? [];
  const disabled = Boolean(vm.task);
  if (devices.length === 0) return null;

  return (
    <Card title="USB devices">
      <ul class="rows">
        {devices.map((device) => {
          const { tone, word, hint } = usbState(vm, device);
          return (
            <li key={`${device.node} ${usbDetails(device)}`}>
              <div>
                <strong>{device.name}</strong>
                <span class="hint">{usbDetails(device)}</span>
                {hint && <span class="hint toned warn">{hint}</span>}
              </div>
              <div class="row">
                <Badge tone={tone} word={word} />
                {operate && open && (
                  <Opens
                    small
                    disabled={disabled}
                    label={`Detach ${device.name}`}
                    dialog={(close) => <Detach vm={vm} device={device} onClose={close} />}
                  >
                    Detach
                  </Opens>
                )}
              </div>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}
