// Converts a VM's firewall settings to form fields, changes and sentences. Pure.
import type { Reach, Vm } from "../../api/schema.ts";

export type Firewall = Pick<Vm, "no_internet" | "outbound">;

export interface TypedFirewall {
  noInternet: boolean;
  rules: string;
}

export const typedFirewall = (vm: Firewall): TypedFirewall => ({
  noInternet: vm.no_internet === true,
  rules: (vm.outbound ?? []).join("\n"),
});

/** Empty if nothing was edited. The daemon validates the rules. */
export function firewallChanges(before: Firewall, typed: TypedFirewall): Firewall {
  const outbound = typed.rules.split(/[\s,]+/).filter(Boolean);
  const same = typed.noInternet === (before.no_internet === true) && outbound.join() === (before.outbound ?? []).join();
  return same ? {} : { no_internet: typed.noInternet, outbound };
}

export const isRestricted = ({ noInternet, rules }: TypedFirewall): boolean => noInternet || rules.trim() !== "";

type Rule = Reach["rules"][number];

const NAMES_MAX = 8;
const list = (items: (string | false)[], type: Intl.ListFormatType = "conjunction") =>
  new Intl.ListFormat("en-GB", { type }).format(items.filter((item) => item !== false));
const some = (items: string[]) => [...items.slice(0, NAMES_MAX), items.length > NAMES_MAX && `${items.length - NAMES_MAX} more`];
const names = (vms: { name: string }[]) => list(some(vms.map(({ name }) => name)));
const vmsText = ({ vms }: Reach) => vms.length > 0 && `the ${vms.length === 1 ? "VM" : "VMs"} ${names(vms)}`;
const target = ({ range, port }: Rule) => (port === undefined ? `all ports of ${range}` : `port ${port} of ${range}`);
const network = ({ lan_interface: lan }: Reach) => (lan?.vlan ? `VLAN ${lan.vlan}` : "the office network");

/** A group that is named after a VM's ID means nothing to people, so its members are shown instead. */
export function groupText({ group = "" }: Pick<Vm, "group">, reach: Reach | undefined): string | undefined {
  if (!/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(group)) return group;
  return reach && (reach.isolated ? "Isolated from other VMs" : `Shared with ${names(reach.vms)}`);
}

export function reachesText(reach: Reach): string {
  const rules = reach.rules.filter(({ applies }) => applies);
  const skipped = [...new Set(rules.flatMap(({ skips = [] }) => skips))];
  const open = list([
    reach.internet === "all" && "the internet",
    reach.lan === "all" && (reach.lan_interface?.vlan ? `everything on ${network(reach)}` : "the whole office network"),
    ...rules.map(target),
    vmsText(reach),
  ]);
  const rest = (extent: Reach["lan"], name: string) => extent !== "all" && (extent === "some" ? `anything else on ${name}` : name);
  const closed = list([rest(reach.internet, "the internet"), rest(reach.lan, network(reach))], "disjunction");
  const skips = skipped.length > 0 ? ` The allowed addresses do not include the pool’s own: ${list(some(skipped))}.` : "";

  if (open === "") return `It cannot reach the internet, ${network(reach)} or other VMs.`;
  return `It can reach ${open}${closed && `, but not ${closed}`}.${skips}`;
}

export function reachedByText(reach: Reach): string {
  const lan = reach.lan_interface?.connected ? reach.lan_interface : undefined;
  const who = list([
    "Your machines",
    reach.devices && "your own devices",
    reach.people.length > 0 && `the devices of ${list(some(reach.people))}`,
    lan !== undefined && `everyone on ${network(reach)}`,
    vmsText(reach),
  ]);
  const routed = lan?.vlan ? ", unless your router lets them into that VLAN" : "";
  const tags = lan?.tags ? " The guest can also join any VLAN on its machine’s cable." : "";
  return `${who} can reach it. Others can reach only its published ports${routed}.${tags}`;
}

function causeText({ cause, owner }: Rule, machine: string): string {
  const ofVm = `that address belongs to the VM ${owner}. Put both VMs in the same group instead`;
  const causes: Partial<Record<string, string>> = {
    machine: `that address belongs to your machine ${owner}`,
    "lan-interface": ofVm,
    "published-port": ofVm,
    "vm-range": "the pool’s VMs use that range",
    "other-lan": `${machine} is on another network, or has a new router`,
    "no-router": `${machine} has not found its router`,
    "too-many": `${machine} has too many rules`,
  };
  const text = causes[cause ?? ""];
  return text === undefined ? "" : `, because ${text}`;
}

/** What the VM's settings suggest that it can reach, although it cannot. */
export function obstacleTexts(reach: Reach, machine: string): string[] {
  const separated = (cause: string, why: string) => {
    const vms = reach.separated.filter((vm) => vm.cause === cause);
    return vms.length > 0 && !reach.rented ? [`It cannot reach ${names(vms)} in its group, because ${why}.`] : [];
  };
  return [
    ...reach.rules
      .filter(({ applies }) => !applies)
      .map((rule) => `The rule for ${target(rule)} does not apply${causeText(rule, machine)}.`),
    ...separated("rented", "a VM on a rented machine is in no group"),
    ...separated("permission", "a machine without the permission to operate does not know both VMs"),
    ...(reach.crowded ? [`It cannot reach some VMs in its group, because the groups on ${machine} are too large.`] : []),
    ...(reach.complete ? [] : ["The machine that serves this page cannot list all VMs, so the group may have more."]),
  ];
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
