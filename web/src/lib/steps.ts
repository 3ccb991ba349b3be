// Maps each step that the daemon suggests (src/lib/base/steps.def) to a control in the web UI. Pure.
import type { Problem, Step } from "../api/schema.ts";
import { findVm, type Pool } from "../store/pool.ts";
import type { May } from "../store/session.ts";
import { capital } from "./format.ts";
import { displayName } from "./names.ts";
import { href } from "./route.ts";

export type DialogName =
  | "abandon"
  | "address"
  | "admit"
  | "dismiss-conflict"
  | "drain"
  | "drop-tags"
  | "grow-disk"
  | "invite"
  | "journal"
  | "pass-tags"
  | "protect"
  | "reboot"
  | "remove-replica"
  | "revoke"
  | "rights"
  | "router"
  | "selftest"
  | "start-anyway"
  | "start-from-replica"
  | "sync"
  | "takeover"
  | "thaw"
  | "time-zone"
  | "unlock"
  | "unlock-disk"
  | "vlans";

/** "{vm}" is replaced by that argument of the step. If the argument is missing, the link leads to the list instead. */
type Row =
  | { button: string; route: string[]; section?: string }
  | { button: string; dialog: DialogName; right: keyof May; of?: "node" | "vm" }
  | { field: string };

const link = (button: string, ...route: string[]): Row => ({ button, route });
/** `section` names a tab of the VM's page, or an item of its menu. It is not needed for what is above the tabs. */
const atVm = (verb: string, section?: string): Row => ({ button: `${verb} {vm}`, route: ["vms", "{vm}"], section });
const forNode = (button: string, dialog: DialogName, right: keyof May): Row => ({ button, dialog, right, of: "node" });
const addMachine: Row = { button: "Add a machine", dialog: "invite", right: "own" };
/** A missing VM has no page on which it could be removed. */
const abandon: Row = { button: "Abandon the VM", dialog: "abandon", right: "operate", of: "vm" };
/** For a step that is an option of ppn, where the form that failed has a corresponding field. */
const field = (sentence: string): Row => ({ field: sentence });
/** For a step without a control, because it requires the machine itself, the recovery phrase or a key file. */
const NONE = null;

