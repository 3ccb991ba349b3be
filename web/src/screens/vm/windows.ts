// Describes the virtual devices of a Windows VM. Pure.
import type { Vm } from "../../api/schema.ts";

export type Stage = NonNullable<Vm["virtio"]>;

const STAGES: Record<Stage, string> = {
  off: "SATA disks and an e1000e network adapter",
  prepare: "SATA disks and an empty virtio disk",
  on: "virtio disks and network",
};

export const devicesText = (vm: Vm): string =>
  [STAGES[vm.virtio ?? "off"], vm.ssd && vm.virtio !== "on" && "solid state", vm.vmgenid && "VM generation ID"].filter(Boolean).join(", ");

/** The stages that can currently be selected. Windows must have seen a virtio disk before it can boot from one. */
export function stageChoices(vm: Vm): [Stage, string][] {
  const choices: [Stage, string][] = [
    ["off", "SATA and e1000e (no drivers needed)"],
    ["prepare", "Step 1: add an empty virtio disk"],
  ];
  const ready = vm.virtio === "on" || (vm.virtio === "prepare" && vm.saw_virtio === true);
  return ready ? [...choices, ["on", "Step 2: virtio disks and network"]] : choices;
}

export const STAGE_HINTS: Record<Stage, string> = {
  off: "Virtio devices are faster. Switching to them takes two steps, and you can always return to SATA.",
  prepare: "The VM keeps its devices, and gets an empty disk so that you can install the virtio drivers in Windows.",
  on: "Choose this once Device Manager lists a VirtIO disk. Note any static IP addresses first, and have the BitLocker recovery key ready.",
};

export function pendingDevices(vm: Vm): string[] {
  const { virtio, vmgenid, ssd } = vm.pending ?? {};
  return [
    virtio && STAGES[vm.virtio ?? "off"],
    vmgenid && (vm.vmgenid ? "a VM generation ID" : "no VM generation ID"),
    ssd && (vm.ssd ? "solid-state disks" : "hard disks"),
  ].flatMap((text) => text ?? []);
}

/** The owner's next step in a switch to or from virtio. */
export function virtioNote(vm: Vm): string | undefined {
  if (vm.virtio === "prepare")
    return (
      `To switch to virtio, ${vm.saw_virtio ? "" : "start or restart the VM here. Then "}insert virtio-win.iso and install its drivers in Windows. ` +
      "When Device Manager lists a VirtIO disk, choose step 2 under Details › Devices."
    );
  if (!vm.pending?.virtio) return undefined;
  if (vm.virtio === "on")
    return "Windows will see new network adapters, so enter any static IP addresses again. If it does not boot, return to SATA under Details › Devices.";
  return "If Windows has not booted, it cannot shut down. Choose Stop and “Power off immediately”, and then start the VM.";
}
