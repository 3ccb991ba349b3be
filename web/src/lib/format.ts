// Formats numbers, times and lists for display.
import { offsetIfRepeated } from "./zones.ts";
import type { Failure } from "../api/schema.ts";

export const MIB = 2 ** 20;
export const GIB = 2 ** 30;

/** "512 MiB", "1.5 GiB", "20 GiB" */
export function bytes(count: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; count >= 1023.5 && unit < units.length - 1; unit++) count /= 1024;
  return `${count < 10 && unit > 0 ? Number(count.toFixed(1)) : Math.round(count)} ${units[unit] ?? ""}`;
}

export const rate = (bytesPerSecond: number): string => `${bytes(bytesPerSecond)}/s`;
export const percent = (value: number): string => `${Math.round(value)}%`;
/** "0.25 ms", "4.5 ms", "120 ms" */
export const milliseconds = (ms: number): string => `${ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms)} ms`;

const numbers = new Intl.NumberFormat("en");

/** "1 VM", "1,200 VMs" */
export function count(number: number, one: string, many = `${one}s`): string {
  return `${numbers.format(number)} ${number === 1 ? one : many}`;
}

/** "40 s", "5 min", "3 h", "2 days" */
export const duration = (ms: number): string => rounded(ms, Math.round);

/** Rounds up, for statements such as "at most 2 h old". */
export const durationAtMost = (ms: number): string => rounded(ms, Math.ceil);

function rounded(ms: number, round: (value: number) => number): string {
  const seconds = Math.max(0, round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 5370) return `${round(seconds / 60)} min`;
  if (seconds < 171000) return `${round(seconds / 3600)} h`;
  return `${round(seconds / 86400)} days`;
}

/** In the API, a time of 0 means never. */
export function ago(unixMs: number | undefined, now: number): string {
  if (unixMs === undefined || unixMs === 0) return "never";
  return now - unixMs < 10_000 ? "just now" : `${duration(now - unixMs)} ago`;
}

export const clock = (unixMs: number): string => new Date(unixMs).toLocaleTimeString([], { timeStyle: "short" }) + offsetIfRepeated(unixMs);
export const dateTime = (unixMs: number): string =>
  new Date(unixMs).toLocaleString([], { dateStyle: "medium", timeStyle: "short" }) + offsetIfRepeated(unixMs);

/** "a, b and c", or "a, b and 7 more" */
export function list(names: readonly string[], most = 3): string {
  const shown = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1) ?? ""}`;
}

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
/** Capitalises the text unless it starts with a command, which must be typed exactly as shown. */
export const sentenceStart = (text: string): string => (/^(sudo|ppn)\b/.test(text) ? text : capital(text));

/** General advice for error messages that do not suggest a next step. */
const STEPS: Partial<Record<string, string>> = {
  busy: "Try again in a moment.",
  timeout: "Before trying again, check Activity to see whether the action completed.",
  invalid: "Correct your input and try again.",
  not_found: "It may have been removed in the meantime.",
};

export function nextStep({ code, message, next }: Failure): string {
  return causeAndStep(message)[1] || (next ? "" : (STEPS[code] ?? ""));
}

/** Splits a message from the daemon, which has the form "cause; next step" or "Cause. Next step." */
export function causeAndStep(message: string): [cause: string, step: string] {
  const cut = /[;.]\s+|\n/.exec(message);
  if (cut === null) return [message, ""];
  return [`${message.slice(0, cut.index).replace(/\.$/, "")}.`, message.slice(cut.index + cut[0].length).trim()];
}
