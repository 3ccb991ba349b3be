// Converts the paths that each machine reports into the edges and positions on the map. Pure.
import type { Answer, Machine } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { isDown } from "../../lib/states.ts";

export type Path = PathRow["paths"][number];

export type PathRow = Answer<"paths">["nodes"][number];

export const RELAY_PORTS = "incoming UDP ports 51820-52077, and TCP ports 51820 and 443";
export const RELAY_HINT = `Forwards encrypted traffic between machines that cannot connect directly. A relay cannot read the traffic. Its firewall must allow ${RELAY_PORTS}.`;

/** Ordered from best to worst. */
export const KINDS = ["local", "direct", "relayed", "none"] as const;
export type Kind = (typeof KINDS)[number];
export const KIND_WORDS: Record<Kind, string> = { local: "Same network", direct: "Direct", relayed: "Through a relay", none: "No path" };

export interface Edge {
  a: string;
  b: string;
  kind: Kind;
  roundTripUs: number | undefined;
}

export function kindOf(path: string): Kind {
  if (path === "lan") return "local";
  if (path === "none") return "none";
  return path.startsWith("relayed") ? "relayed" : "direct";
}

export const roundTrip = (us: number): string => `${us < 9950 ? (us / 1000).toFixed(1) : Math.round(us / 1000)} ms`;

/** Returns an edge for each pair of running machines for which a path is reported. If the two disagree, the worse path is used. */
export function edgesOf(machines: readonly Machine[], rows: readonly PathRow[]): Edge[] {
  const up = new Set(machines.filter((machine) => !isDown(machine)).map((machine) => machine.name));
  const edges = new Map<string, Edge>();
  for (const { node, paths } of rows.filter((row) => up.has(row.node))) {
    for (const { to, path, round_trip_us: roundTripUs } of paths.filter((other) => up.has(other.to) && other.to !== node)) {
      const [a, b] = node < to ? [node, to] : [to, node];
      const known = edges.get(`${a} ${b}`);
      const kind = kindOf(path);
      if (known === undefined || KINDS.indexOf(kind) > KINDS.indexOf(known.kind)) edges.set(`${a} ${b}`, { a, b, kind, roundTripUs });
    }
  }
  return [...edges.values()];
}

/** Groups the machines that share a network. The order follows `names`, so that few machines move on the map when one goes down. */
export function sitesOf(names: readonly string[], edges: readonly Edge[]): string[][] {
  const siteOf = new Map(names.map((name) => [name, name]));
  for (const { a, b, kind } of edges) {
    const [keep, drop] = [siteOf.get(a), siteOf.get(b)];
    if (kind !== "local" || keep === undefined || keep === drop) continue;
    for (const [name, site] of siteOf) if (site === drop) siteOf.set(name, keep);
  }
  return [...new Set(siteOf.values())].map((site) => names.filter((name) => siteOf.get(name) === site));
}

export interface Bundle {
  /** Indexes of two sites. */
  a: number;
  b: number;
  kind: Kind;
}

/** For a large pool, returns the most common kind of path between each pair of sites, and the edges that are worse than that. */
export function bundle(sites: readonly string[][], edges: readonly Edge[]): { bundles: Bundle[]; odd: Edge[] } {
  const siteOf = new Map(sites.flatMap((site, index) => site.map((name) => [name, index] as const)));
  const pairs = new Map<string, { a: number; b: number; edges: Edge[] }>();
  for (const edge of edges) {
    const [a = 0, b = 0] = [siteOf.get(edge.a) ?? 0, siteOf.get(edge.b) ?? 0].sort((x, y) => x - y);
    const pair = pairs.get(`${a} ${b}`) ?? { a, b, edges: [] };
    pair.edges.push(edge);
    pairs.set(`${a} ${b}`, pair);
  }
  const bundles: Bundle[] = [];
  const odd: Edge[] = [];
  for (const { a, b, edges: some } of pairs.values()) {
    const counts = KINDS.map((kind) => some.filter((edge) => edge.kind === kind).length);
    const usual = a === b ? 0 : counts.indexOf(Math.max(...counts));
    if (a !== b) bundles.push({ a, b, kind: KINDS[usual] ?? "none" });
    odd.push(...some.filter((edge) => KINDS.indexOf(edge.kind) > usual));
  }
  return { bundles, odd };
}

/** The angle of each machine on a ring, in radians from the top. A large ring has gaps between the sites. */
export function anglesOf(sites: readonly string[][], gaps: boolean): Map<string, number> {
  const slots = sites.flatMap((site) => (gaps && sites.length > 1 && site.length > 1 ? [...site, null] : site));
  const start = slots.length === 2 || slots.length === 4 ? -0.5 : 0;
  return new Map(slots.flatMap((name, index) => (name === null ? [] : [[name, (2 * Math.PI * (index + start)) / slots.length] as const])));
}

export function describe(edges: readonly Edge[]): string {
  const pairs = (kind: Kind) => edges.filter((edge) => edge.kind === kind).length;
  const [relayed, none] = [pairs("relayed"), pairs("none")];
  if (edges.length === 0) return "No paths are known.";
  if (relayed + none === 0) return "Every known path is direct.";
  const parts = [
    none > 0 && `${count(none, "pair has", "pairs have")} no path`,
    relayed > 0 && `${count(relayed, "pair needs", "pairs need")} a relay`,
  ];
  return `${parts.filter((part) => part !== false).join(", and ")}.`;
}
