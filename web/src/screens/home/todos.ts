// What the owner should do, the most urgent first, and the sentence of Home. Pure.
import type { Alarm, Join, Latest, Machine, Vm } from "../../api/types";
import { capital, count, durationAtMost, list } from "../../lib/format";
import { href } from "../../lib/route";
import { appFails, hasCopy, hasKvm, isDown, type Tone, vmInTrouble } from "../../lib/states";
import { type Pool, vmKey } from "../../store/pool";
import { packagesAreOld } from "../machines/updates";
import { updateWentWrong } from "../shared/apps";
import { remedy, withoutCommands } from "./remedy";

export const TODOS_SHOWN = 3;

export type Act =
  | { kind: "takeover" | "drain"; node: string }
  /** Those who may not unlock get the explanation. */
  | { kind: "unlock"; node: string; alarm: Alarm }
  | { kind: "unlock-disk"; node: string; words: string; alarm: Alarm }
  | { kind: "admit"; join: Join }
  | { kind: "invite" }
  | { kind: "protect"; vms: Vm[] }
  /** Only a person at that machine can do it. */
  | { kind: "explain"; alarm: Alarm }
  | { kind: "open"; href: string; operate?: boolean };

export interface Todo {
  key: string;
  tone: Tone;
  title: string;
  text: string;
  button: string;
  act: Act;
}

const names = (items: readonly { name: string }[]) => list(items.map((item) => item.name));
const open = (...route: string[]): Act => ({ kind: "open", href: href(...route) });
const waitsForKey = (vm: Vm) => vm.state === "waiting" && vm.locked === true;
const strandedOn = (pool: Pool, machine: Machine) => pool.vms.filter((vm) => vm.node_id === machine.id);
const lacksKvm = ({ machines }: Pool) => machines.some((machine) => !isDown(machine)) && !machines.some((machine) => !isDown(machine) && hasKvm(machine));

function downTodo(machine: Machine, vms: Vm[], now: number): Todo {
  const copied = vms.filter(hasCopy);
  const base = { key: `down ${machine.id}`, tone: "bad" as const };
  if (copied.length > 0) {
    const age = durationAtMost(now - Math.min(...copied.map((vm) => vm.copy_unix_ms ?? 0)));
    const text = `${copied.length === 1 ? "Its copy has data that is" : "Their copies have data that is up to"} ${age} old. If ${machine.name} is only switched off, switch it on instead.`;
    return { ...base, title: `Bring back ${names(copied)} from ${machine.name}`, text, button: "Take over", act: { kind: "takeover", node: machine.name } };
  }
  const title = `Switch ${machine.name} on`;
  const text = `${names(vms)} ${vms.length === 1 ? "has" : "have"} no copy on another machine.`;
  if (vms.some((vm) => vm.backup_unix_ms)) return { ...base, title, text: `${text} If it is dead, restore a backup.`, button: "See backups", act: open("backups") };
  return { ...base, title, text, button: `See ${machine.name}`, act: open("machines", machine.name) };
}

/** The VMs of a revoked machine are in no list: only the daemon's advice names it. */
function revokedTodos(pool: Pool): Todo[] {
  const fixes = [pool.whatIf?.fix ?? "", ...(pool.status?.alarms ?? []).filter((alarm) => alarm.code === "takeover").map((alarm) => alarm.fix)];
  const nodes = new Set(fixes.flatMap((fix) => /ppn takeover ([\w.-]+)$/.exec(fix)?.[1] ?? []));
  return [...nodes].filter((node) => !pool.machines.some((machine) => machine.name === node)).map((node) => ({
    key: `revoked ${node}`, tone: "bad", title: `Bring back the VMs of ${node}`, text: "That machine is revoked, and the copies of its VMs are still here.",
    button: "Take over", act: { kind: "takeover", node },
  }));
}

function alarmTodo(alarm: Alarm): Todo {
  const [title = "", ...rest] = alarm.text.split(": ");
  const base = { key: `${alarm.code} ${alarm.text}`, tone: "bad" as const, title: capital(title), text: rest.length > 0 ? `${capital(rest.join(": "))}.` : "" };
  if (["backup-failed", "proof-failed", "retention-shorter"].includes(alarm.code)) return { ...base, button: "See backups", act: open("backups") };
  if (alarm.code === "unsealed") return { ...base, text: `${base.text} Sealed VMs get no key there.`, button: "See sealed machines", act: open("settings", "encryption") };
  return { ...base, button: "Show the fix", act: { kind: "explain", alarm } };
}

