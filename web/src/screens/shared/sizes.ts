import type { DiskUsage, Problem, Vm } from "../../api/schema.ts";
import { GIB, MIB } from "../../lib/format.ts";
import type { Tone } from "../../lib/states.ts";

export interface Size {
  vcpus: number;
  memory_bytes: number;
  /** If 0, the node chooses the size. */
  disk_bytes: number;
}

/** The values as typed. Memory and disk are in GiB, unless `memoryInMib` is set. */
export interface TypedSize {
  cpus: string;
  memory: string;
  disk: string;
  memoryInMib?: boolean;
}

export const gibText = (bytes: number): string => String(Number((bytes / GIB).toFixed(4)));
export const gibBytes = (text: string): number => Math.round((Number(text) * GIB) / MIB) * MIB;

/** Memory is shown in MiB unless it is a round number of GiB, because nobody recognises 192 MiB as 0.1875. */
export function typedSize({ vcpus, memory_bytes: memory, disk_bytes: disk }: Size): TypedSize {
  const memoryInMib = memory < GIB || memory % (GIB / 2) !== 0;
  return {
    cpus: String(vcpus),
    memory: memoryInMib ? String(Math.round(memory / MIB)) : gibText(memory),
    disk: gibText(disk),
    memoryInMib,
  };
}

export const readSize = (typed: TypedSize): Size => ({
  vcpus: Number(typed.cpus),
  memory_bytes: typed.memoryInMib ? Math.round(Number(typed.memory)) * MIB : gibBytes(typed.memory),
  disk_bytes: gibBytes(typed.disk),
});

/** Returns only the values that the user edited. A size that the form merely rounded does not count as a change. */
export function sizeChanges(before: Size, typed: TypedSize): Partial<Size> {
  const shown = readSize(typedSize(before));
  return Object.fromEntries(Object.entries(readSize(typed)).filter(([key, value]) => value !== shown[key as keyof Size]));
}

export const DATA_DISKS_MAX = 7;

/** Returns the full list of sizes, or nothing if it is unchanged. A disk whose field was not edited keeps its exact size. */
export function dataDiskChanges(before: number[], typed: string[]): { data_disks?: number[] } {
  const sizes = typed.map((text, index) => {
    const old = before[index];
    return old !== undefined && Number(text) === Number(gibText(old)) ? old : gibBytes(text);
  });
  return sizes.some((size, index) => size !== before[index]) ? { data_disks: sizes } : {};
}

export const usedPercent = ({ used_bytes: used, total_bytes: total }: DiskUsage): number =>
  total > 0 ? Math.floor((100 * used) / total) : 0;
export const usageTone = ({ level }: DiskUsage): Tone => (level === "full" ? "bad" : level === "nearly-full" ? "warn" : "busy");

/** Uses the size that the pool suggests, which is known to fit on the machines. Without a suggestion, adds 50%. */
export function proposedDisk(vm: Pick<Vm, "id" | "disk_bytes">, problems: readonly Problem[]): number {
  const step = problems.find(({ subject, next }) => subject.id === vm.id && next?.action === "grow-disk")?.next;
  const [, number, unit = ""] = /^([\d.]+)([MGT])/.exec(step?.arguments.size ?? "") ?? [];
  return number ? Number(number) * MIB * 1024 ** "MGT".indexOf(unit) : Math.ceil((1.5 * (vm.disk_bytes ?? 0)) / GIB) * GIB;
}
