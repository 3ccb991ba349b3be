import type { Latest, Machine } from "../../api/schema.ts";
import { bytes, count, percent } from "../../lib/format.ts";
import { isDown, isRented, runsVms, type Tone } from "../../lib/states.ts";
import { now } from "../../store/live.ts";
import { Icon, type IconName, Meter } from "../../ui/index.ts";
import { sealState } from "../shared/sealing.ts";
import { packagesAreOld, packagesText, updatesText } from "./updates.ts";

interface Props {
  machine: Machine;
  latest: Latest | undefined;
}

const HOT_CELSIUS = 85;

export function machineLine(machine: Machine): string {
  if (machine.state === "dead") return "Powered off, asleep or disconnected";
  const role = machine.self ? "serves this web UI" : isRented(machine) ? "rented" : machine.link === "wifi" ? "Wi-Fi" : "";
  const vms = runsVms(machine) ? count(machine.vm_count ?? 0, "VM") : "Runs no VMs";
  return [vms, machine.cpus ? count(machine.cpus, "CPU") : "", role].filter((part) => part !== "").join(" · ");
}

/** Returns indicators for the battery, temperature, disk health and updates, where the machine reports them. */
function signs({ machine, latest }: Props): [icon: IconName, text: string, tone: Tone][] {
  const all: [IconName, string, Tone][] = [];
  const battery = latest?.battery_percent ?? machine.battery_percent;
  const heat = latest?.temperature_celsius;
  const unplugged = machine.power === "battery";
  if (battery !== undefined) all.push(["battery", `${percent(battery)}${unplugged ? " left" : ""}`, unplugged ? "warn" : "quiet"]);
  if (heat !== undefined) all.push(["heat", `${Math.round(heat)} °C`, heat >= HOT_CELSIUS ? "warn" : "quiet"]);
  if (machine.throttled) all.push(["heat", "Throttled", "warn"]);
  if (latest?.disk_health === "failing") all.push(["disk", "Disk failing", "bad"]);
  else if (latest?.disk_health === "good") all.push(["disk", "Disk healthy", "quiet"]);
  const seal = machine.sealing?.pinned && !isDown(machine) ? sealState(machine.sealing) : undefined;
  if (seal) all.push(["lock", seal.word, seal.tone]);
  const updates = updatesText(latest?.updates, now());
  if (machine.os) all.push(["restart", packagesText(machine.os, now()), packagesAreOld(machine.os, now()) ? "warn" : "quiet"]);
  else if (updates !== undefined) all.push(["restart", updates, latest?.updates?.security ? "warn" : "quiet"]);
  return all;
}

export const isStale = ({ machine, latest }: Props): boolean => machine.state !== "alive" || latest?.status === "silent";

export function Signs(props: Props) {
  const shown = signs(props);
  if (shown.length === 0) return null;

  return (
    <ul class={isStale(props) ? "signs stale" : "signs"}>
      {shown.map(([icon, text, tone]) => (
        <li key={text} class={tone}>
          <Icon name={icon} />
          {icon === "battery" && <span class="unseen">Battery </span>}
          {text}
        </li>
      ))}
    </ul>
  );
}

export function Vitals({ machine, latest }: Props) {
  const of = (used: number, total: number) => ({ value: used, max: total, text: `${bytes(used)} of ${bytes(total)}` });
  const { memory_total_bytes: memory, disk_total_bytes: disk = 0 } = machine;
  const cpu = latest?.cpu_percent;
  const old = isStale({ machine, latest });
  return (
    <>
      <div class={old ? "meters stale" : "meters"}>
        <Meter label="CPU" tone="busy" value={cpu ?? 0} max={100} text={cpu === undefined ? "unknown" : percent(cpu)} />
        <Meter
          label="Memory"
          {...(latest?.memory_used_bytes === undefined
            ? { value: 0, max: memory, text: bytes(memory) }
            : of(latest.memory_used_bytes, memory))}
        />
        <Meter
          label="Disk"
          {...of(latest?.disk_used_bytes ?? disk - (machine.disk_free_bytes ?? 0), disk)}
          tone={latest?.disk_nearly_full ? "bad" : undefined}
        />
      </div>
      <Signs machine={machine} latest={latest} />
    </>
  );
}