/** A machine cannot unlock itself, and the paper is never typed into a browser. */
function keyTodos(pool: Pool): Todo[] {
  const away = (pool.status?.alarms ?? []).filter((alarm) => alarm.code === "away").map((alarm) => ({ alarm, node: /ppn revoke (\S+)$/.exec(alarm.fix)?.[1] ?? "" }));
  const waiting = pool.vms.filter(waitsForKey);
  const machines = away.map(({ alarm, node }): Todo => {
    const vms = waiting.filter((vm) => vm.node === node);
    const text = `${vms.length > 0 ? `${names(vms)} cannot start there.` : "It gets no keys there."} Unlock it if it is in your hands. If it was stolen, revoke it.`;
    const base = { key: `away ${node}`, tone: "bad" as const, title: `${node} is on another network`, text };
    return node === pool.status?.name ? { ...base, button: "Show the fix", act: { kind: "explain", alarm } } : { ...base, button: "Unlock", act: { kind: "unlock", node, alarm } };
  });
  return [...machines, ...waiting.filter((vm) => !away.some(({ node }) => node === vm.node)).map((vm) => vmTodo(pool, vm, "bad", "waits for its key"))];
}

const LOCKED_DISK = /^the disk of node (\S+) .*: ([a-z ]+)$/;
/** Its VMs are whole, so a takeover would lose their last writes for nothing. */
const isLocked = (pool: Pool, { name }: Machine) => pool.status?.alarms?.some(({ text }) => LOCKED_DISK.exec(text)?.[1] === name) === true;

function lockedDiskTodo(alarm: Alarm): Todo {
  const [, node, words] = LOCKED_DISK.exec(alarm.text) ?? [];
  if (node === undefined || words === undefined) return alarmTodo(alarm);
  const cause = /is locked \((.*)\)/.exec(alarm.text)?.[1];
  const text = `${cause === undefined ? "" : `The cause: ${cause}. `}It asks for its key, with the words “${words}”. Agree only if it is in your hands and you know why it is locked.`;
  return { key: `locked ${words}`, tone: "bad", title: `The disk of ${node} is locked`, text, button: "Compare the words", act: { kind: "unlock-disk", node, words, alarm } };
}

function urgent(pool: Pool, now: number): Todo[] {
  const down = pool.machines.filter((machine) => isDown(machine) && !isLocked(pool, machine)).map((machine) => [machine, strandedOn(pool, machine)] as const).filter(([, vms]) => vms.length > 0);
  const broken = pool.vms.filter((vm) => vm.state === "failed" || vm.state === "damaged");
  return [
    ...(pool.status?.alarms ?? []).filter((alarm) => alarm.code === "disk-locked").map(lockedDiskTodo),
    ...down.map(([machine, vms]) => downTodo(machine, vms, now)),
    ...revokedTodos(pool),
    ...(pool.status?.alarms ?? []).filter((alarm) => alarm.code === "unsealed").map(alarmTodo),
    ...keyTodos(pool),
    ...(pool.status?.alarms ?? []).filter((alarm) => !["takeover", "away", "vm-locked", "disk-locked", "unsealed"].includes(alarm.code)).map(alarmTodo),
    ...broken.map((vm) => vmTodo(pool, vm, "bad", vm.state === "failed" ? "has failed" : "is damaged")),
    ...pool.vms.filter(appFails).map((vm) => vmTodo(pool, vm, "bad", "does not answer", vm.problem || "Its VM runs. A restart may help.")),
  ];
}

export const urgentCount = (pool: Pool): number => urgent(pool, 0).length;

function vmTodo(pool: Pool, vm: Vm, tone: Tone, what: string, why = vm.problem || (vm.reason ?? "")): Todo {
  return { key: `vm ${vm.id} ${what}`, tone, title: `${vm.name} ${what}`, text: capital(why), button: `Open ${vm.name}`, act: open("vms", vmKey(pool, vm)) };
}

function machineTodos(machine: Machine, latest: Latest | undefined): Todo[] {
  const { id, name } = machine;
  const todos: Todo[] = [];
  if (isDown(machine)) return todos;
  const act: Act = machine.vm_count ? { kind: "drain", node: name } : open("machines", name);
  const button = machine.vm_count ? "Move its VMs away" : `See ${name}`;
  if (latest?.disk_health === "failing") {
    todos.push({ key: `disk ${id}`, tone: "bad", title: `A disk of ${name} is failing`, text: `It reports “${latest.disk_note ?? "a fault"}”. Replace it soon.`, button, act });
  }
  if (machine.power === "battery" && machine.vm_count) {
    const left = machine.battery_percent === undefined ? "" : `, with ${machine.battery_percent}% left`;
    todos.push({ key: `battery ${id}`, tone: "warn", title: `Plug in ${name}`, text: `It runs ${count(machine.vm_count, "VM")} on its battery${left}.`, button, act });
  }
  return todos;
}

