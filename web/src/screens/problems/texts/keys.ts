// Keys, locks and machines that cannot be trusted.
import type { Texts } from "../text.ts";

const IF_STOLEN = "If it was stolen, revoke it.";

export const KEYS: Texts = {
  "disk-locked": {
    title: "The disk of {name} is locked",
    says: "The pool will not release its key, so its VMs cannot start.",
    cases: [
      {
        when: { next: "unlock-disk" },
        says: "Unlock it only if you have the machine and know why it is locked.",
        more: "[It is asking for its key with the words: {words}.]",
        other: IF_STOLEN,
      },
    ],
  },
  unsealed: {
    title: "{name} is no longer sealed",
    says: "The pool can no longer confirm that nobody has tampered with it, so find out what changed before you trust it again.",
  },
  away: {
    title: "{name} is on another network",
    says: "Unlock it only if you know where it is; until then, the pool withholds its keys[ and {vms} cannot start].",
    next: "A machine cannot unlock itself, so do this from another machine.",
    other: IF_STOLEN,
  },
  "vm-locked": {
    title: "{name} is waiting for its key",
    says: "It starts as soon as {node} gets its encryption key, from another machine or from your recovery phrase.",
  },
  frozen: {
    title: "PPN on {name} is too old for this pool",
    says: "Upgrade it, because it no longer learns which machines are admitted or revoked.",
    more: "[The pool’s log has version {version}, but this machine supports only version {known}.]",
    next: "If no release supports that version, a root key was stolen. Replace it with the recovery phrase.",
  },
  "seal-conflict": {
    title: "Two instances of an authority are running",
    says: "Stop one of them and replace its key, because the pool accepts no seal until you do.",
    more: "[Two seals have the number {number}.]",
    next: "First create a new key.",
    other: "Then authorise it with the recovery phrase.",
  },
  contradiction: {
    title: "An admin key was copied or stolen",
    says: "The key[ {name}] is already disabled, but you need to replace it with the recovery phrase.",
    more: "[The key {fingerprint} signed two different entries with the number {number}. ]Its owner may also be misusing it.",
    next: "First create a new key.",
    other: "Then authorise it with the recovery phrase.",
    cases: [
      {
        when: { next: "show-log" },
        says: "The key[ {name}] is already disabled, but you should review what it signed and then remove it.",
        other: "Remove it with another admin key.",
      },
      {
        when: { subject: "node" },
        title: "The key of {name} was copied or stolen",
        says: "Revoke the key, and then let the machine join again, which keeps its VMs.",
        next: "First revoke the key, from another machine.",
        other: "Then join again from the genuine machine.",
        button: "next",
      },
    ],
  },
  clone: {
    title: "Two machines use the key of {name}",
    says: "Its disk was copied, so revoke the key, and then let the genuine machine join again, which keeps its VMs.",
    more: "[The key’s fingerprint is {fingerprint}.]",
    next: "First revoke the key, from another machine.",
    other: "Then join again from the genuine machine.",
    button: "next",
  },
  "vm-doubted": {
    title: "{name} claims a VM that is not its own",
    says: "Inspect this machine, because it claims to run {vm}, which it was never given or which another machine has.",
    next: "If someone has broken into it, revoke it.",
  },
  "device-locked": {
    title: "The device {name} is locked",
    says: "It is read-only until you unlock it at a machine, which you should do only if you recognise it.",
    next: "If it is yours and can still open the web UI, unlock it at a machine that is on its usual network.",
    other:
      "If you do not recognise it, or your own device no longer connects, someone else has an admin key. Replace that key with the recovery phrase.",
  },
  "looks-rented": {
    title: "{name} appears to be rented[ ({cloud})]",
    says: "Its provider could read your VMs and secrets, so mark it as rented, do not let it manage VMs, and replace the secrets as after a theft.",
  },
  "lease-ends": {
    title: "The lease of {name} ends[ in {left}]",
    says: "Renew its lease on a machine that has an admin key, so that it stays in the pool.",
  },
  "revocation-pending": {
    title: "{name} has not confirmed a revocation",
    says: "It may not know yet that a machine or a device was revoked, and will find out when it is back online.",
    next: "If it is switched on, start PPN on it.",
  },
  "no-recovery": {
    title: "Create a spare admin key",
    says: "If the pool’s only admin key is lost, you can no longer admit or revoke machines.",
    next: "Create a key, and store its file somewhere else.",
    other: "Then add that key on the machine that has the admin key.",
  },
  "no-helper": {
    title: "{name} needs the recovery phrase after a reboot",
    says: "Add a machine or choose one as its helper, so that its encrypted VMs can start without you.",
  },
  "new-vms-unencrypted": {
    title: "New VMs are not encrypted",
    says: "Encrypt the swap space on {name}, which could not run them otherwise.",
    more: "New VMs are encrypted as soon as no machine has unencrypted swap.",
  },
  "clear-swap": {
    title: "Encrypt the swap space on {name}",
    says: "It cannot run encrypted VMs while their memory could be written to its disk unencrypted.",
  },
};
