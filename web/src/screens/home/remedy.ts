// Turns the daemon's advice about a machine's failure into a button, where the page can do what its command does. Pure.
import type { Effect } from "../../api/types";
import { capital } from "../../lib/format";
import { href } from "../../lib/route";
import { type Pool, vmKey } from "../../store/pool";
import type { Act } from "./todos";

export interface Remedy {
  /** Without the command. */
  text: string;
  button: string;
  act: Act;
}

export const withoutCommands = (text: string): string =>
  text.replace(/after ppn takeover [^\s,]+/, "after a takeover").replace(/ \(ppn [^)]*\)/g, "");

export function remedy(pool: Pool, effect: Effect): Remedy | undefined {
  const { fix } = effect;
  if (fix === "") return undefined;
  const text = `${capital(withoutCommands(fix).replace(/(, or|; then)?[:;] (see |sudo )?ppn .*$/, ""))}.`;
  const link = (button: string, ...route: string[]): Remedy => ({ text, button, act: { kind: "open", href: href(...route) } });
  const vm = pool.vms.find(({ id }) => id === effect.id);
  const absent = /^switch on (\S+),/.exec(fix)?.[1];
  const dead = /ppn takeover ([a-z0-9][\w.-]*)$/.exec(fix)?.[1];
  if (absent !== undefined) return link(`See ${absent}`, "machines", absent);
  if (dead !== undefined) return { text: fix.startsWith("ppn ") ? "" : text, button: "Take over", act: { kind: "takeover", node: dead } };
  if (fix.includes("ppn enroll")) return { text, button: "Add a machine", act: { kind: "invite" } };
  if (effect.kind === "vpn" || fix.endsWith("ppn vpn on")) return link("Set up the VPN", "settings", "devices");
  if (effect.kind === "tunnels") return link("See devices", "settings", "devices");
  if (effect.kind === "keys") return link("See encryption", "settings", "encryption");
  if (effect.kind === "ports") return link("See VMs", "vms");
  if (vm !== undefined && fix.startsWith("ppn protect")) return { text: "", button: "Keep a copy", act: { kind: "protect", vms: [vm] } };
  if (vm !== undefined && effect.fate !== "sealed") return link(`Open ${vm.name}`, "vms", vmKey(pool, vm));
  return { text, button: "Show the fix", act: { kind: "explain", alarm: { code: "what-if", text: effect.text, fix } } };
}