/** A dead machine without VMs, as after a takeover. One with VMs is urgent. */
function deadTodos(pool: Pool): Todo[] {
  return pool.machines.filter((machine) => machine.state === "dead" && !isLocked(pool, machine) && strandedOn(pool, machine).length === 0).map(({ id, name }) => ({
    key: `down ${id}`, tone: "warn", title: `${name} is down`, text: "Connect it to the network and switch it on. If it is gone for good, revoke it and add another machine.",
    button: `See ${name}`, act: open("machines", name),
  }));
}

function kvmTodos(pool: Pool): Todo[] {
  if (!lacksKvm(pool)) return [];
  const finding = pool.status?.findings?.find(({ code }) => code.includes("kvm"));
  const alarm = finding ?? { code: "no-kvm", text: "no machine has usable KVM", fix: "see `ppn doctor` of each machine: it names the cause" };
  const text = "Until then VMs are only emulated: they are slow, and the machine is not protected from them. Mostly it is off in the firmware.";
  return [{ key: "kvm", tone: "warn", title: "Make KVM work on a machine", text, button: "Show the fix", act: { kind: "explain", alarm } }];
}

function safetyTodos(pool: Pool): Todo[] {
  const alone = pool.machines.filter((machine) => machine.state !== "left").length < 2;
  const todos: Todo[] = [];
  if (pool.vms.length === 0) {
    const text = "Choose a system and a size. PPN finds the machine for it.";
    todos.push({ key: "first", tone: "busy", title: "Run your first VM", text, button: "New VM", act: { kind: "open", href: href("new"), operate: true } });
  }
  if (alone) {
    const text = "Any old laptop or PC will do. It keeps a copy of each VM, so that one machine may die.";
    return [...todos, { key: "second", tone: pool.vms.length > 0 ? "warn" : "busy", title: "Add a second machine", text, button: "Add a machine", act: { kind: "invite" } }];
  }
  const bare = pool.vms.filter((vm) => (vm.copy ?? "off") === "off" && vm.state !== "lost" && !vmInTrouble(vm));
  if (bare.length > 0) {
    const text = "With a copy on a second machine, a VM survives the death of its own.";
    todos.push({ key: "copies", tone: "warn", title: `${names(bare)} ${bare.length === 1 ? "has" : "have"} no copy`, text, button: "Keep a copy", act: { kind: "protect", vms: bare } });
  }
  const { node, effect, fix = "", safe = true } = pool.whatIf ?? {};
  const machine = pool.machines.find((other) => other.name === node);
  const absent = /^switch on (\S+),/.exec(fix)?.[1];
  const toldAbove = pool.machines.some((other) => other.name === absent && other.state === "dead") || pool.vms.some((vm) => vm.node === absent);
  if (!safe && absent !== undefined) {
    const text = `It has copies that you need if ${node ?? "another machine"} dies.`;
    if (!toldAbove) todos.push({ key: "what-if", tone: "warn", title: `Switch ${absent} on`, text, button: `See ${absent}`, act: open("machines", absent) });
  } else if (!safe && machine !== undefined && !isDown(machine) && !bare.some((vm) => vm.node === node) && !fix.includes("ppn takeover")) {
    // A VM that is to have a copy gets it by itself, also after a move.
    const waits = fix.startsWith("wait for") || pool.vms.some((vm) => fix === `ppn protect ${vm.name}` && (vm.copy ?? "off") !== "off");
    const see = { text: "It needs nothing from you.", button: `See ${machine.name}`, act: open("machines", machine.name) };
    const step = remedy(pool, effect ?? { blocks: true, text: pool.whatIf?.sentence ?? "", fix });
    const hasTarget = pool.machines.some((other) => other !== machine && !isDown(other));
    if (waits && hasTarget) todos.push({ key: "what-if", tone: "busy", title: "A first copy is on its way", ...see });
    else if (!waits && step) todos.push({ key: "what-if", tone: "warn", title: `Prepare for a failure of ${machine.name}`, ...step });
  }
  return todos;
}

/** The page cannot install updates. Those that are not for security show only on the machine's card. */
function updateTodos(pool: Pool, figures: ReadonlyMap<string, Latest>): Todo[] {
  const behind = pool.machines.filter((machine) => !isDown(machine) && figures.get(machine.id)?.updates?.security);
  if (behind.length === 0) return [];
  const alarm = { code: "updates", text: `security updates wait on ${names(behind)}`, fix: "On one machine after the other, run `sudo apt update && sudo apt full-upgrade`, and then reboot it." };
  return [{ key: "updates", tone: "quiet", title: `Install the security updates of ${names(behind)}`, text: "Debian has published them.", button: "Show the fix", act: { kind: "explain", alarm } }];
}

