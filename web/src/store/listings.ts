// Combines the VMs that each machine lists into the pool's list of VMs. Pure.
import type { Machine, Vm } from "../api/schema.ts";

/** Keyed by VM and machine, with the most recently updated entry last. After a move or a failover, two machines list the same VM. */
export type Listings = ReadonlyMap<string, Vm>;

export const listingKey = (vm: Pick<Vm, "id" | "node_id">): string => `${vm.id} ${vm.node_id}`;
export const isTrashed = (vm: Vm): boolean => vm.state === "trashed" || vm.last_state === "trashed";
export const deadOf = (machines: readonly Machine[]): Machine[] => machines.filter((machine) => machine.state === "dead");

/** Applies the machines' current states to a VM, because no VM event is sent when its machine or its replica's machine fails or returns. */
function asNow(vm: Vm, dead: readonly Machine[]): Vm {
  const lost = dead.some(({ id }) => id === vm.node_id);
  if (dead.some(({ name }) => name === vm.copy_node)) vm = { ...vm, replica_down: true };
  if (lost === (vm.state === "lost")) return vm;
  return lost
    ? { ...vm, state: "lost", last_state: vm.state }
    : { ...vm, state: (vm.last_state ?? "unknown") as Vm["state"], last_state: undefined };
}

const weight = (vm: Vm) => (vm.state === "lost" ? 0 : vm.by_id_only === true ? 1 : 2);

/**
 * Returns one VM for each ID. After a failover, the dead machine's listing is deleted, so that it cannot reappear when the VM is
 * removed.
 */
export function resolve(listings: Map<string, Vm>, dead: readonly Machine[]): Vm[] {
  const all = [...listings.values()].map((vm) => asNow(vm, dead));
  const best = new Map<string, Vm>();
  for (const vm of all) if (weight(vm) >= weight(best.get(vm.id) ?? vm)) best.set(vm.id, vm);
  for (const vm of all) if (vm.state === "lost" && weight(best.get(vm.id) ?? vm) === 2) listings.delete(listingKey(vm));
  return [...best.values()];
}
