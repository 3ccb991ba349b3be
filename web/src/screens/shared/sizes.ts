import { GIB, MIB } from "../../lib/format";

export interface Size {
  vcpus: number;
  memory_bytes: number;
  /** 0: the node chooses. */
  disk_bytes: number;
}

/** As typed: a count, and two numbers of GiB. */
export interface TypedSize {
  cpus: string;
  memory: string;
  disk: string;
}

const gibText = (bytes: number) => String(Number((bytes / GIB).toFixed(4)));
const gibBytes = (text: string) => Math.round((Number(text) * GIB) / MIB) * MIB;

export const typedSize = (size: Size): TypedSize => ({ cpus: String(size.vcpus), memory: gibText(size.memory_bytes), disk: gibText(size.disk_bytes) });
export const readSize = (typed: TypedSize): Size => ({ vcpus: Number(typed.cpus), memory_bytes: gibBytes(typed.memory), disk_bytes: gibBytes(typed.disk) });

/** Only what was changed: a size that the form rounded must not count as a wish. */
export function sizeChanges(before: Size, typed: TypedSize): Partial<Size> {
  const shown = readSize(typedSize(before));
  return Object.fromEntries(Object.entries(readSize(typed)).filter(([key, value]) => value !== shown[key as keyof Size]));
}