export const STEPS: Record<string, Row | typeof NONE> = {
  status: link("Go to Home"),
  "list-nodes": link("See machines", "machines"),
  "show-space": link("Disk space of {node}", "machines", "{node}"),
  why: link("See {node}", "machines", "{node}"),
  doctor: link("See machines", "machines"),
  "what-if": link("See machines", "machines"),
  enroll: addMachine,
  invite: addMachine,
  "list-invites": link("See machines", "machines"),
  "close-invite": link("See machines", "machines"),
  "list-joins": link("See machines", "machines"),
  admit: forNode("Compare the words", "admit", "own"),
  revoke: forNode("Revoke", "revoke", "own"),
  "revoke-force": NONE,
  rights: forNode("Permissions", "rights", "own"),
  "list-rights": link("See machines", "machines"),
  "show-rights": link("See {node}", "machines", "{node}"),
  "takeover-stopped": forNode("Fail over", "takeover", "operate"),
  takeover: forNode("Fail over", "takeover", "operate"),
  "start-from-replica": { button: "Start from the replica", dialog: "start-from-replica", right: "operate", of: "vm" },
  drain: forNode("Move all VMs", "drain", "operate"),
  uncordon: link("Uncordon {node}", "machines", "{node}"),
  "accept-router": forNode("Accept the router", "router", "operate"),
  "add-vlan": forNode("Change the VLANs", "vlans", "operate"),
  reboot: forNode("Reboot", "reboot", "own"),
  "reboot-shut-down": forNode("Reboot", "reboot", "own"),
  upgrade: link("Show the releases", "machines"),
  "upgrade-to": link("Show the releases", "machines"),
  "approve-upgrade": link("See what is new", "settings", "releases"),
  "check-feed": link("Check the feed", "settings", "releases"),
  "follow-feed": link("Set up the feed", "settings", "releases"),
  "set-address": forNode("Change the address", "address", "own"),
  "test-ports": forNode("Test the ports", "address", "operate"),
  "switch-on": NONE,
  wake: link("Wake {node}", "machines", "{node}"),

  "restart-daemon": NONE,
  "start-daemon": NONE,
  "daemon-log": forNode("View log", "journal", "own"),
  "daemon-status": forNode("View log", "journal", "own"),
  "kernel-log": NONE,
  setup: NONE,
  advertise: NONE,
  "advertise-public": NONE,
  "encrypt-swap": NONE,
  "manage-hardware": NONE,
  rejoin: NONE,
  "vms-off": NONE,
  "set-clock": NONE,
  install: NONE,
  reinstall: NONE,
  "join-group": NONE,
  "first-setup": NONE,
  trim: NONE,
  "usb-status": NONE,
  "start-here": NONE,
  "remove-here": NONE,
  "install-time-service": NONE,
  "update-debian": NONE,
  "list-ruleset": NONE,
  "allow-mesh": NONE,
  "load-module": NONE,
  "forbid-sleep": NONE,

  "show-log": link("See the signed log", "activity", "log"),
  "list-admins": link("See machines", "machines"),
  "new-admin-key": NONE,
  "use-admin-key": NONE,
  "show-admin-key": NONE,
  "export-log": NONE,
  recover: NONE,
  "recover-here": NONE,
  "recover-root": NONE,
  "add-root-key": NONE,
  "remove-admin": NONE,
  "add-spare-admin": NONE,
  "renew-leases": NONE,

  "list-vms": link("See VMs", "vms"),
  "list-vm-ids": NONE,
  "show-vm": link("Open {vm}", "vms", "{vm}"),
  run: link("New VM", "new"),
  "run-image": link("New VM", "new"),
  "run-windows": link("New VM", "new"),
  "run-encrypted": link("New VM", "new"),
  "run-uefi": link("New VM", "new"),
  start: atVm("Start"),
  "start-anyway": { button: "Start anyway", dialog: "start-anyway", right: "operate", of: "vm" },
  stop: atVm("Stop"),
  kill: atVm("Stop"),
  restart: atVm("Restart"),
  update: atVm("Update", "details"),
  thaw: { button: "Thaw", dialog: "thaw", right: "operate", of: "vm" },
  logs: atVm("Console for", "console"),
  console: atVm("Console for", "console"),
  ssh: atVm("Console for", "console"),
  move: atVm("Move", "move"),
  "move-away": atVm("Move", "move"),
  rename: atVm("Rename", "rename"),
  change: atVm("Change", "details"),
  "grow-disk": { button: "Grow the disk", dialog: "grow-disk", right: "operate", of: "vm" },
  "resize-data-disk": atVm("Resize", "resize"),
  "make-thin": atVm("Change", "options"),
  unpin: atVm("Change", "options"),
  isolate: atVm("Isolate", "options"),
  "allow-rented": atVm("Change", "options"),
  "insert-cd": atVm("Change", "details"),
  export: NONE,
  import: NONE,
  clone: atVm("Clone", "clone"),
  "new-mac": atVm("Change the MAC address of", "details"),
  "drop-tags": { button: "Drop the tags", dialog: "drop-tags", right: "operate", of: "vm" },
  "pass-tags": { button: "Allow the tags", dialog: "pass-tags", right: "operate", of: "vm" },
  "add-lan": atVm("Add a LAN interface to", "details"),
  "remove-lan": atVm("Remove the LAN interface of", "details"),
  eject: atVm("Eject the ISO from", "details"),
  detach: atVm("USB devices for", "details"),
  "list-usb-devices": atVm("USB devices for", "usb"),
  scrub: atVm("Scrub", "protection"),
  "scrub-accept": atVm("Review the damage to"),
  "list-snapshots": atVm("Snapshots of", "protection"),
  "list-recovery-points": atVm("Recovery points of", "protection"),
  "restore-newer": atVm("Restore the newer state of"),
  "restore-newer-as-vm": link("Open the trash", "settings", "trash"),
  "keep-current": atVm("Keep the current state of"),
  "list-published": link("See VMs", "vms"),
  republish: link("See VMs", "vms"),
  "unpublish-any": link("See VMs", "vms"),
  publish: atVm("Publish", "address"),
  "publish-port": atVm("Publish", "address"),
  unpublish: atVm("Unpublish", "address"),
  remove: atVm("Remove", "remove"),
  "remove-lost": atVm("Remove", "remove"),
  "list-trash": link("Open the trash", "settings", "trash"),
  "empty-trash": link("Open the trash", "settings", "trash"),
  "restore-from-trash": link("Open the trash", "settings", "trash"),
  "restore-separately": link("Open the trash", "settings", "trash"),
  "delete-from-trash": link("Open the trash", "settings", "trash"),
  "fetch-image": NONE,
  "share-image": NONE,
  "list-images": link("See images", "settings", "images"),
  "add-image": link("Add an image", "settings", "images"),
  "add-image-url": link("Add an image", "settings", "images"),
  "add-image-file": link("Add an image", "settings", "images"),
  "convert-image": link("Add an image", "settings", "images"),
  "add-image-there": NONE,
  "list-catalog": link("New VM", "new"),
  "pull-image": link("New VM", "new"),
  "remove-image": link("See images", "settings", "images"),
  "show-history": link("See Activity", "activity"),
  "list-tasks": link("See Activity", "activity"),
  "wait-task": link("See Activity", "activity"),
  "cancel-task": link("Cancel the task", "activity"),

  protect: { button: "Create a replica", dialog: "protect", right: "operate", of: "vm" },
  "protect-on": atVm("Protect", "protection"),
  "protect-off": atVm("Replica of", "protection"),
  "protect-rented": atVm("Protect", "protection"),
  "no-sync": { button: "Turn off synchronous replication", dialog: "sync", right: "operate", of: "vm" },
  "list-copies": link("See {node}", "machines", "{node}"),
  "remove-replica": { button: "Delete the replica", dialog: "remove-replica", right: "operate", of: "vm" },
  "list-copy-ids": NONE,
  "list-backups": link("See backups", "backups"),
  backup: link("Back up", "backups"),
  "verify-backups": link("Verify backups", "backups"),
  "expire-backups": link("Expire backups", "backups"),
  "repair-backups": link("Repair backups", "backups"),
  "cancel-backup-deletion": link("See backups", "backups"),
  "read-as-of": link("Recover an earlier state", "backups"),
  "list-as-of": link("Recover an earlier state", "backups"),
  "dismiss-loss": link("See backups", "backups"),
  "restore-readable": field("To continue without the damaged data, select “Restore what is readable”."),
  prove: link("Test restore", "backups"),
  restore: link("Restore", "recover", "vm"),
  "forget-place": link("See backups", "backups"),
  "schedule-backups": link("Schedule backups", "backups"),
  "schedule-second": link("Change the schedule", "backups"),
  "show-pool-restore": link("See the report", "recover", "everything"),
  "backup-off": link("See backups", "backups"),
  "keep-backups": link("See backups", "backups"),
  "backup-new-keys": link("Replace the destination’s keys", "backups"),

  "show-encryption": link("See encryption", "settings", "encryption"),
  "show-sealing": link("See sealed machines", "settings", "encryption"),
  "encryption-on": NONE,
  "encryption-new-paper": NONE,
  decrypt: NONE,
  "name-helpers": link("See encryption", "settings", "encryption"),
  "approve-release": link("See sealed machines", "settings", "encryption"),
  "rotate-key": NONE,
  "sealing-on": NONE,
  "seal-at-screen": NONE,
  "accept-firmware": link("See sealed machines", "settings", "encryption"),
  encrypt: atVm("Encrypt", "details"),
  "seal-vm": atVm("Seal", "details"),
  "new-vm-key": atVm("New key for", "details"),
  unlock: forNode("Unlock", "unlock", "own"),
  "unlock-paper": NONE,
  "unlock-disk": forNode("Compare the words", "unlock-disk", "own"),

  "list-devices": link("See devices", "settings", "devices"),
  "add-device": link("Add a device", "settings", "devices"),
  "remove-device": link("See devices", "settings", "devices"),
  "device-right": link("See devices", "settings", "devices"),
  "add-trusted-device": NONE,
  "unlock-device": NONE,
  "list-people": link("See people", "people"),
  "list-people-ids": NONE,
  "change-person": link("See people", "people"),
  "show-vpn": link("Set up the VPN", "settings", "devices"),
  "vpn-on": link("Set up the VPN", "settings", "devices"),
  "vpn-relay": link("Set up remote access", "settings", "devices"),
  "vpn-endpoint": link("Set up the VPN", "settings", "devices"),
  "https-on": link("See HTTPS", "settings", "https"),
  "new-https-root": link("See HTTPS", "settings", "https"),
  "list-alerts": link("See alerts", "settings", "alerts"),
  "test-alerts": link("Test the channel", "settings", "alerts"),
  "add-alerts": link("Set up alerts", "settings", "alerts"),
  "set-time-zone": { button: "Use this device’s time zone", dialog: "time-zone", right: "operate" },
  "dismiss-conflict": { button: "Dismiss", dialog: "dismiss-conflict", right: "own" },
  "open-page": NONE,
  "open-page-as-root": NONE,

  "allow-emulation": field("To run it anyway, select “Allow emulation”."),
  "use-thin": field("To reserve less space, select “Thin disk”."),
  "use-rented": field("To use a rented machine, select “Allow rented machines”. For a new VM, it is under “More options”."),
  "choose-node": field("You can choose the machine under “More options”."),
  "give-password": field("Fill in the “Backup password” field."),
  "give-ca": field("Fill in the “Server certificate” field."),
  "allow-system-disk": field("To use the machine’s system disk anyway, select the checkbox that allows it."),
};

