// Sums up a restore. Pure.
import type { RestoreItem } from "../../api/schema.ts";
import { count, list } from "../../lib/format.ts";
import type { Tone } from "../../lib/states.ts";

/** A restore has succeeded only if no VM is missing. Some settings can never be restored, so they do not count against it. */
export function outcome(items: readonly RestoreItem[], failed: boolean): { tone: Tone; title: string; text: string } {
  const done = items.filter(({ state }) => state === "done");
  const left = items.filter(({ state }) => state === "failed" || state === "unavailable");
  const vms = (some: RestoreItem[]) => some.filter(({ kind }) => kind === "vm").length;

  const parts = [
    ...(vms(done) > 0 ? [count(vms(done), "VM")] : []),
    ...(done.length > vms(done) ? [count(done.length - vms(done), "setting")] : []),
  ];
  const restored = parts.length > 0 ? `PPN restored ${list(parts)}.` : "Nothing was restored.";
  const text = left.length > 0 ? `${restored} What it could not restore is listed below.` : restored;

  if (failed) return { tone: "bad", title: "The restore is incomplete.", text };
  if (vms(left) > 0) return { tone: "warn", title: `The restore finished, but ${count(vms(left), "VM is", "VMs are")} missing.`, text };
  return { tone: "good", title: "The restore succeeded.", text };
}

function publicationText(text: string): string {
  const [name = "", kind] = text.split("/");
  if (kind === "internal") return `the internal domain ${name}`;
  return kind === undefined ? `the public domain ${name}` : `port ${text}`;
}

/** Explains the "old_ports" of a restored VM, which the web UI does not publish again. */
export function unpublishedText(oldPorts: string, name: string): string {
  const before = `At the time of the backup, the original VM published ${list(oldPorts.split(" ").map(publicationText))}.`;
  return `${before} Nothing is published for ${name}. You can publish it under Address on its page.`;
}
