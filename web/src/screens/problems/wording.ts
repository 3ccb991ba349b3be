// Chooses the text for a problem, and fills it from the problem's data. Pure.
import type { Problem, Step } from "../../api/schema.ts";
import { capital, list, sentenceStart } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { mentions } from "../../lib/message.ts";
import type { Shown } from "../../lib/problems.ts";
import { controlFor, isButton, type Reader, type StepControl } from "../../lib/steps.ts";
import type { Pool } from "../../store/pool.ts";
import { subjectLink } from "./rows.ts";
import { spaceText } from "./space.ts";
import type { Condition, Text } from "./text.ts";
import { TEXTS } from "./texts/index.ts";

/** A paragraph of the details. The controls of its steps follow it. */
export interface Detail {
  text: string;
  steps: Step[];
}

export interface Wording {
  title: string;
  says: string;
  button?: StepControl;
  details: Detail[];
}

/** Stand in for a value that the machine did not send. Any other value must be inside []. */
export const UNKNOWN: Partial<Record<string, string>> = {
  cause: "something is wrong",
  channel: "a channel",
  copy_node: "another machine",
  device: "the device",
  devices: "the affected devices",
  domain: "a domain",
  endpoint: "the relay’s new address",
  folder: "PPN’s state directory",
  holder: "another machine",
  interface: "PPN’s network interface",
  name: "this machine",
  node: "its machine",
  offset: "out of step with",
  other_node: "another machine",
  other_vm: "another VM",
  package: "the missing package",
  place: "a backup destination",
  port: "(unknown)",
  rule: "traffic to the relay’s ports",
  vm: "a VM",
  vms: "its VMs",
  what: "a setting",
  zone: "the pool’s time zone",
};

/** The values that quote the machine, and how the details introduce them. */
const REPORTS = { cause: "PPN reports: ", reason: "PPN reports: ", detail: "PPN reports: ", change: "", sentence: "", advice: "" };

/** These steps can lose data or lock a machine out, so they become a problem's button only if its text asks for that. */
export const DRASTIC = [
  "delete-from-trash",
  "keep-current",
  "kill",
  "no-sync",
  "remove",
  "remove-lost",
  "remove-replica",
  "revoke",
  "start-anyway",
];

function matches({ severity, subject, next, other, has, is }: Condition, problem: Problem): boolean {
  const agrees = (wanted: string | undefined, actual: string | undefined) => wanted === undefined || wanted === actual;

  return (
    agrees(severity, problem.severity) &&
    agrees(subject, problem.subject.type) &&
    agrees(next, problem.next?.action) &&
    agrees(other, problem.other?.action) &&
    (has === undefined || problem.values[has] !== undefined) &&
    (is === undefined || [problem.values[is[0]]].flat().includes(is[1]))
  );
}

export function textOf(problem: Shown): Text | undefined {
  const entry = Object.hasOwn(TEXTS, problem.code) && !problem.withoutData ? TEXTS[problem.code] : undefined;
  return entry && { ...entry, ...entry.cases?.find(({ when }) => matches(when, problem)) };
}

function valueOf(key: string, { subject, values }: Problem, pool: Pool): string | undefined {
  const vmName = (name: string) => displayName(pool.vms.find((vm) => vm.name === name) ?? { name });
  if (key === "name") return (subject.type === "vm" ? vmName(subject.name) : subject.name) || undefined;

  if (key === "vms" && values.vms) {
    // The machine shortens a long list, but `count` includes every VM.
    const unnamed = typeof values.count === "number" ? values.count - values.vms.length : 0;
    const names = values.vms.map(vmName);
    return unnamed > 0 ? `${names.slice(0, 2).join(", ")} and ${Math.max(names.length - 2, 0) + unnamed} more` : list(names);
  }

  const value = values[key];
  if (Array.isArray(value)) return list(value.map(String));
  if (typeof value === "string") return key === "vm" ? vmName(value) : value;
  return typeof value === "number" ? String(value) : undefined;
}

const PLACEHOLDER = /\{(\w+)\}/g;
export const placeholders = (template: string): string[] => [...template.matchAll(PLACEHOLDER)].map(([, key = ""]) => key);

function fill(template: string, value: (key: string) => string | undefined): string {
  const complete = (part: string) => placeholders(part).every((key) => value(key) !== undefined);

  return template
    .replace(/\[(.*?)\]/g, (_, part: string) => (complete(part) ? part : ""))
    .replace(PLACEHOLDER, (_, key: string, at: number) => value(key) ?? (at === 0 ? capital(UNKNOWN[key] ?? "") : (UNKNOWN[key] ?? "")))
    .replace(/\.\.$/, ".")
    .trim();
}

const asSentence = (text: string): string => text.replace(/([^.!?])$/, "$1.");

/** For a code that is newer than this web UI, and for a machine that is too old to send values. */
function machinesText({ title, text, subject }: Problem): Pick<Text, "title" | "says"> {
  const startsWithName = subject.name !== "" && text.startsWith(subject.name);
  return { title, says: asSentence(startsWithName ? text : sentenceStart(text)) };
}

/** Returns the step that becomes the problem's button. */
function mainStep(problem: Problem, choice: Text["button"], reader: Reader): Step | undefined {
  const step = choice === "subject" ? undefined : problem[choice ?? "next"];
  if (!step || (choice === undefined && DRASTIC.includes(step.action))) return undefined;
  return isButton(controlFor(step, reader, problem)) ? step : undefined;
}

function quotes(problem: Problem, text: Text | undefined): string[] {
  if (!text) return [sentenceStart(problem.fix)];

  return Object.entries(REPORTS).map(([key, lead]) => {
    const value = problem.values[key];
    if (typeof value !== "string" || placeholders(text.says).includes(key)) return "";
    return lead ? lead + value : sentenceStart(value);
  });
}

export function wordingOf(problem: Shown, reader: Reader): Wording {
  const text = textOf(problem);
  const say = (template = "") => fill(template, (key) => valueOf(key, problem, reader.pool));
  const main = mainStep(problem, text?.button, reader);
  const steps = [problem.next, problem.other].filter((step) => step !== undefined);

  const quoted = quotes(problem, text)
    .filter(Boolean)
    .map((quote) => ({ text: asSentence(quote), steps: steps.filter((step) => mentions(quote, step)) }));

  // A step such as "switch on n3" is not a control, and the sentence has already said it.
  const remaining = steps
    .filter((step) => step !== main && step.command !== step.without_shell)
    .map((step) => ({ step, lead: say(step === problem.next ? text?.next : text?.other) }))
    .filter(({ step, lead }) => lead !== "" || !quoted.some((quote) => quote.steps.includes(step)))
    .map(({ step, lead }) => ({ text: lead, steps: [step] }));

  const background = [say(text?.more), text ? spaceText(problem) : ""].filter(Boolean).map((one) => ({ text: one, steps: [] }));

  return {
    ...(text ? { title: say(text.title), says: say(text.says) } : machinesText(problem)),
    button: main ? controlFor(main, reader, problem) : subjectLink(problem, reader.pool),
    details: [...quoted, ...background, ...remaining],
  };
}
