import type { Latest, Vm } from "../../api/schema.ts";
import { bytes, count, percent } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { replicaState, hasReplica, vmState } from "../../lib/states.ts";
import { type Pool, vmKey } from "../../store/pool.ts";
import { Badge, Icon } from "../../ui/index.ts";
import { isShare } from "../shared/apps.ts";
import { diskWord } from "../shared/sealing.ts";
import { UsageMeter } from "../vm/DiskSpaceCard.tsx";

export const vmSize = (vm: Vm): string => `${count(vm.vcpus ?? 1, "CPU")}, ${bytes(vm.memory_bytes)}`;

export function VmCard({ vm, pool, latest, screen = "vms" }: { vm: Vm; pool: Pool; latest: Latest | undefined; screen?: string }) {
  const replica = replicaState(vm);
  const cpu = vm.state === "running" && latest?.status === "ok" ? latest.cpu_percent : undefined;
  return (
    <article class={vm.state === "lost" ? "card tile lost" : "card tile"}>
      <header>
        <h3>
          <a href={href(screen, vmKey(pool, vm))}>{vm.name}</a>
        </h3>
        <Badge {...vmState(vm)} />
        <span class="hint">{isShare(vm) ? `Shared folders on ${vm.node}` : `on ${vm.node} · ${vm.app_url || vmSize(vm)}`}</span>
      </header>
      {vm.disk_usage && <UsageMeter usage={vm.disk_usage} />}
      <ul class="signs">
        <li class={replica.tone}>
          <Icon name={hasReplica(vm) && !vm.replica_down ? "safe" : "unsafe"} />
          {replica.word}
        </li>
        {vm.encrypted && (
          <li>
            <Icon name="lock" />
            {diskWord(vm)}
          </li>
        )}
        {cpu !== undefined && (
          <li class="end">
            <Icon name="pulse" />
            {percent(cpu)}
            <span class="unseen"> CPU</span>
          </li>
        )}
      </ul>
    </article>
  );
}
