// Which VMs and replicas each machine has, for the map on Home. Pure.
import type { Machine, Vm } from "../../api/schema.ts";
import { hasReplica, machineState, replicaState, type Shown, vmInTrouble, vmState } from "../../lib/states.ts";
import type { Pool } from "../../store/pool.ts";
import { members, ownersVms } from "./status.ts";

export interface Host {
  machine: Machine;
  /** Apps come first. */
  vms: Vm[];
  /** The VMs of other machines that could start from a replica on this one. */
  replicas: Vm[];
}

export function hostsOf(pool: Pool): Host[] {
  const hosts = new Map(members(pool).map((machine): [string, Host] => [machine.name, { machine, vms: [], replicas: [] }]));
  const vms = ownersVms(pool);

  for (const vm of [...vms.filter(({ app }) => app), ...vms.filter(({ app }) => !app)]) {
    hosts.get(vm.node)?.vms.push(vm);
    if (hasReplica(vm)) hosts.get(vm.copy_node ?? "")?.replicas.push(vm);
  }
  return [...hosts.values()];
}

/** Decides which VMs stay in sight when a machine has too many to show. A replica in trouble counts, and so does being stopped. */
export function vmUrgency(vm: Vm): Shown {
  const [state, replica] = [vmState(vm), replicaState(vm)];
  if (vmInTrouble(vm)) return state;
  if (replica.tone !== "quiet") return replica;
  return state.tone === "quiet" ? { ...state, tone: "busy" } : state;
}

/** Decides which machines stay in sight in a large pool. A machine is as urgent as its most urgent VM. */
export function hostUrgency({ machine, vms }: Host): Shown {
  const states = [machineState(machine), ...vms.map(vmState), ...vms.map(replicaState)];
  const worst = (["bad", "warn", "busy"] as const).flatMap((tone) => states.filter((state) => state.tone === tone));
  return worst[0] ?? machineState(machine);
}
