// Describes sealed machines and VMs. Pure.
import type { Device, Machine, Seal, Sealing, Upgrade, Vm } from "../../api/schema.ts";
import { capital, list } from "../../lib/format.ts";
import { isRented, type Shown } from "../../lib/states.ts";

export const isSealed = (machine: Machine): boolean => machine.sealing?.state === "sealed";
export const isPinned = (machine: Machine): boolean => machine.sealing?.pinned === true;

/** In these states only the firmware has changed, so the owner can accept it without the recovery phrase. */
export const canAccept = ({ state }: Seal): boolean => state === "other-firmware" || state === "other-option-roms";

export function sealState({ state, cause, fix, pinned }: Seal): Shown & { text: string } {
  const text = cause && `${capital(cause)}. Next: ${fix}.`;
  if (state === "sealed") return { tone: "good", word: "Sealed", text };
  if (state === "off" || state === "gone") return { tone: "quiet", word: capital(state), text };
  if (!pinned) return { tone: "quiet", word: "Not sealed", text };
  return state === "no-quote" || state === "old-quote"
    ? { tone: "warn", word: "Unverified", text }
    : { tone: "bad", word: "No longer sealed", text };
}

/**
 * Lists the approved releases, plus the release of the current upgrade if it is not approved yet. For that release, the admission
 * log has only a prefix of the hash.
 */
export function releaseRows({ releases }: Sealing, upgrade: Upgrade | undefined): { sha256: string; nodes: string[]; approved: boolean }[] {
  const next = upgrade?.approved?.release;
  const rows = releases.map((release) => ({ ...release, approved: true }));
  return next === undefined || releases.some(({ sha256 }) => sha256.startsWith(next))
    ? rows
    : [...rows, { sha256: next, nodes: [], approved: false }];
}

export const isTrusted = (state: Sealing | undefined, { id }: Device): boolean =>
  state?.devices.some((device) => device.id === id) === true;

/** Whether no other owner device could replace this one. A trusted device can be replaced only by another trusted device. */
export function isLastOwner(device: Device, all: readonly Device[], state: Sealing | undefined): boolean {
  const others = all.filter(({ id, may, live, blocked }) => id !== device.id && may === "owner" && live && !blocked);
  return !others.some((other) => isTrusted(state, other) || !isTrusted(state, device));
}

/** Lists the trusted devices, and the owner devices that could be trusted. They are matched by ID, because a name can be reused. */
export function deviceRows({ devices }: Sealing, all: readonly Device[]): { id: string; name: string; trusted: boolean }[] {
  const others = all.filter(({ id, may, live, vpn }) => may === "owner" && live && !vpn && !devices.some((device) => device.id === id));
  return [...devices.map(({ id, name }) => ({ id, name, trusted: true })), ...others.map(({ id, name }) => ({ id, name, trusted: false }))];
}

/**
 * Explains why this device has no authority over sealed VMs, and what to do. Returns undefined if it has authority or `state` is
 * unknown.
 */
export function noAuthority(state: Sealing | undefined, node: string, device: boolean): string | undefined {
  if (state === undefined || state.authority) return undefined;
  const sealed = list(state.machines.filter((machine) => machine.state === "sealed").map(({ name }) => name)) || "a sealed machine";
  if (!state.self_sealed)
    return `The web UI is served by ${node}, which is not sealed. Use a trusted device that connects through ${sealed}.`;
  return device
    ? `The sealed machines do not trust this device. Use a trusted device, or add one on the screen of ${node}.`
    : "Use a device that the sealed machines trust.";
}

export const diskWord = (vm: Vm): string => (vm.sealed ? "Sealed" : vm.encrypted ? "Encrypted" : "Not encrypted");

/** The machines that can create a new recovery phrase. If the pool has a sealing key, only a sealed machine has all the keys. */
export function phraseMachines(machines: readonly Machine[]): Machine[] {
  return machines.filter((machine) => machine.state === "alive" && (machines.some(isPinned) ? isSealed(machine) : !isRented(machine)));
}