/** `subject` is the name of a machine or a VM, and `problem` is the problem that suggested the step. */
export interface Opening {
  dialog: DialogName;
  subject: string;
  problem?: Problem;
}

export type StepControl =
  | { kind: "link"; text: string; href: string }
  | { kind: "dialog"; text: string; opening: Opening }
  | { kind: "words"; text: string }
  | { kind: "command"; text: string; node?: string };

export interface Reader {
  pool: Pool;
  may: May;
}

const asCommand = ({ arguments: given, command }: Step): StepControl => ({ kind: "command", text: command, node: given.node });

/** Describes a step that has no button. A PPN OS machine has no shell, so it gets instructions instead of a command. */
function inWords(step: Step, { machines, status }: Pool): StepControl {
  const { arguments: given, command, without_shell: words } = step;
  if (words === command) return { kind: "words", text: `${capital(words)}.` };

  const onOs = machines.some(({ name, os }) => name === (given.node ?? status?.name) && os !== undefined);
  return words !== undefined && onOs ? { kind: "words", text: `On ${given.node ?? "the machine"}: ${words}.` } : asCommand(step);
}

function linkControl(button: string, route: string[], given: Step["arguments"]): StepControl {
  const fill = (text: string) => text.replace(/\{(\w+)\}/, (_, name: string) => given[name] ?? "");
  const parts = route.map(fill).filter(Boolean);
  const text = parts.length === route.length ? fill(button) : button.replace("{vm}", "a VM").replace("{node}", "a machine");
  return { kind: "link", text, href: href(...parts) };
}

