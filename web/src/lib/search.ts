import type { Vm } from "../api/schema.ts";
import { displayName } from "./names.ts";
import { replicaState, vmInTrouble, vmState } from "./states.ts";

/** The search term that finds all VMs that need attention. */
export const TROUBLE = "trouble";

/** Returns the items whose text contains every word of the query. */
export function search<T>(items: readonly T[], query: string, text: (item: T) => string): readonly T[] {
  const words = query
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== "");
  if (words.length === 0) return items;
  return items.filter((item) => {
    const known = text(item).toLowerCase();
    return words.every((word) => known.includes(word));
  });
}

/** The searchable text of a VM. It omits the replica's machine, so that a machine's name finds only the VMs that run there. */
export function vmText(vm: Vm): string {
  const replica = replicaState(vm);
  return [
    vm.name,
    displayName(vm),
    vm.node,
    vm.image,
    vm.group,
    ...(vm.tags ?? []),
    vm.ipv4,
    vm.state,
    vmState(vm).word,
    vmInTrouble(vm) ? TROUBLE : "",
    replica.word === "No replica" ? replica.word : "",
  ].join(" ");
}
