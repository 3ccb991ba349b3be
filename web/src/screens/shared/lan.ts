// Converts a VM's LAN settings to form fields and changes, and finds the machines that carry a VLAN. Pure.
import type { Machine, Vm } from "../../api/schema.ts";

export const VLAN_MAX = 4094;
/** The guest tags its own frames, as with `--vlan all`. */
export const ALL_VLANS = "all";

export interface TypedLan {
  lan: boolean;
  /** If empty, PPN chooses an address. */
  mac: string;
  /** A number, nothing, or ALL_VLANS. */
  vlan: string;
}

type Lan = Pick<Vm, "lan" | "mac" | "vlan" | "vlan_tags">;

export const typedLan = ({ lan, mac, vlan, vlan_tags }: Lan): TypedLan => ({
  lan: lan === true,
  mac: mac ?? "",
  vlan: vlan ? String(vlan) : vlan_tags === "pass" ? ALL_VLANS : "",
});

export const vlanFields = (vlan: string): Lan => (vlan === ALL_VLANS ? { vlan: 0, vlan_tags: "pass" } : { vlan: Number(vlan) });

/** Returns only the fields that differ from `before`. */
export function lanChanges(before: Lan, typed: TypedLan): Lan {
  const old = typedLan(before);
  const mac = typed.mac.trim();

  return {
    ...(typed.lan !== before.lan && { lan: typed.lan }),
    ...(typed.lan && mac !== old.mac && { mac }),
    ...(typed.lan && typed.vlan !== old.vlan && vlanFields(typed.vlan)),
  };
}

/** A LAN interface would bypass a VM's restrictions, so the forms offer none while the VM has any. */
export const unlessRestricted = (typed: TypedLan, restricted: boolean): TypedLan => (restricted ? typedLan({}) : typed);

type Cabled = Pick<Machine, "name" | "link" | "vlans">;

export const carries = ({ link, vlans }: Cabled, vlan: number): boolean => link === "cable" && vlans?.includes(vlan) === true;

/** Why the machine cannot connect a VM to the VLAN, if it cannot. Only machines that support VLANs have `vlans`. */
export function vlanObstacle(machine: Cabled, vlan: number): string | undefined {
  if (!machine.vlans) return `${machine.name} needs a newer version of PPN for VLAN ${vlan}`;
  if (machine.link !== "cable") return `${machine.name} needs an Ethernet cable for VLAN ${vlan}`;
  return carries(machine, vlan) ? undefined : `${machine.name} does not carry VLAN ${vlan}`;
}

/** Returns undefined unless the text is a list of VLAN IDs. */
export function readVlans(text: string): number[] | undefined {
  const words = text.split(/[\s,]+/).filter(Boolean);
  return words.every((word) => /^[1-9]\d*$/.test(word) && Number(word) <= VLAN_MAX) ? words.map(Number) : undefined;
}
