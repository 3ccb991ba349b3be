// The state and the ports of an office PC, in words. Pure.
import type { Shown } from "../../lib/states.ts";

export const REMOTE_DESKTOP = 3389;

export function pcState({ online, problem }: { online?: boolean; problem?: string }): Shown {
  if (online) return { tone: "good", word: "Online" };
  return problem ? { tone: "warn", word: "Unreachable" } : { tone: "quiet", word: "Not answering" };
}

export const portsText = (ports: number[]): string =>
  ports.map((port) => (port === REMOTE_DESKTOP ? `${port} (Remote Desktop)` : port)).join(", ") || "none";

/** Returns undefined unless the text is a list of port numbers. */
export function parsePorts(text: string): number[] | undefined {
  const words = text.split(/[\s,]+/).filter(Boolean);
  const valid = words.length > 0 && words.every((word) => /^[1-9]\d{0,4}$/.test(word) && Number(word) <= 65535);
  return valid ? words.map(Number) : undefined;
}
