// A machine's disks, battery and adapters.
import type { Texts } from "../text.ts";

const ANOTHER_ADAPTER = "Use another adapter, such as a USB one.";
const WHICH_ADAPTER = "[This is about the {kind} adapter {id}.]";

export const HARDWARE: Texts = {
  "disk-failing": {
    title: "A disk in {name} is failing",
    says: "Back up its data, and then replace the disk.",
    cases: [{ when: { next: "drain" }, says: "Move its VMs to other machines, and then replace the disk." }],
  },
  "disk-failed": {
    title: "{name} cannot write to its disk",
    says: "Have its data copied to another disk now, and only then replace the disk.",
    more: "Copy all of PPN’s state directory (usually /var/lib/ppn) to a new, empty folder on another disk. Keep any older copy.",
  },
  "disk-worn": {
    title: "A disk in {name} is worn",
    says: "Plan to replace the disk[ {disk}][, which has used {percent}% of its rated life].",
    cases: [
      {
        when: { severity: "warning" },
        title: "Replace the worn disk in {name}",
        says: "The disk[ {disk}][ has used {percent}% of its rated life and] may fail without warning, so keep replicas and backups.",
      },
    ],
  },
  "disks-hidden": {
    title: "The firmware of {name} hides a disk",
    says: "Set the SATA mode from RAID or Intel RST to AHCI in the firmware setup, although Windows may not start until you undo this.",
  },
  "disks-unknown": { title: "The health of the disks in {name} is not known", says: "PPN cannot warn you before one of them fails." },
  heat: {
    title: "{name} is too hot[ ({celsius} °C)]",
    says: "Open its lid, raise its back and blow the dust out of its fan, and move its VMs if that does not help.",
    more: "It has been at its temperature limit for ten minutes.",
  },
  "battery-worn": {
    title: "The battery of {name} is worn",
    says: "It covers only short power cuts, and if it or the case is swollen, it is a fire risk: unplug the machine and have it removed.",
    more: "[It holds {percent}% of its original capacity.]",
  },
  "virtualization-off": {
    title: "Virtualisation is switched off on {name}",
    says: "Enable Virtualization, VT-x or SVM in its firmware setup, or its VMs will be very slow.",
  },
  "virtualization-absent": {
    title: "The CPU of {name} does not support virtualisation",
    says: "VMs would be very slow there, but the machine can still store replicas.",
    more: "Check its firmware setup, which may be hiding VT-x or AMD-V.",
  },
  "memory-small": {
    title: "{name} has too little memory for a Windows VM",
    says: "Small Linux VMs fit[ in its {mib} MiB], but Windows needs a machine with 8 GB or more.",
  },
  "no-network-card": { title: "{name} has no working network adapter", says: "Plug in a USB Ethernet adapter." },
  "no-cable": {
    title: "{name} has no network cable",
    says: "Connect it to the router, because it has no Wi-Fi either.",
    cases: [{ when: { severity: "info" }, says: "A cable is best, but you can also set up Wi-Fi after the installation." }],
  },
  "card-no-driver": { title: "A network adapter in {name} has no driver", says: ANOTHER_ADAPTER, more: WHICH_ADAPTER },
  "card-no-firmware": { title: "A network adapter in {name} is missing its firmware", says: ANOTHER_ADAPTER, more: WHICH_ADAPTER },
  "card-blocked": {
    title: "Wi-Fi is switched off on {name}",
    says: "Turn it on with the laptop’s Wi-Fi switch or key, or in the firmware setup.",
    more: WHICH_ADAPTER,
  },
  "card-reset": {
    title: "The network adapter in {name} was reset",
    says: "It is working again, but if this happens often, try another cable or a USB Ethernet adapter.",
  },
};
