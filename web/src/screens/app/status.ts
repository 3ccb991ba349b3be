// The status that an app reports at /v1/vms/VM/app, and its presentation in the web UI. Pure.
import type { Answer, AppAction, AppEntry, AppFact, AppFailure, AppField, AppJob, AppValue } from "../../api/schema.ts";
import { bytes, dateTime } from "../../lib/format.ts";

export type Access = "none" | "read" | "write";
export type Permissions = NonNullable<AppEntry["rights"]>;
export type FieldValue = AppValue | Permissions;
export type FieldValues = Partial<Record<string, FieldValue>>;

export type Named = AppStatus["people"][number];

export type Fact = AppFact;

export type Entry = AppEntry;

export type ActionField = AppField;

export type FileFailure = AppFailure;

export type Job = AppJob;

export type AppStatus = Answer<"vm_app">;

export const ACCESS_WORDS: Record<Access, string> = { none: "No access", read: "Read only", write: "Read and write" };
export const ACCESS_OPTIONS = Object.entries(ACCESS_WORDS) as [Access, string][];
export const SUSPENDED_HINT = "No access while this login is suspended.";
/** These actions return further pages of a job's lists, so they have no buttons. */
export const LIST_ACTIONS = { failures: "import-failures", notes: "import-notes" };

export const isActive = ({ state }: Job): boolean => state === "running" || state === "waiting";

export function factText({ type, value = "" }: Fact): string {
  if (typeof value !== "number") return String(value);
  if (type === "time") return value > 0 ? dateTime(1000 * value) : "Never";
  return type === "bytes" ? bytes(value) : value.toLocaleString("en");
}

/** A recipe may omit any label. */
export const labelOf = ({ name, label }: { name: string; label?: string }): string => label ?? name;
export const choiceOptions = ({ choices = [] }: ActionField): [string, string][] =>
  choices.map(({ value, label }) => [value, label ?? value]);

export const factRows = (facts: readonly Fact[] = []): [string, string][] => facts.map((fact) => [labelOf(fact), factText(fact)]);
export const factsLine = (facts: readonly Fact[] = []): string =>
  factRows(facts)
    .map((row) => row.join(": "))
    .join(" · ");

export function progressText({ done = 0, total = 0, unit = "" }: Job): string {
  if (total === 0) return "";
  return unit === "bytes" ? `${bytes(done)} of ${bytes(total)}` : `${done} of ${total} ${unit}`.trim();
}

/** Unless it is overridden, a person's access is the higher of their own permission and the permission for everyone. */
export function accessOf(entry: Entry, person: string): Access {
  const override = entry.overrides?.[person];
  if (override) return override as Access;

  const given = [entry.everyone, entry.rights?.[person]];
  if (entry.person === person || given.includes("write")) return "write";
  return given.includes("read") ? "read" : "none";
}

/** The names of the person's teams that have a permission for this entry. */
export function grantingTeams({ teams = [] }: AppStatus, entry: Entry, person: string): string[] {
  return teams.filter(({ id, members }) => members.includes(person) && (entry.rights?.[id] ?? "none") !== "none").map(({ name }) => name);
}

/** The permissions that a person can have, which are never lower than everyone’s. */
export const accessOptions = (everyone: FieldValue | undefined): [Access, string][] =>
  ACCESS_OPTIONS.slice(
    Math.max(
      0,
      ACCESS_OPTIONS.findIndex(([access]) => access === everyone),
    ),
  );

export const factOf = ({ facts }: Pick<Entry, "facts">, wanted: string): Fact | undefined => facts?.find(({ name }) => name === wanted);
export const scanFolder = (entry: Entry): string | undefined => factOf(entry, "scans-to")?.value?.toString();

/** Each feature that a later recipe has added, with an action that only such a recipe offers. */
const ADDED_FEATURES = [
  ["folder-files", "browsing and downloading the current files"],
  ["folder-quota", "ransomware alerts, folder rollback, size limits, scanner logins and checks for damaged files"],
  ["password-choose", "permissions for teams, and passwords that people choose"],
  ["folder-log", "a log of who changed which file, and exemptions from the ransomware alarm"],
] as const;

/** What an upgrade of the shared folders would add. It is empty if they are up to date, or if the app has no folders. */
export function upgradeGains({ actions }: AppStatus): string[] {
  const offers = (wanted: string) => actions.some(({ name }) => name === wanted);
  return offers("folder-add") ? ADDED_FEATURES.filter(([action]) => !offers(action)).map(([, gain]) => gain) : [];
}

