// A picture of the pool: a box for each machine, with its VMs as solid blocks and its replicas as dashed ones.
import { useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { count, percent } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { isDown, machineState, replicaState, runsVms, troubleFirst, vmState } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { vmKey } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Icon, LinkButton, Section } from "../../ui/index.ts";
import { usedPercent } from "../shared/sizes.ts";
import { type Host, hostsOf, hostUrgency, vmUrgency } from "./placement.ts";
import "./map.css";

const MACHINES_MAX = 12;
/** How many VMs and how many replicas a machine shows until it is expanded. */
const BLOCKS_AT_FIRST = 4;

/** The VM under the pointer or with the keyboard focus. Its replica is highlighted. */
interface Pointing {
  pointed: string | undefined;
  onPoint: (id: string | undefined) => void;
}

function VmBlock({ vm, onPoint }: { vm: Vm } & Pick<Pointing, "onPoint">) {
  const pool = usePool();
  const [state, replica] = [vmState(vm), replicaState(vm)];
  const [point, leave] = [() => onPoint(vm.id), () => onPoint(undefined)];
  return (
    <li class={`vm-block ${state.tone}`} onPointerEnter={point} onPointerLeave={leave}>
      <a href={href("vms", vmKey(pool, vm))} onFocus={point} onBlur={leave}>
        {displayName(vm)}
      </a>
      <span class={state.tone === "good" ? "unseen" : "toned"}>{state.word}</span>
      {vm.disk_usage && state.tone === "good" && <span class="muted">{percent(usedPercent(vm.disk_usage))} full</span>}
      <span class={`replica-location toned ${replica.tone}`}>{replica.word}</span>
    </li>
  );
}

function Replicas({ host: { machine, replicas }, most, pointed }: { host: Host; most: number } & Pick<Pointing, "pointed">) {
  const hidden = replicas.slice(most);
  const classes = (vms: Vm[]) => (vms.some(({ id }) => id === pointed) ? "pointed" : undefined);
  return (
    <div class="replica-blocks">
      <span aria-hidden="true">Replicas</span>
      <ul aria-label={`Replicas on ${machine.name}`}>
        {replicas.slice(0, most).map((vm) => (
          <li key={vm.id} class={classes([vm])}>
            {displayName(vm)}
          </li>
        ))}
        {hidden.length > 0 && <li class={classes(hidden)}>{hidden.length} more</li>}
      </ul>
    </div>
  );
}

function MachineBox({ host, pointed, onPoint }: { host: Host } & Pointing) {
  const { machine, vms, replicas } = host;
  const [expanded, setExpanded] = useState(false);
  const most = expanded ? Infinity : BLOCKS_AT_FIRST;
  const showAll = vms.length > BLOCKS_AT_FIRST ? `Show all ${vms.length} VMs` : "Show all replicas";
  const toggle = expanded ? "Show fewer" : showAll;
  return (
    <article class={isDown(machine) ? "card machine-box off" : "card machine-box"} aria-label={machine.name}>
      <header>
        <Icon name="machine" />
        <h3>
          <a href={href("machines", machine.name)}>{machine.name}</a>
        </h3>
        <Badge {...machineState(machine)} />
      </header>
      {vms.length === 0 ? (
        <p class="hint">{runsVms(machine) ? "No VMs" : "Runs no VMs"}</p>
      ) : (
        <ul class="vm-blocks" aria-label={`VMs on ${machine.name}`}>
          {troubleFirst(vms, vmUrgency, most).map((vm) => (
            <VmBlock key={vm.id} vm={vm} onPoint={onPoint} />
          ))}
        </ul>
      )}
      {Math.max(vms.length, replicas.length) > BLOCKS_AT_FIRST && (
        <Button small kind="quiet" label={`${toggle} on ${machine.name}`} onClick={() => setExpanded(!expanded)}>
          {toggle}
        </Button>
      )}
      {replicas.length > 0 && <Replicas host={host} most={most} pointed={pointed} />}
    </article>
  );
}

export function PoolMap() {
  const hosts = hostsOf(usePool());
  const { operate } = useMay();
  const [pointed, setPointed] = useState<string>();
  const hasVms = hosts.some(({ vms }) => vms.length > 0);
  const actions = (
    <>
      {hosts.length > MACHINES_MAX && (
        <LinkButton small kind="quiet" href={href("machines")}>
          All {count(hosts.length, "machine")}
        </LinkButton>
      )}
      {operate && hasVms && (
        <LinkButton small icon="plus" href={href("new")}>
          New VM
        </LinkButton>
      )}
    </>
  );
  return (
    <Section title={hasVms ? "Where your VMs run" : "Your machines"} actions={actions}>
      {hosts.some(({ replicas }) => replicas.length > 0) && (
        <p class="hint">If a machine fails, its VMs can start from their replicas on other machines.</p>
      )}
      <div class="pool-map">
        {troubleFirst(hosts, hostUrgency, MACHINES_MAX).map((host) => (
          <MachineBox key={host.machine.id} host={host} pointed={pointed} onPoint={setPointed} />
        ))}
      </div>
    </Section>
  );
}
