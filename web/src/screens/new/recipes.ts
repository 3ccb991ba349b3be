// Converts the form for a new app into the command that creates it. Pure.
import { ApiError } from "../../api/client.ts";
import type { Failure } from "../../api/schema.ts";
import { GIB, MIB } from "../../lib/format.ts";
import { checkedName } from "../shared/names.ts";

/** The same as WEB_COMMAND_BODY_MAX in ppn-web. */
const BODY_MAX = 256 * 1024;
/** The folder in the guest that contains the Compose project. */
const PROJECT = "/srv/compose/";

export interface Recipe {
  name: string;
  title: string;
  description: string;
  memory_bytes: number;
  disk_bytes: number;
  web: boolean;
  compose: boolean;
  settings: { name: string; ask: string; default?: string; secret: boolean }[];
}

export interface AppForm {
  name: string;
  domain: string;
  /** "internal", "public", or "" to leave the VM's domains as they are. */
  audience: string;
  node: string;
  emulation: boolean;
  allowRented: boolean;
  /** In GiB. If empty, the recipe's default applies. */
  memory: string;
  disk: string;
  settings: Partial<Record<string, string>>;
  compose: string;
  env: string;
  /** An outbound rule for a new VM. */
  outbound: string;
}

export const DEFAULT_APP_FORM: AppForm = {
  name: "",
  domain: "",
  audience: "",
  node: "",
  emulation: false,
  allowRented: false,
  memory: "",
  disk: "",
  settings: {},
  compose: "",
  env: "",
  outbound: "",
};

/** The settings that `ppn up` prompts for on a terminal. Secrets are generated in the guest. */
export const askedSettings = ({ settings }: Recipe): Recipe["settings"] =>
  settings.filter((one) => !one.secret && (one.ask !== "" || one.default === undefined));

const size = (gib: string) => (gib.trim() === "" ? "" : `${Math.round((Number(gib) * GIB) / MIB)}M`);

export function upCommand(recipe: Recipe, form: AppForm): [name: string, fields: object] {
  const domain = form.domain
    .trim()
    .toLowerCase()
    .replace(/^https?:\/\/|\/$/g, "");
  const shared = {
    name: checkedName(form.name),
    domain,
    ...(domain && form.audience && { [form.audience]: true }),
    node: form.node,
    emulation: form.emulation,
    ...(form.allowRented && { allow_rented: true }),
    memory: size(form.memory),
    disk: size(form.disk),
  };
  if (!recipe.compose)
    return [
      "up",
      { ...shared, recipe: recipe.name, settings: Object.fromEntries(Object.entries(form.settings).filter(([, value]) => value)) },
    ];
  const outbound = form.outbound.trim();
  const fields = { ...shared, compose: form.compose, env: form.env, ...(outbound && { outbound }) };
  if (form.compose.trim() === "") throw new ApiError("invalid", "The Compose file is missing. Choose a file or paste its contents.");
  if (new TextEncoder().encode(JSON.stringify(fields)).length > BODY_MAX)
    throw new ApiError("too_big", "These files are larger than 250 KiB. Check that you have chosen the right ones.");
  return ["up-compose", fields];
}

/** Notepad and PowerShell may save UTF-16. The decoder drops a byte order mark. */
export function textOf(bytes: Uint8Array): string {
  return new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8").decode(bytes);
}

/** `ppn up` indents the guest's output. */
const isGuests = (line: string) => line.startsWith("  ");

/**
 * Separates the cause of a failure from the guest's output, which precedes it. Any earlier lines are dropped, because they are
 * notes or the end of a line that ppn-web has truncated.
 */
export function explain({ code, message, next, other }: Failure): { error: Failure; guest: string } {
  const lines = message.split("\n");
  const end = lines.map(isGuests).lastIndexOf(true) + 1;
  if (end === lines.length) return { error: { code, message, next, other }, guest: "" };
  return {
    error: { code, message: lines.slice(end).join("\n"), next, other },
    guest: lines
      .filter(isGuests)
      .map((line) => line.slice(2))
      .join("\n"),
  };
}

export interface DryRun {
  changes: string[];
  /** The paths of the files that would be removed from the guest. */
  removed?: string[];
  files?: { path: string }[];
  web_port?: number;
}

export function summary({ files = [], web_port }: DryRun): string {
  const sent = files.length > 0 ? `Files to copy to the VM: ${files.map(({ path }) => path).join(", ")}.` : "";
  return [sent, web_port ? `HTTPS is forwarded to port ${web_port}.` : ""].join(" ").trim();
}

/** Returns the results of a dry run that the user should see before anything is changed. */
export function warnings({ removed = [] }: DryRun, notes: string): string[] {
  const gone = removed.filter((path) => path.startsWith(PROJECT)).map((path) => path.slice(PROJECT.length));
  const [first, second] = gone.filter((name) => name !== ".env");
  return [
    gone.includes(".env") && "This removes the app’s current .env file, including its passwords. To keep the file, choose it again here.",
    first !== undefined &&
      `This removes ${first}${second ? " and other files" : ""}, which the web UI cannot upload. ` +
        "To keep all of the app’s files, make this change with ppn up instead.",
    ...notes.split("\n"),
  ].filter((text): text is string => Boolean(text));
}

/** Returns what `ppn up` printed after the guest's output, such as why a port was not published. */
export function lastWords(notes: string): string {
  const lines = notes.split("\n");
  const end = lines.map(isGuests).lastIndexOf(true) + 1;
  return end === 0 ? "" : lines.slice(end).join("\n").trim();
}
