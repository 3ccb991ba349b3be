// VMs and apps that do not run, or cannot be reached.
import type { Texts } from "../text.ts";

const MOVE_INSTEAD = "If that does not help, move the VM to another machine.";
const DETACH = "If you no longer need the device, detach it.";
const DNS_RECORDS = "[To see the records that you need, run `ppn publish {name} --domain {domain} --on {node}` in a terminal.]";
const RECORDS_ON_PAGE = "The VM’s page lists all the records that the domain needs.";
const KEEP_BOTH = "To keep both VMs, clone this one. The clone gets new addresses.";

export const VMS: Texts = {
  "vm-failed": {
    title: "{name} has failed",
    says: "Look for the cause in its console, and then start it again.",
    other: "When you have fixed the cause, start the VM.",
  },
  "vm-damaged": {
    title: "The settings of {name} are damaged",
    says: "Its disk is intact, but {node} cannot start it until its settings are repaired.",
    more: "See “A damaged VM” in the manual’s troubleshooting guide.",
  },
  "vm-paused": {
    title: "{name} is paused",
    says: "Free up disk space on {node}, and it resumes automatically.",
    more: "Deleting a VM from the trash is permanent. Never delete PPN’s files by hand.",
    other: "If the cause was another kind of disk error, try to start the VM.",
    cases: [
      {
        when: { other: "show-space" },
        says: "{node} has no disk space left, so move the VM or free up space, and it resumes with no data lost.",
        more: "",
        other: "See what is using the space.",
      },
      {
        when: { other: "kill" },
        says: "{node} is short of memory, so stop or move another VM there, and this one resumes with no data lost.",
        more: "",
        other: "Otherwise, force it off and start it again, which loses its unsaved data.",
      },
    ],
  },
  "vm-waiting": { title: "{name} is waiting to start", says: "It starts automatically as soon as {node} can run it." },
  "vm-lost": {
    title: "{name} is unreachable",
    says: "It runs again when {node} is back, or when you restore its folder on a new machine.",
    other: "Only if you no longer need the VM, remove it.",
    cases: [
      {
        when: { next: "takeover" },
        says: "It runs again when {node} is back or, if that machine is dead, after a failover to its replica[ on {copy_node}].",
      },
      { when: { has: "successor" }, says: "Restore it from a backup, because {node} was replaced by {successor}." },
    ],
  },
  "vm-guest": { title: "{name} has a problem", says: "Something went wrong inside the VM, and its console may show why." },
  "vm-note": { title: "{name} is not running as configured", says: "It is running, but not all of its settings are in effect." },
  "vm-unknown": {
    title: "The state of {name} cannot be shown",
    says: "Upgrade the machine that serves this web UI, because {node} has a newer version of PPN.",
  },
  "vm-name": {
    title: "{name} is on two machines",
    says: "Find out whether the one on {node} or the one on {other_node} came from a restore, and remove only that one.",
    cases: [
      {
        when: { next: "rename" },
        title: "Two VMs are named {name}",
        says: "Rename the one on {node} or the one on {other_node}, so that you can tell them apart.",
        more: "[Their IDs are {vm} and {other_vm}.]",
      },
    ],
  },
  "move-stuck": {
    title: "The move of {vm} is stuck",
    says: "It cannot finish because of a fault on {name}, and PPN keeps trying.",
    other: "You can follow the move under Activity.",
    cases: [
      {
        when: { next: "kernel-log" },
        title: "A move of {name} cannot be cleaned up",
        says: "The VM is not replicated or backed up until {node} can merge the move’s temporary files into its disk.",
        next: "Look for disk errors on {node}.",
        other: "If there are none, shut the VM down, so that PPN can try again while it is off.",
      },
      {
        when: { subject: "vm" },
        title: "A move of {name} cannot be cleaned up",
        says: "The VM is not replicated or backed up until you move it to a machine that has space, or free up space on {node}.",
        other: "See what is using the space.",
      },
    ],
  },
  "app-down": {
    title: "{name} is not responding",
    says: "The app cannot answer because its VM is not running.",
    cases: [
      {
        when: { next: "restart" },
        says: "Its VM is running but the app does not answer, so a restart may help.",
        other: "If it does not, you can revert to a snapshot, which undoes the changes since then.",
      },
    ],
  },
  "app-problem": {
    title: "{name} needs your attention",
    says: "The app reports: {cause}.",
    cases: [{ when: { is: ["codes", "mass-change"] }, title: "Many files were changed or deleted" }],
  },
  "update-failed": {
    title: "{name} could not be updated",
    says: "Check that the app still works, and find the cause before you update it again.",
    other: "Activity shows each step of the update.",
    cases: [
      {
        when: { other: "show-space" },
        says: "Check that the app still works, and free up disk space before you update it again.",
        other: "See what is using the space.",
      },
    ],
  },
  "isolation-shared": {
    title: "{name} and {other_vm} are not isolated from each other",
    says: "Isolate {name} or, if the two VMs need each other, put both into a named group.",
    more: "They share a group that was meant to isolate one VM. Older versions of PPN created clones in this way.",
  },
  "duplicate-mac": {
    title: "{name} and {other_vm} have the same MAC address",
    says: "Give one of them another address and restart it, so that both can use the office network.",
    more: "[The address is {mac}.]",
  },
  "unknown-router": {
    title: "{name} is closed to the network of {node}",
    says: "PPN does not know the router there, so accept it only if that is your own network.",
    more: "A laptop that is away offers its VMs again when it returns, and so does a machine whose router is still starting.",
    other: MOVE_INSTEAD,
    cases: [
      {
        when: { subject: "node" },
        title: "{name} is on an unknown network",
        says: "It offers no VMs or ports there, so accept its router if that is your own network.",
        more: "",
        other: "",
      },
    ],
  },
  "vlan-tags": {
    title: "{name} can join any VLAN",
    says: "Unless it is a router or a firewall, drop its VLAN tags.",
    more: "Its LAN interface was added by an older version of PPN, which let every guest tag its own frames.",
    other: "If the guest needs its tags, allow them.",
    cases: [
      {
        when: { next: "move-away" },
        says: "Upgrade PPN on {node}, which cannot drop its VLAN tags yet, or move the VM.",
        more: "",
        other: "",
      },
    ],
  },
  "vlan-missing": {
    title: "{name} is disconnected from its VLAN",
    says: "If the switch port of {node} carries the VLAN[ {vlan}], add it to the machine's VLANs.",
    other: MOVE_INSTEAD,
    cases: [{ when: { next: "move-away" }, says: "Connect {node} by cable, or move the VM." }],
  },
  "lan-unreachable": {
    title: "{name} is unreachable on the office network",
    says: "Check the cable or Wi-Fi of {node}, and then try restarting the VM.",
    more: "[It does not answer at {address}. ]A guest Wi-Fi network isolates devices from each other.",
    other: MOVE_INSTEAD,
    cases: [
      {
        when: { has: "vlan", next: "move-away" },
        title: "{name} is unreachable on VLAN {vlan}",
        says: "{node} cannot connect it, so move the VM to another machine that carries the VLAN.",
        more: "",
        other: "The checks of {node} show the cause.",
      },
      {
        when: { has: "vlan" },
        title: "{name} is unreachable on VLAN {vlan}",
        says: "Check that the VLAN is tagged on the switch port of {node}, and then try restarting the VM.",
        more: "[It does not answer at {address}. ]Unless the VM has a static address, the VLAN needs a DHCP server.",
      },
      { when: { next: "move-away" }, says: "Connect {node} to the router, preferably by cable, or move the VM.", more: "" },
      {
        when: { is: ["state", "no-address"] },
        says: "It has no address, so check that the router is on and has free DHCP addresses, and then try restarting the VM.",
        more: "If {node} uses Wi-Fi, try a cable.",
      },
    ],
  },
  "outbound-inactive": {
    title: "{name} cannot reach its allowed addresses",
    says: "{node} is on another network or has a new router, so move the VM back, or confirm the network in its details.",
    cases: [
      { when: { is: ["state", "no-router"] }, says: "Check the router and the cable or Wi-Fi of {node}, or move the VM." },
      { when: { is: ["state", "too-many"] }, says: "The firewall of {node} is full, so combine addresses into ranges, or move the VM." },
    ],
  },
  "address-taken": {
    title: "{name} is unreachable",
    says: "Another VM has its addresses, so to keep both, use a clone, which gets new ones.",
    next: "Only if you no longer need the other VM, remove it and delete it from the trash, which is permanent.",
    other: KEEP_BOTH,
    button: "other",
    cases: [{ when: { next: "clone" }, next: KEEP_BOTH, button: "next" }],
  },
  port: {
    title: "{name} is not responding on port {port}",
    says: "Nobody can use this published port until the VM answers on it.",
    cases: [
      {
        when: { has: "domain" },
        title: "{name} is not responding at {domain}",
        says: "Visitors cannot use this domain until the VM answers there.",
      },
      { when: { next: "unpublish" }, says: "Unpublish the port, and then publish it again[ ({mapping})]." },
    ],
  },
  "domain-address": {
    title: "{domain} points to another address",
    says: "At your DNS provider, make its records point only to {node}, so that visitors reach {name}.",
    more: DNS_RECORDS,
    cases: [
      {
        when: { severity: "warning" },
        says: "At your DNS provider, make its records point only to {node}[ ({address})], or {name} cannot get a certificate.",
        more: RECORDS_ON_PAGE,
      },
    ],
  },
  "domain-caa": {
    title: "{domain} has no CAA record",
    says: "Add one that names your account, or the provider of {node} could get a certificate for the domain and read visitors’ traffic.",
    more: DNS_RECORDS,
    cases: [
      {
        when: { severity: "warning" },
        title: "{domain} needs a CAA record",
        says: "Add it at your DNS provider, or the provider of {node} could get a certificate for the domain.",
        more: `[Its value is \`{record}\`. ]${RECORDS_ON_PAGE}`,
      },
    ],
  },
  "domain-office": {
    title: "Office PCs cannot open {domain}",
    says: "In your router or the office’s DNS server, add an entry for this name[ with the address {address}].",
    more: RECORDS_ON_PAGE,
  },
  "domain-renewal": {
    title: "{domain} cannot get a new certificate",
    says: "Browsers will refuse to open {name} once its certificate expires.",
  },
  "usb-missing": {
    title: "{name} is missing a USB device",
    says: "Plug {device} into {node}, and it is attached automatically.",
    other: DETACH,
    cases: [
      {
        when: { next: "move" },
        says: "Move the VM back to {node}, because {device} is plugged in there.",
        other: "You can also detach the device, plug it into the VM’s machine and attach it there.",
      },
      {
        when: { next: "restart" },
        says: "Restart the VM from here so that it can use {device}, because a reboot inside it is not enough.",
      },
      { when: { has: "cause" }, says: "PPN keeps trying to attach {device} on {node}, and reconnecting the device may help." },
    ],
  },
};
