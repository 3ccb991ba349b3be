// Formats history entries for display. Pure.
import type { HistoryEntry, Via } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";
import type { Pool } from "../../store/pool.ts";
import { ACTIONS, APP_ACTIONS, IRREGULAR_VERBS, PATH_ACTIONS } from "./actions.ts";

/** "anna on ant, in the web UI" */
export function actor(who: string | undefined, via: Via | undefined, node: string): string {
  if (via === "pool") return `PPN (automatic) on ${node}`;
  if (via === "device") return `${who ?? "a device"}, a device connected through ${node}`;
  return `${who || "somebody"} on ${node}${via === "web" ? ", in the web UI" : ""}`;
}

const RESULTS: Record<HistoryEntry["result"], Shown> = {
  done: { tone: "good", word: "Done" },
  failed: { tone: "bad", word: "Failed" },
  cancelled: { tone: "quiet", word: "Cancelled" },
  running: { tone: "busy", word: "Running" },
  unknown: { tone: "quiet", word: "Result unknown" },
};

/** The device sent the request without its passkey. */
const isUnsigned = ({ error, via }: HistoryEntry): boolean => error?.code === "signature" && via === "device";

export const resultOf = (entry: HistoryEntry): Shown =>
  isUnsigned(entry) ? { tone: "warn", word: "Not approved" } : RESULTS[entry.result];

/** Omits each refusal that a passkey then approved, because the approved request has its own entry. */
export const withoutApproved = (entries: readonly HistoryEntry[]): HistoryEntry[] =>
  entries.filter((entry) => !(entry.approved && isUnsigned(entry)));

const CAUSES: Partial<Record<string, string>> = {
  invalid: "The request was invalid",
  unreachable: "A machine or a disk could not be reached",
  no_space: "A disk is full",
  timeout: "The request timed out",
  not_found: "It does not exist",
  exists: "It already exists",
  busy: "Other work was in progress",
  unauthorized: "The request was not permitted",
};

/** If an error's message might contain a secret, the history stores only its code. */
export function failureText(entry: HistoryEntry): string | undefined {
  const { error } = entry;
  if (error === undefined || isUnsigned(entry)) return undefined;
  return error.message ?? CAUSES[error.code] ?? `Error: ${error.code.replaceAll("_", " ")}`;
}

export type Names = Pick<Pool, "machines" | "joins" | "vms" | "tasks">;
export type Act = Pick<HistoryEntry, "action" | "subject" | "result" | "item" | "within_item">;

/** Replaces an ID with its name, or with "" if the name is unknown. The history cuts off the last digit of a machine's ID. */
function subjectName(subject: string, { machines, joins, vms, tasks }: Names): string {
  if (!/^([0-9a-f]{32,}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})$/.test(subject)) return subject;

  const named = [...machines, ...joins, ...vms].find(({ id }) => id.startsWith(subject));
  return named?.name ?? tasks.find(({ id }) => id === subject)?.subject ?? "";
}

function templateOf({ action, within_item }: Act): string | undefined {
  const own = (table: Record<string, string>, key: string) => (Object.hasOwn(table, key) ? table[key] : undefined);
  const appAction = /^app (.+)/.exec(action)?.[1];

  if (appAction === undefined) return own(ACTIONS, action);
  return (within_item ? own(PATH_ACTIONS, appAction) : undefined) ?? own(APP_ACTIONS, appAction);
}

function inTense(phrase: string, result: Act["result"]): string {
  const [verb = ""] = phrase.split(" ");
  const stem = verb.replace(/e$/, "");
  const [past, progressive] = IRREGULAR_VERBS[verb] ?? [`${stem}ed`, `${stem}ing`];
  const forms = {
    done: past,
    running: progressive,
    failed: `could not ${verb}`,
    cancelled: `asked to ${verb}`,
    unknown: `asked to ${verb}`,
  };

  return capital(forms[result] + phrase.slice(verb.length));
}

/** "Rolled back Projects". For an action that this release does not know, it returns the machine's own text. */
export function sentence(act: Act, names: Names): string {
  const subject = subjectName(act.subject, names);
  const template = templateOf(act);
  if (template === undefined) return `${capital(act.action.replace(/^app (.+)/, "$1 in"))} ${subject}`.trim();

  const values: Partial<Record<string, string>> = { subject, item: act.item };
  const fill = (_: string, key: string, otherwise: string) => values[key] || otherwise;
  return inTense(template, act.result).replace(/\{(subject|item):([^}]+)\}/g, fill);
}

export const entrySentence = (entry: HistoryEntry, names: Names): string =>
  sentence(isUnsigned(entry) ? { ...entry, result: "unknown" } : entry, names);

/** Returns the entry's note, unless it only repeats a name from the sentence. */
export const noteOf = ({ item, note }: HistoryEntry, text: string): string | undefined =>
  item !== undefined && note === item && text.includes(item) ? undefined : note;

export const entryText = (entry: HistoryEntry, names: Names): string =>
  [
    entrySentence(entry, names),
    entry.action,
    entry.subject,
    entry.note,
    actor(entry.who, entry.via, entry.node),
    resultOf(entry).word,
  ].join(" ");

export function dayName(unixMs: number, now: number): string {
  const day = (time: number) => new Date(time).toDateString();
  const yesterday = new Date(now).setDate(new Date(now).getDate() - 1);
  if (day(unixMs) === day(now)) return "Today";
  return day(unixMs) === day(yesterday) ? "Yesterday" : new Date(unixMs).toLocaleDateString("en", { dateStyle: "medium" });
}
