// Converts a VM's firewall settings to form fields, changes and sentences. Pure.
import type { Vm } from "../../api/schema.ts";

export type Firewall = Pick<Vm, "no_internet" | "outbound">;

export interface TypedFirewall {
  noInternet: boolean;
  rules: string;
}

export const typedFirewall = (vm: Firewall): TypedFirewall => ({
  noInternet: vm.no_internet === true,
  rules: (vm.outbound ?? []).join("\n"),
});

/** Empty if nothing was edited, because an older machine would reject these fields. The daemon validates the rules. */
export function firewallChanges(before: Firewall, typed: TypedFirewall): Firewall {
  const outbound = typed.rules.split(/[\s,]+/).filter(Boolean);
  const same = typed.noInternet === (before.no_internet === true) && outbound.join() === (before.outbound ?? []).join();
  return same ? {} : { no_internet: typed.noInternet, outbound };
}

export const isRestricted = ({ noInternet, rules }: TypedFirewall): boolean => noInternet || rules.trim() !== "";

type Reach = Pick<Vm, "id" | "group" | "lan_mac" | "lan_state" | "lan_vlan" | "no_internet" | "outbound">;
type Member = Pick<Vm, "id" | "name" | "group" | "ipv6">;

/** A group that is named after a VM's ID is meant to isolate that VM, but clones from older releases may share it. */
const isolates = (group = "") => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(group);
const companions = (vm: Reach, all: readonly Member[]) => all.filter(({ id, group, ipv6 }) => id !== vm.id && group === vm.group && ipv6);
const isAlone = (vm: Reach, all: readonly Member[]) => (vm.group === vm.id || isolates(vm.group)) && companions(vm, all).length === 0;

export function groupText(vm: Reach, all: readonly Member[]): string | undefined {
  if (!isolates(vm.group)) return vm.group;
  return isAlone(vm, all) ? "Isolated from other VMs" : `Shared with ${list(companions(vm, all).map(({ name }) => name))}`;
}

const isOnLan = (vm: Reach) => Boolean(vm.lan_mac) && vm.lan_state !== "disconnected";

function ruleText(rule: string): string {
  const [address = "", port] = rule.split(":");
  return port === undefined ? `all ports of ${address}` : `port ${port} of ${address}`;
}

const list = (items: (string | false)[]) => new Intl.ListFormat("en-GB").format(items.filter((item): item is string => item !== false));

export function reachesText(vm: Reach, rented: boolean, all: readonly Member[] = []): string {
  const rules = (vm.outbound ?? []).map(ruleText);
  const open = list([
    !vm.no_internet && "the internet",
    isOnLan(vm) && (vm.lan_vlan ? `everything on VLAN ${vm.lan_vlan}` : "the whole office network"),
    !rented && !isAlone(vm, all) && "the VMs in its group",
    ...rules,
  ]);
  const closed = [vm.no_internet && "the internet", !isOnLan(vm) && `${rules.length > 0 ? "the rest of " : ""}the office network`].filter(
    Boolean,
  );

  if (open === "") return "It cannot reach the internet, the office network or other VMs.";
  return `It can reach ${open}${closed.length > 0 ? `, but not ${closed.join(" or ")}` : ""}.`;
}

export function reachedByText(vm: Reach, rented: boolean, all: readonly Member[] = []): string {
  const who = list([
    "Your machines",
    !rented && "devices that have access",
    !rented && !isAlone(vm, all) && "the VMs in its group",
    isOnLan(vm) && `everyone on ${vm.lan_vlan ? `VLAN ${vm.lan_vlan}` : "the office network"}`,
  ]);
  const routed = isOnLan(vm) && vm.lan_vlan ? ", unless your router lets them into that VLAN" : "";
  return `${who} can reach it. Others can reach only its published ports${routed}.`;
}

/** Why the outbound rules do not apply now, if they do not. */
export function inactiveText({ outbound_state: state, node }: Pick<Vm, "outbound_state" | "node">): string | undefined {
  const causes: Partial<Record<string, string>> = {
    "other-lan": `${node} is on another network, or has a new router`,
    "no-router": `${node} has not found its router`,
    "too-many": `${node} has too many rules`,
  };
  const cause = causes[state ?? "none"];
  return cause && `The allowed addresses are blocked for now, because ${cause}.`;
}

/** Explains a warning of a restore. Undefined for an unknown code. */
export function lostAccessText(code: string, name: string): string | undefined {
  if (code !== "outbound-dropped") return undefined;
  return `${name} has none of the original’s allowed addresses, because others could have changed them in the backup. You can change its network access in its details.`;
}

/** A sealed VM whose settings cannot be verified starts only after both are saved again, even unchanged. */
export function confirmedFirewall(vm: Firewall & Pick<Vm, "sealed" | "state">): Firewall {
  return vm.sealed && vm.state !== "running" ? { no_internet: vm.no_internet === true, outbound: vm.outbound ?? [] } : {};
}
