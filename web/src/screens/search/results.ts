// Finds VMs, machines, people, screens and settings by name. Pure.
import type { Person } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { search, vmText } from "../../lib/search.ts";
import { machineState, vmState } from "../../lib/states.ts";
import { type Pool, vmKey } from "../../store/pool.ts";

export const RESULTS_SHOWN = 12;

export interface Result {
  name: string;
  /** What the result is, such as "VM on attic, running". */
  kind: string;
  href: string;
  /** Other words that find it. */
  keywords: string;
}

const screen = (name: string, route: string, keywords: string): Result => ({ name, kind: "Screen", href: href(route), keywords });
const setting = (name: string, tab: string, keywords: string): Result => ({ name, kind: "Setting", href: href("settings", tab), keywords });

/** The keywords are what an owner would type without knowing PPN's term. */
export const DESTINATIONS: readonly Result[] = [
  screen("Home", "", "status problems risks overview"),
  screen("Folders", "folders", "shared files permissions download NAS"),
  screen("People", "people", "add a person users accounts logins passwords"),
  screen("VMs", "vms", "virtual machines servers apps"),
  screen("New VM", "new", "create add import install app server"),
  screen("Machines", "machines", "add a machine computers laptops nodes self-test"),
  screen("Backups", "backups", "back up schedule destination USB disk S3 recovery sheet"),
  screen("Recover", "recover", "restore undo lost deleted previous versions snapshots failover ransomware"),
  screen("Activity", "activity", "history log tasks"),
  setting("Devices", "devices", "add a device phones PCs passkey"),
  setting("VPN", "devices", "remote access WireGuard router"),
  setting("HTTPS", "https", "certificate TLS"),
  setting("Alerts", "alerts", "notifications email"),
  setting("Encryption", "encryption", "recovery phrase unlock sealed machines"),
  setting("Images", "images", "ISO templates"),
  setting("Releases", "releases", "updates upgrade version"),
  setting("Time zone", "time-zone", "clock"),
  setting("Trash", "trash", "removed deleted VMs"),
];

function candidates(pool: Pool, people: readonly Person[]): Result[] {
  const vms = pool.vms.map((vm) => ({
    name: displayName(vm),
    kind: `VM on ${vm.node}, ${vmState(vm).word.toLowerCase()}`,
    href: href("vms", vmKey(pool, vm)),
    keywords: vmText(vm),
  }));
  const machines = pool.machines.map((machine) => ({
    name: machine.name,
    kind: `Machine, ${machineState(machine).word.toLowerCase()}`,
    href: href("machines", machine.name),
    keywords: "",
  }));
  const persons = people.map(({ id, name }) => ({ name, kind: "Person", href: href("people", id), keywords: "" }));

  return [...DESTINATIONS, ...persons, ...machines, ...vms];
}

/** Ignores case and accents, so that "anna" finds "Änna". */
const fold = (text: string): string => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().trim();

/** Returns every match. Matches by name come first, so that a machine is not buried under the VMs that run on it. */
export function findResults(pool: Pool, people: readonly Person[], query: string): Result[] {
  const wanted = fold(query);
  const rank = (result: Result) => {
    const name = fold(result.name);
    return name === wanted ? 0 : name.startsWith(wanted) ? 1 : name.includes(wanted) ? 2 : 3;
  };
  const matches = search(candidates(pool, people), wanted, ({ name, kind, keywords }) => fold(`${name} ${kind} ${keywords}`));

  return [...matches].sort((one, other) => rank(one) - rank(other));
}
