// Describes the release feed and the release that it offers. Pure.
import type { Feed, FeedRelease, Machine, PackageChange } from "../../api/schema.ts";
import { count, list } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";
import { isPinned, isSealed } from "../shared/sealing.ts";

const STATES: Partial<Record<string, Shown>> = {
  none: { tone: "warn", word: "No valid feed" },
  unused: { tone: "quiet", word: "No machine runs PPN OS" },
  current: { tone: "good", word: "Up to date" },
  downloading: { tone: "busy", word: "Downloading" },
  ready: { tone: "busy", word: "Awaiting approval" },
  withdrawn: { tone: "quiet", word: "Release withdrawn" },
  approved: { tone: "good", word: "Approved" },
};

/** An error takes precedence over the state, which comes from the last valid feed and may be long out of date. */
export function feedState({ state, checking, error }: Feed): Shown {
  if (checking && state !== "downloading") return { tone: "busy", word: "Checking" };
  if (error) return { tone: "warn", word: "Has a problem" };
  return STATES[state] ?? { tone: "quiet", word: "Unknown" };
}

/** Returns the new release that is awaiting approval, if any. Only Settings also shows a withdrawn release. */
export const offerOf = (feed: Feed | undefined, withdrawn = false): FeedRelease | undefined =>
  feed?.state === "ready" || feed?.state === "downloading" || (withdrawn && feed?.state === "withdrawn") ? feed.release : undefined;

/** The form's initial values. They are empty unless an admin has signed them, because submitting the form would sign them. */
export const proposed = (feed: Feed | undefined): { url: string; key: string } =>
  feed && feed.error?.code !== "unconfirmed" ? { url: feed.url, key: feed.key } : { url: "", key: "" };

/** Joins the lines of each changelog item. They are wrapped at 80 columns, and a phone would wrap each line again. */
export const unwrapped = (notes: string): string =>
  notes.trim().replace(/^ *[-*] .*(\n +[^-*\s].*)+/gm, (item) => item.replace(/\n +/g, " "));

/** The packages that owners are likely to recognise. They are listed first, in this order. */
const KNOWN = [
  [/^ppn$/, "PPN"],
  [/^linux-image-/, "the Linux kernel"],
  [/^qemu-/, "QEMU"],
  [/-microcode$/, "CPU microcode"],
] as const;

export function knownFirst(changes: readonly PackageChange[]): PackageChange[] {
  const rank = ({ name }: PackageChange) => {
    const at = KNOWN.findIndex(([pattern]) => pattern.test(name));
    return at < 0 ? KNOWN.length : at;
  };
  return [...changes].sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, "en"));
}

export function changesText(changes: readonly PackageChange[] | undefined): string {
  if (changes === undefined) return "Package changes are unknown, because no machine has reported its installed packages.";
  if (changes.length === 0) return "No package versions change.";
  const known = KNOWN.filter(([pattern]) => changes.some(({ name }) => pattern.test(name))).map(([, words]) => words);
  const among = known.length === 0 ? "" : `${changes.length > known.length ? ", including" : ":"} ${list(known, KNOWN.length)}`;
  return count(changes.length, "package changes", "packages change") + among;
}

/** Explains why approving a release here is not enough for the sealed machines. `closed` is why this device has no authority. */
export function sealedWarning(machines: readonly Machine[], closed: string | undefined): string | undefined {
  if (!machines.some(isPinned)) return undefined;
  if (closed !== undefined) return `You cannot approve releases for sealed machines from here. ${closed}`;
  if (machines.some((machine) => machine.admin_key && isSealed(machine))) return undefined;
  return "The sealed machines will ask for a second approval, because none of them has the admin key.";
}
