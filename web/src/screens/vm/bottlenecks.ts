// Describes a VM's waits, and what the daemon has found to slow it down. Pure.
import type { Latest } from "../../api/schema.ts";
import { milliseconds, percent } from "../../lib/format.ts";

type Bottleneck = "waits_for_cpu" | "at_cpu_limit" | "waits_for_disk" | "at_io_limit" | "shrunk";
export type Waits = Pick<Latest, "status" | "cpu_wait_percent" | "disk_wait_ms" | "disk_operations_per_s" | Bottleneck>;

const UNKNOWN = "Unknown";

const ADVICE: [Bottleneck, (node: string) => string][] = [
  ["waits_for_cpu", (node) => `This VM waits for a CPU, because ${node} is busy. Move it to another machine, or stop a busy VM.`],
  [
    "at_cpu_limit",
    (node) =>
      `This VM is using all of its CPUs. If it is too slow, give it more under More > Resize. If ${node} has no more, move it to a faster machine.`,
  ],
  [
    "waits_for_disk",
    (node) =>
      `This VM waits for a slow or busy disk. A replica, a backup or a disk check may be using it for a while. If this continues, limit the I/O of other VMs on ${node}, or move this VM to a faster disk.`,
  ],
  ["at_io_limit", () => "This VM is at its disk I/O limit. If it is too slow, raise the limit under More > Options."],
  ["shrunk", (node) => `This VM is shrunk, because ${node} is short of memory. It grows again if you move or stop another VM.`],
];

/** The last values of a silent machine would look current, so they count as unknown. */
const current = (waits: Waits | undefined): Partial<Waits> => (waits?.status === "ok" ? waits : {});

export function advice(waits: Waits | undefined, node: string): string[] {
  return ADVICE.filter(([bottleneck]) => current(waits)[bottleneck]).map(([, text]) => text(node));
}

export function waitFacts(waits: Waits | undefined): [name: string, value: string][] {
  const { cpu_wait_percent: cpu, disk_wait_ms: disk, disk_operations_per_s: operations, ...found } = current(waits);
  const yesNo = (value: boolean | undefined) => (value === undefined ? UNKNOWN : value ? "Yes" : "No");
  const noRequests = operations === undefined ? UNKNOWN : "No requests completed";
  return [
    ["Waiting for a CPU", cpu === undefined ? UNKNOWN : `${percent(cpu)} of the time`],
    ["Waiting for the disk", disk === undefined ? noRequests : `${milliseconds(disk)} per request`],
    ["Using all its CPUs", yesNo(found.at_cpu_limit)],
    ["At its I/O limit", yesNo(found.at_io_limit)],
    ["Shrunk", yesNo(found.shrunk)],
  ];
}