export function controlFor(step: Step, { pool, may }: Reader, problem?: Problem): StepControl {
  const usual = Object.hasOwn(STEPS, step.action) ? STEPS[step.action] : NONE;
  const row = problem?.code === "vm-missing" && step.action === "remove-lost" ? abandon : usual;
  if (!row) return inWords(step, pool);
  if ("field" in row) return { kind: "words", text: row.field };
  // Here the step upgrades an existing member, but its button would add a new machine.
  if (["version-skew", "version-too-old"].includes(problem?.code ?? "") && step.action === "enroll") return asCommand(step);
  if ("route" in row) {
    const vm = findVm(pool, step.arguments.vm ?? "");
    const tab = row.section && step.arguments.vm ? [row.section] : [];
    return linkControl(vm?.app ? row.button.replace("{vm}", displayName(vm)) : row.button, [...row.route, ...tab], step.arguments);
  }
  const { button, dialog, right, of } = row;
  const subject = of === undefined ? "" : step.arguments[of];
  if (!may[right]) return asCommand(step);
  // A machine cannot unlock or revoke itself.
  if ((dialog === "unlock" || dialog === "revoke") && subject === pool.status?.name) return asCommand(step);
  // The dialog needs the locked disk's six words, which only the problem on Home provides.
  if (dialog === "unlock-disk" && !problem?.values.words) return linkControl("Go to Home", [], {});
  if (subject === undefined) return linkControl(button, [of === "vm" ? "vms" : "machines"], {});
  return { kind: "dialog", text: button, opening: { dialog, subject, problem } };
}

export const isButton = (control: StepControl): boolean => control.kind === "link" || control.kind === "dialog";
