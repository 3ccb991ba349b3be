// The daemon's advice names commands of ppn. Where a screen does the same, the page leads there instead. Pure.
import { href } from "./route";

export interface Way {
  button: string;
  href: string;
}

/** The commands for which the name of a screen stands: that name, and the route. */
const PLACES: [commands: string, place: string, ...route: string[]][] = [
  ["status", "Home"],
  ["ps|ls|show|snapshots", "VMs", "vms"],
  ["nodes|joins|why|rights|invites|admins", "Machines", "machines"],
  ["doctor", "Checks", "machines"],
  ["upgrade", "PPN OS", "machines"],
  ["tasks|tasks wait|history", "Activity", "activity"],
  ["log", "Signed log", "activity", "log"],
  ["backups|backup --off|backup --keep", "Backups", "backups"],
  ["trash|trash restore|trash empty", "Trash", "settings", "trash"],
  ["image ls|image rm", "Images", "settings", "images"],
  ["devices|device add|device rm|device may|people|person change", "Devices", "settings", "devices"],
  ["alerts", "Alerts", "settings", "alerts"],
  ["encryption", "Encryption", "settings", "encryption"],
  ["sealing", "Sealed machines", "settings", "encryption"],
];

/** The commands that do something: what the page calls that, and the route. A name is appended to "vms" and "machines" alone. */
const ACTIONS: typeof PLACES = [
  ["run|up|image pull", "New VM", "new"],
  ["start", "Start", "vms"],
  ["stop", "Stop", "vms"],
  ["restart", "Restart", "vms"],
  ["update", "Update", "vms"],
  ["thaw", "Thaw", "vms"],
  ["logs|console", "Console", "vms"],
  ["move", "Move", "vms"],
  ["protect", "Protect", "vms"],
  ["rename", "Rename", "vms"],
  ["change", "Change", "vms"],
  ["clone", "Clone", "vms"],
  ["eject", "Eject", "vms"],
  ["encrypt", "Encrypt", "vms"],
  ["publish", "Publish", "vms"],
  ["unpublish", "Unpublish", "vms"],
  ["rm", "Remove", "vms"],
  ["takeover", "Take over", "machines"],
  ["drain", "Move VMs off", "machines"],
  ["uncordon", "Uncordon", "machines"],
  ["reboot", "Reboot", "machines"],
  ["revoke", "Revoke", "machines"],
  ["enroll|invite|admit", "Add a machine", "machines", ""],
  ["tasks cancel", "Cancel the task", "activity"],
  ["backup", "Back up", "backups"],
  ["backup --new-keys", "Add the place again", "backups"],
  ["prove", "Prove", "backups"],
  ["restore", "Restore", "backups"],
  ["image add", "Add an image", "settings", "images"],
  ["vpn on", "Set up the VPN", "settings", "devices"],
  ["https on|https new-root", "HTTPS", "settings", "https"],
  ["alerts test", "Test the channel", "settings", "alerts"],
  ["unlock", "Unlock a machine", "settings", "encryption"],
];

/** The options for which those screens have a field. A command with any other stays a command. */
const OPTIONS = /^--(allow-rented|domain|forget|help|iso|isolation|keep|lost|may|name|new-key|new-keys|no-node|node|off|on|shut-down|stopped|via|windows)$/;

/** Only its words tell where a command ends and its sentence goes on. A test finds those that are missing here. */
const ENDS = "afterwards|and|brings|gives|has|in|lists|on|or|printed|prints|says|shows|still|takes|them|there|tries|waits|when|whether|while|with(?! --)|works";
const WORD = `(?!(?:${ENDS})(?![\\w-]))[\\w-]+(?:[.:/@=,][\\w-]+)*`;
const COMMAND = new RegExp(`(\\b[Ss]ee |\\b[Rr]un(?=:? ))?(:? )?(["\`]?)\\b(?:[Ss]udo )?[Pp]pn (?:help )?((?:encryption|https|vpn) on\\b|${WORD})((?: ${WORD})*)\\3`, "g");

/** The page cannot choose the machine on which a command is given, and on another one it may hit another VM. */
const AT_ONE_MACHINE = /Here, ppn |ppn [a-z ]+"? (here|on its machine|on that machine)\b/;

/** What stands before the end of a name such as web.ppn, before a command that is only told of, and before an enroll that adds no machine. */
const NO_ADVICE = /([./-]|\b(its|ran|upgrade that machine:) `?)$/;

const rowOf = (command: string) => [...PLACES, ...ACTIONS].find(([commands]) => commands.split("|").includes(command));

function wayOf(verb: string, words: string[], openVm: string | undefined): Way | undefined {
  const options = words.filter((word) => word.startsWith("-"));
  const row = [...words.slice(0, 1), ...options].map((word) => rowOf(`${verb} ${word}`)).find(Boolean) ?? rowOf(verb);
  const changes = verb === "encryption" ? words.length > 0 : verb === "sealing" ? words[0] === "on" : verb === "rights" && words.length > 1;
  if (row === undefined || changes || !options.every((option) => OPTIONS.test(option))) return undefined;
  const [, label, ...route] = row;
  const shows = PLACES.includes(row);
  const takesName = ["vms", "machines"].includes(route.join("/"));
  const [name, second] = words.filter((word, at) => takesName && /^[a-z0-9][a-z0-9-]*$/.test(word) && !/^--(?!lost)/.test(words[at - 1] ?? ""));
  if (name === undefined) return { button: label, href: href(...route.filter(Boolean), ...(route[0] === "vms" && !shows && openVm ? [openVm] : [])) };
  const button = shows ? `Open ${name}` : label === "Console" ? `Console of ${name}` : `${label} ${name}`;
  return { button: verb === "move" && second ? `${button} to ${second}` : button, href: href(...route, name) };
}

/** The text in pieces, with a way in place of each command that has one. A command that names no VM is about `openVm`. */
export function withWays(text: string, openVm?: string): (string | Way)[] {
  const parts: (string | Way)[] = [];
  let done = 0;
  for (const { 0: whole, 1: lead = "", 2: gap = "", 3: quote = "", 4: verb = "", 5: words = "", index } of AT_ONE_MACHINE.test(text) ? [] : text.matchAll(COMMAND)) {
    const way = wayOf(verb, words.split(" ").slice(1), openVm);
    if (way === undefined || NO_ADVICE.test(text.slice(0, index) + lead + gap + quote)) continue;
    const said = lead.replace("Run", "Use").replace("run", "use").replace(/see /i, (see) => (way.button.startsWith("Open ") ? "" : see));
    parts.push(text.slice(done, index) + said + gap, way);
    done = index + whole.length;
  }
  return [...parts, text.slice(done).replace(/^\.$/, "")].filter((part) => part !== "");
}

/** Whether the text still sends its reader to a terminal. */
export const needsTerminal = (text: string): boolean => withWays(text).some((part) => typeof part === "string" && /\b(sudo|ppn) [a-z]|ppn-node --/.test(part));
