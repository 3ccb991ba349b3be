// The daemon's advice names commands of ppn. Where a screen does the same, the page leads there instead. Pure.
import { href } from "./route";

export interface Way {
  button: string;
  href: string;
}

const LISTS = new Map<string, [button: string, ...route: string[]]>([
  ["ps", ["See VMs", "vms"]],
  ["ls", ["See VMs", "vms"]],
  ["nodes", ["See machines", "machines"]],
  ["joins", ["See machines", "machines"]],
  ["tasks", ["See activity", "activity"]],
  ["history", ["See activity", "activity"]],
  ["backups", ["See backups", "backups"]],
  ["trash", ["See the trash", "settings", "trash"]],
  ["image ls", ["See images", "settings", "images"]],
  ["encryption", ["See encryption", "settings", "encryption"]],
]);

/** The commands that take one name: its screen, and what to do there. */
const NAMED = new Map<string, [screen: string, purpose: string]>([
  ["show", ["vms", ""]],
  ["snapshots", ["vms", ""]],
  ["logs", ["vms", " to see its console"]],
  ["console", ["vms", " to use its console"]],
  ["start", ["vms", " to start it"]],
  ["stop", ["vms", " to shut it down"]],
  ["restart", ["vms", " to restart it"]],
  ["move", ["vms", " to move it"]],
  ["protect", ["vms", " to see to its copy"]],
  ["why", ["machines", ""]],
  ["uncordon", ["machines", " to let it take VMs"]],
]);

/** Only a command that is a whole clause, and has no options, can be replaced without harm to its sentence. */
const CLAUSE = /(^|[:;.] )(?:[Ss]ee |use: )?`?[Pp]pn ([a-z]+)(?: ([a-z0-9][a-z0-9-]*))?`?(?=$|;|\.(?: |$))/g;

function wayOf(verb: string, name: string | undefined): Way | undefined {
  const [button, ...route] = LISTS.get(name === undefined ? verb : `${verb} ${name}`) ?? [];
  if (button !== undefined) return { button, href: href(...route) };
  const [screen, purpose = ""] = NAMED.get(verb) ?? [];
  return screen === undefined || name === undefined ? undefined : { button: `Open ${name}${purpose}`, href: href(screen, name) };
}

/** The text in pieces, with a way in place of each command that has one. */
export function withWays(text: string): (string | Way)[] {
  const parts: (string | Way)[] = [];
  let done = 0;
  for (const { 0: whole, 1: before = "", 2: verb = "", 3: name, index } of text.matchAll(CLAUSE)) {
    const way = wayOf(verb, name);
    if (way === undefined) continue;
    parts.push(text.slice(done, index) + before, way);
    done = index + whole.length;
  }
  return [...parts, text.slice(done).replace(/^\.$/, "")].filter((part) => part !== "");
}