function releaseTodos(pool: Pool, now: number): Todo[] {
  const old = pool.machines.filter((machine) => !isDown(machine) && packagesAreOld(machine.os, now));
  const text = "PPN OS gets Debian’s security fixes only with a new release, and the last one is over a month old.";
  return old.length === 0 ? [] : [{ key: "release", tone: "quiet", title: `Upgrade ${names(old)}`, text, button: "Show the releases", act: open("machines") }];
}

function hints(pool: Pool): Todo[] {
  const findings = pool.status?.findings ?? [];
  const todos = findings.filter((finding) => finding.severity === "problem" && finding.code !== "disk-failing" && !(finding.code.includes("kvm") && lacksKvm(pool))).map((finding): Todo => ({ ...alarmTodo(finding), tone: "warn" }));
  const wanted = pool.vms.filter((vm) => !vm.no_backup);
  if (wanted.length > 0 && !pool.vms.some((vm) => vm.backup_unix_ms)) {
    const text = "No VM has a backup yet. A copy does not bring back what was deleted.";
    todos.push({ key: "backups", tone: "quiet", title: "Back up your VMs", text, button: "Set up backups", act: { kind: "open", href: href("backups"), operate: true } });
  }
  if (pool.vms.length > 0 && findings.some((finding) => finding.code === "no-alerts")) {
    const text = "PPN can send a mail or a message to your phone when something fails.";
    todos.push({ key: "alerts", tone: "quiet", title: "Hear of trouble without looking", text, button: "Set up alerts", act: { kind: "open", href: href("settings", "alerts"), operate: true } });
  }
  return todos;
}

export function todos(pool: Pool, figures: ReadonlyMap<string, Latest>, now: number): Todo[] {
  const joins = pool.joins.map((join): Todo => ({
    key: `join ${join.id}`, tone: "busy", title: `${join.name} asks to join`, text: "Admit it only if it shows the same six words.", button: "Compare the words", act: { kind: "admit", join },
  }));
  const machines = pool.machines.flatMap((machine) => machineTodos(machine, figures.get(machine.id)));
  const ailing = pool.vms.filter((vm) => vm.state === "paused" || (vm.state === "waiting" && !vm.locked) || (vm.state === "running" && vm.problem && !appFails(vm)));
  // Anybody who reaches a machine can ask to join, so only one request may push other work off the list.
  return [
    ...urgent(pool, now),
    ...machines.filter((todo) => todo.tone === "bad"),
    ...joins.slice(0, 1),
    ...deadTodos(pool),
    ...(pool.vms.length === 0 ? kvmTodos(pool) : []),
    ...machines.filter((todo) => todo.tone !== "bad"),
    ...ailing.map((vm) => vmTodo(pool, vm, "warn", vm.state === "running" ? "has a problem" : `is ${vm.state}`)),
    ...pool.vms.filter((vm) => updateWentWrong(vm) && vm.task !== "update").map((vm) => vmTodo(pool, vm, "warn", "could not be updated", vm.update_note ?? "")),
    ...safetyTodos(pool),
    ...(pool.vms.length > 0 ? kvmTodos(pool) : []),
    ...joins.slice(1),
    ...hints(pool),
    ...updateTodos(pool, figures),
    ...releaseTodos(pool, now),
  ];
}

export function verdict(pool: Pool): { tone: Tone; title: string; text: string } {
  const { whatIf, status } = pool;
  if (status !== undefined && status.phase !== "member") {
    return { tone: "warn", title: "This machine is in no pool yet.", text: status.words ? `It waits to be admitted, with the words: ${status.words}` : capital(status.problem ?? status.phase) };
  }
  if (whatIf === undefined) return { tone: "quiet", title: "Whether you can lose a machine is not known yet.", text: "" };
  if (pool.vms.length === 0 && lacksKvm(pool)) return { tone: "warn", title: "No machine can run VMs at full speed yet.", text: "None has usable KVM." };
  if (whatIf.unknown === undefined && pool.vms.length === 0 && pool.machines.length < 2) return { tone: "busy", title: "Your pool is ready.", text: "" };
  const sentence = withoutCommands(whatIf.sentence);
  const down = pool.machines.some((machine) => machine.name === whatIf.node && isDown(machine));
  const tone = whatIf.safe ? "good" : whatIf.unknown !== undefined ? "quiet" : down ? "bad" : "warn";
  const [, title = sentence, text = ""] = /^(.*?)[.:] (.+)/.exec(sentence) ?? [];
  // A sentence may begin with the name of a VM, which keeps its small letter.
  return { tone, title: text === "" ? title : `${title}.`, text: text.replace(/^(the|its?|this|a) /, capital) };
}
