import type { PluggedDevice, UsbDevice, Vm } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";

/** Describes the state of one of the VM's USB devices, with a hint if the owner has to act. */
export function usbState(vm: Vm, device: UsbDevice): { tone: "good" | "warn" | "quiet"; word: string; hint?: string } {
  if (vm.state === "lost") return { tone: "quiet", word: "Unknown" };
  switch (device.state) {
    case "attached":
      return { tone: "good", word: "Attached" };
    case "waiting":
      return { tone: "quiet", word: "Attaches at start" };
    case "unplugged":
      return { tone: "warn", word: "Not plugged in", hint: `Plug it into ${device.node}${device.port && `, at port ${device.port}`}.` };
    case "elsewhere":
      return { tone: "warn", word: `On ${device.node}`, hint: `The device is reattached when the VM returns to ${device.node}.` };
    case "needs-restart":
      return { tone: "warn", word: "Needs a restart", hint: "Restart the VM from this page. Rebooting from inside the VM is not enough." };
    default:
      return { tone: "warn", word: "Not attached", hint: capital(vm.usb_note ?? "") };
  }
}

/** Returns an identifier that distinguishes the device from the VM's other devices. */
export function usbKey(vm: Vm, device: UsbDevice): string {
  const keys = ({ id, serial, port }: UsbDevice) => [id, serial, port];
  const taken = (vm.usb_devices ?? []).filter((other) => usbDetails(other) !== usbDetails(device)).flatMap(keys);
  return keys(device).find((key) => key !== "" && !taken.includes(key)) ?? device.id;
}

/** Why the device cannot be attached to the VM, or undefined if it can. */
export function usbObstacle(vm: Vm, device: PluggedDevice): string | undefined {
  if (device.vm !== undefined) return device.vm_id === vm.id ? "Attached to this VM." : `Attached to ${device.vm}.`;
  return device.refusal === undefined ? undefined : capital(device.refusal);
}

export const usbDetails = ({ id, serial, port }: UsbDevice | PluggedDevice): string =>
  [id, port && `port ${port}`, serial && `serial ${serial}`].filter(Boolean).join(" · ");
