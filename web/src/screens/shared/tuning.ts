// Converts a VM's priority and limits between a form and the API. Pure.
import type { Vm } from "../../api/schema.ts";
import { MIB } from "../../lib/format.ts";

/** How many of the API's units are one unit in the form. */
const UNITS = { priority: 1, min_memory_bytes: MIB, io_limit_bytes_per_s: MIB, iops_limit: 1 };

type Key = keyof typeof UNITS;
export type Tuning = Pick<Vm, Key>;
/** The values as typed. An empty field means 0, which is the default priority, no minimum, or no limit. */
export type TypedTuning = Record<Key, string>;

const KEYS = Object.keys(UNITS) as Key[];

const text = (value: number | undefined, unit: number): string => (value ? String(Number((value / unit).toFixed(3))) : "");

export const typedTuning = (tuning: Tuning): TypedTuning =>
  Object.fromEntries(KEYS.map((key) => [key, text(tuning[key], UNITS[key])])) as TypedTuning;

/** Returns only the values that the user edited. */
export function tuningChanges(before: Tuning, typed: TypedTuning): Tuning {
  const shown = typedTuning(before);
  const edited = KEYS.filter((key) => Number(typed[key]) !== Number(shown[key]));
  return Object.fromEntries(edited.map((key) => [key, Math.round(Number(typed[key]) * UNITS[key])]));
}

export function ioLimitsText({ io_limit_bytes_per_s: rate, iops_limit: operations }: Tuning): string {
  return [rate && `${text(rate, MIB)} MiB/s`, operations && `${String(operations)} operations/s`].filter(Boolean).join(", ");
}
