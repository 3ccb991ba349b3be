// Machines that are off, out of power or short of disk space.
import type { Texts } from "../text.ts";

const FAILOVER_LOSES = "A failover loses what was saved after a replica’s last update.[ The replicas are at most {age} old.]";
const RECONNECT = "Check that it is switched on and connected to the network";
const IF_DEAD = "Only if the machine is dead, start its VMs from their replicas.";
const WAKE = "If it stays off, press its power button or wake it over the network.";
const MOVE_ONE = "You can also move a VM to another machine.";
const NOT_BY_HAND = "Deleting a VM from the trash is permanent. Never delete PPN’s files by hand.";

export const MACHINES: Texts = {
  takeover: {
    title: "{name} is offline",
    says: "Switch it on or, if it is dead, fail over to start {vms} on another machine.",
    more: FAILOVER_LOSES,
    cases: [
      {
        when: { has: "vm" },
        title: "The VMs of {name} can be recovered",
        says: "This machine was revoked, but if it is dead, its VMs, including {vm}, can start from their replicas.",
      },
    ],
  },
  "vms-stranded": {
    title: "{name} is offline",
    says: "Switch it on, because no other machine has a replica of {vms}.",
    other: "If it is already on, check its connection.",
    cases: [
      {
        when: { next: "takeover" },
        says: "Switch it on or restart it to bring back {vms}, and fail over only if it is gone for good.",
        more: FAILOVER_LOSES,
      },
      { when: { other: "list-backups" }, other: "If the machine is dead, restore its VMs from their backups." },
    ],
  },
  "node-replaced": {
    title: "{name} was replaced, but is still trusted",
    says: "Revoke it, because whoever has the machine can still use your pool.",
    more: "[It was replaced by {successor}.]",
    button: "next",
    cases: [
      {
        when: { next: "takeover" },
        says: "Fail over its VMs and then revoke it, because whoever has the machine can still use your pool.",
        other: "After the failover, revoke the machine.",
      },
      {
        when: { next: "drain" },
        says: "Move its VMs and then revoke it, because whoever has the machine can still use your pool.",
        other: "After the VMs have moved, revoke the machine.",
      },
    ],
  },
  "node-left": {
    title: "{name} has left, but is still trusted",
    says: "If you have replaced it or no longer need it, revoke it, because whoever starts it can use your pool.",
    more: "To bring it back, restart the machine.",
    button: "next",
  },
  "node-not-alive": {
    title: "{name} is offline",
    says: `${RECONNECT}.`,
    more: "If you have replaced it, revoke it on its page, because whoever has the machine can still use your pool.",
    other: "If it is on and connected, restart PPN on it.",
    cases: [
      { when: { other: "takeover" }, other: IF_DEAD },
      {
        when: { has: "successor" },
        says: "It was replaced by {successor}.",
        more: "",
        next: "After you have recovered its VMs, revoke it.",
      },
      {
        when: { is: ["state", "suspect"] },
        title: "{name} is not responding reliably",
        says: "If this lasts longer than half a minute, check its power and its network connection.",
        more: "",
      },
    ],
  },
  "disk-missing": {
    title: "The VM disk of {name} is missing",
    says: "Switch the machine off, reconnect the disk that stores its VMs, and switch it on again.",
    more: "[The disk that is missing or unreadable is {disk}.]",
    next: "Only if the disk is dead, start the VMs from their replicas.",
    other: "After that failover, revoke the machine and install it again.",
    button: "subject",
  },
  "failover-failed": {
    title: "{vm} cannot fail over",
    says: "The replica on {copy_node} does not start, and PPN keeps trying until the cause is fixed.",
    cases: [
      {
        when: { next: "switch-on" },
        says: "Switch {name} on if you can, because the replica on {copy_node} does not start.",
        more: "Otherwise, fix the cause on {copy_node}. PPN keeps trying.",
      },
    ],
  },
  "out-of-power": {
    title: "{name} has run out of power",
    says: "Its battery ran low[ and {vms} stopped], so restore power and wait five minutes.",
    more: WAKE,
    other: "If you cannot restore power, start its VMs from their replicas.",
  },
  "silent-since-cut": {
    title: "{name} is still offline after the power cut",
    says: "Restore power to it and to the network, and wait five minutes[ for {vms} to come back].",
    more: `It may be asleep. ${WAKE}`,
    other: IF_DEAD,
  },
  "mains-failed": {
    title: "{name} has lost mains power",
    says: "Check its power cable and the fuses, because it is running on battery[ with {percent}% left][ (about {minutes} minutes)].",
    more: "Its VMs shut down before the battery runs out, and start when power returns. You can move them to machines that have power.",
    cases: [
      {
        when: { severity: "error" },
        title: "The battery of {name} is low[ ({percent}%)]",
        says: "Check its power cable and the fuses, because its VMs stay shut down until mains power returns.",
        more: "",
      },
    ],
  },
  "battery-low": { title: "Plug in {name}", says: "Its battery is low, so its VMs start only when it has mains power again." },
  "vms-on-battery": {
    title: "Plug in {name}",
    says: "It is running VMs on battery[ with {percent}% left], so plug it in or move them to other machines.",
  },
  "on-battery": {
    title: "{name} is running on battery",
    says: "Plug it in when you can.",
    next: "Before you put it in a bag, shut its VMs down.",
  },
  "may-sleep": {
    title: "{name} may go to sleep",
    says: "PPN is not keeping it awake, and its VMs stop while it sleeps.",
    more: "[PPN does not monitor its battery either. To change both, run `sudo rm {file}` in a terminal on that machine.]",
    next: "You can prevent it from sleeping.",
    other: "Its log may show the cause.",
  },
  "disk-low": {
    title: "The disk of {name} is full",
    says: "Free up disk space, because any VM that cannot save its data is paused.",
    more: `[The full disk is the one that holds {folder}. ]${NOT_BY_HAND}`,
  },
  "disk-full": {
    title: "The disk of {name} is nearly full",
    says: "Free up disk space before it runs out and its VMs are paused.",
    more: NOT_BY_HAND,
    other: MOVE_ONE,
  },
  "disk-promised": {
    title: "The VMs on {name} may fill its disk",
    says: "Free up disk space there, because its VMs are paused if they grow to fill it.",
    cases: [
      {
        when: { next: "list-trash" },
        title: "An old disk on {name} uses space that its VMs may need",
        says: "Delete the disk that a failover left in the trash, but only if that failover lost nothing that you need.",
        other: "Otherwise, free up other space.",
      },
    ],
  },
  "thin-space-low": {
    title: "Thin disks are running out of space on {name}",
    says: "Free up disk space there, or its thin VMs and their replicas will be paused.",
    other: MOVE_ONE,
  },
  "joins-waiting": {
    title: "{name} is asking to join",
    says: "Admit it only if the six words on its screen match the ones that PPN shows you.",
    more: "[Machines waiting to be admitted: {count}.]",
  },
  "not-a-member": {
    title: "This machine has not joined a pool yet",
    says: "It cannot run VMs until it has joined.",
    more: "[PPN reports: {phase}. ]If the other machine does not answer, check that its address is correct, that it is on, and that its TCP port is open.",
  },
  "name-refused": {
    title: "{name} cannot be renamed[ to {requested}]",
    says: "A machine keeps the name that it was admitted with, unless it joins the pool again.",
    more: "Joining again with a new identity keeps its VMs. See “Rename a machine” in the manual.",
    next: "To keep the current name, add `name={name}` to this command.",
  },
};