/** "Read and write: Anna · Read only: everyone" */
export function permissionsLine(entry: Entry, people: readonly Named[], teams: readonly Named[] = []): string {
  const teamNames = (access: Access) => teams.filter(({ id }) => entry.rights?.[id] === access).map(({ name }) => `team ${name}`);
  const names = (access: Access) => people.filter(({ id }) => accessOf(entry, id) === access).map(({ name }) => name);
  const everyone = names("none").length > 0 ? `everyone except ${names("none").join(", ")}` : "everyone";
  const having = (access: Access) => (entry.everyone === access ? [everyone] : [...teamNames(access), ...names(access)]);
  const given = (["write", "read"] as const).filter((access) => having(access).length > 0);
  return given.map((access) => `${ACCESS_WORDS[access]}: ${having(access).join(", ")}`).join(" · ") || "Nobody has access at the moment";
}

export function actionsOf(status: AppStatus, { actions = [] }: Entry | Job): AppAction[] {
  return status.actions.filter(({ name }) => actions.includes(name) && !Object.values(LIST_ACTIONS).includes(name));
}

/** The part of a status that one card shows. It includes only actions that do not apply to an entry or a job. */
export type Part = Pick<AppStatus, "facts" | "entries" | "actions" | "jobs">;
export type CardName = "address" | "folder" | "login" | "version" | "import" | "sync" | "scanner" | "scrub" | "exemption" | "other";

function cardOfKind(kind = ""): CardName {
  if (kind === "alarm") return "login"; // The login card does not list entries, and each alarm gets its own card.
  if (kind === "home" || kind === "removed") return "folder";
  if (kind === "scrub" || kind === "damaged") return "scrub";
  if (kind === "scanner" || kind === "address" || kind === "exemption") return kind;
  return kind === "folder" || kind === "login" || kind === "version" || kind === "import" ? kind : "other";
}

function cardOfFact({ name }: Fact): CardName {
  if (name === "windows-name" || name === "mdns-name") return "address";
  if (name === "flushes-writes") return "sync";
  if (name.startsWith("scrub-")) return "scrub";
  return /version|recycle/.test(name) ? "version" : "other";
}

/** Anything that has no dedicated card is assigned to "other", so that the status of a custom recipe is shown in full. */
export function partOf(status: AppStatus, card: CardName): Part {
  const bound = [...Object.values(LIST_ACTIONS), ...status.jobs.flatMap(({ actions = [] }) => actions)];
  return {
    facts: status.facts.filter((fact) => cardOfFact(fact) === card),
    entries: status.entries.filter((entry) => cardOfKind(scanFolder(entry) ? "scanner" : entry.kind) === card),
    actions: status.actions.filter(({ name, kind, entry }) => !entry && !bound.includes(name) && cardOfKind(kind) === card),
    jobs: status.jobs.filter((job) => cardOfKind(job.kind ?? actionsOf(status, job)[0]?.kind) === card),
  };
}

/** Whether the shared folders flush each write. Folders from an earlier release do not report this, and never flush. */
export function flushing(status: AppStatus): "yes" | "no" | "unable" {
  const [fact] = partOf(status, "sync").facts;
  if (fact === undefined) return "unable";
  return fact.value === "yes" ? "yes" : "no";
}

export const isEmpty = (part: Part): boolean => Object.values(part).every((items) => items.length === 0);

/** The fields that an action's form shows. The name is omitted if the action applies to a known entry or job. */
export function askedFields({ fields = [] }: AppAction, subject?: Entry | Job): ActionField[] {
  return fields.filter(({ name }) => subject === undefined || name !== "name");
}

/** Returns the entry's current value for a field of the form. */
export function presentValue({ name, type }: ActionField, subject?: Entry | Job): FieldValue | undefined {
  if (subject === undefined || "state" in subject) return undefined;
  if (type === "rights") return subject.rights;
  if (name === "everyone") return subject.everyone;

  const quota = name === "quota" && factOf(subject, name);
  if (quota) return factText(quota);
  return name === "new_name" ? subject.name : undefined;
}

export function defaultValue(field: ActionField): FieldValue {
  if (field.choose) return "";
  if (field.type === "flag") return field.default === true;
  return field.default ?? (field.type === "rights" ? {} : (field.choices?.[0]?.value ?? ""));
}

/** Omits the entry's unchanged values, so that submitting the form does not undo a change that was made elsewhere. */
export function fieldsToSend(action: AppAction, edits: FieldValues, subject?: Entry | Job): FieldValues {
  const sent: FieldValues = subject ? { name: subject.name } : {};
  for (const field of askedFields(action, subject)) {
    const present = presentValue(field, subject);
    const value = edits[field.name] ?? present ?? defaultValue(field);
    if (field.required || (value !== present && (value !== "" || present !== undefined))) sent[field.name] = value;
  }
  return sent;
}
