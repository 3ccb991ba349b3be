// Draws the machines on a ring, with the paths between them. Each machine's screen has the same information as a table.
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Answer, Machine } from "../../api/schema.ts";
import { go } from "../../lib/route.ts";
import { isDown, machineState } from "../../lib/states.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Card, ErrorNote } from "../../ui/index.ts";
import { anglesOf, bundle, describe, type Edge, edgesOf, type Kind, KIND_WORDS, KINDS, roundTrip, sitesOf } from "./paths.ts";

/** With more machines than this, the names point outwards and the lines are bundled. */
const FEW = 10;
/** With more machines than this, round-trip times are shown only for the machine under the pointer. */
const VERY_FEW = 4;

interface Point {
  x: number;
  y: number;
  angle: number;
}

/** This polls, because no event reports changes in round-trip times. */
export function usePaths() {
  const { seen } = usePool();
  return useGet<Answer<"paths">>("/v1/paths", [seen["paths-changed"], seen["node-alive"], useTick(60_000)]);
}

function Dot({ machine, at, many, onPoint }: { machine: Machine; at: Point; many: boolean; onPoint: (name?: string) => void }) {
  const most = many ? 9 : 14;
  const name = machine.name.length > most ? `${machine.name.slice(0, most - 4)}…${machine.name.slice(-3)}` : machine.name;
  const left = at.x < 0;
  const ray = `rotate(${(at.angle * 180) / Math.PI + (left ? 90 : -90)})`;
  const { tone, word } = machineState(machine);
  return (
    <g
      class={`dot ${tone}${isDown(machine) ? " hollow" : ""}`}
      transform={`translate(${at.x} ${at.y})`}
      onPointerEnter={() => onPoint(machine.name)}
      onPointerLeave={() => onPoint()}
      onClick={() => go("machines", machine.name)}
    >
      <title>
        {machine.name}: {word}
      </title>
      <circle class="halo" r={many ? 8 : 19} />
      <circle r={many ? 4 : 7} />
      {many ? (
        <text transform={ray} x={left ? -11 : 11} dy="0.35em" text-anchor={left ? "end" : "start"}>
          {name}
        </text>
      ) : (
        <text y={at.y < -1 ? -28 : 38} text-anchor="middle">
          {name}
        </text>
      )}
    </g>
  );
}

const round = (value: number) => Math.round(value * 10) / 10;
const polar = (angle: number, rx: number, ry = rx): Point => ({ angle, x: round(rx * Math.sin(angle)), y: round(-ry * Math.cos(angle)) });
const straight = (a: Point, b: Point) => `M${a.x} ${a.y}L${b.x} ${b.y}`;
const bent = (a: Point, b: Point) => `M${a.x} ${a.y}Q${round((a.x + b.x) / 6)} ${round((a.y + b.y) / 6)} ${b.x} ${b.y}`;

function lines<T extends { kind: Kind }>(all: T[], line: (one: T) => string) {
  return KINDS.map((kind) => (
    <path
      key={kind}
      class={`edge ${kind}`}
      d={all
        .filter((one) => one.kind === kind)
        .map(line)
        .join("")}
    />
  ));
}

/** A line for every pair would be unreadable, so an arc connects the machines of each site, and a single line connects two sites. */
function bundled(sites: string[][], edges: Edge[], at: (name: string) => Point, radius: number) {
  const inner = radius - 17;
  const ends = sites.map((site) => [at(site[0] ?? "").angle, at(site.at(-1) ?? "").angle] as const);
  const middle = (site: number) => polar(((ends[site]?.[0] ?? 0) + (ends[site]?.[1] ?? 0)) / 2, inner);
  const arcs = ends
    .filter(([from, to]) => from !== to)
    .map(([from, to]) => {
      const [a, b] = [polar(from, inner), polar(to, inner)];
      return `M${a.x} ${a.y}A${inner} ${inner} 0 ${Number(to - from > Math.PI)} 1 ${b.x} ${b.y}`;
    });
  const { bundles, odd } = bundle(sites, edges);
  return (
    <>
      {lines(bundles, ({ a, b }) => bent(middle(a), middle(b)))}
      <g class="thin">{lines(odd, ({ a, b }) => bent(at(a), at(b)))}</g>
      <path class="edge local site" d={arcs.join("")} />
    </>
  );
}

function Ring({ machines, edges, width }: { machines: readonly Machine[]; edges: Edge[]; width: number }) {
  const [pointed, setPointed] = useState<string>();
  const many = machines.length > FEW;
  const ry = many ? Math.min(width / 2 - 58, 70 + 2.4 * machines.length, 260) : machines.length <= 2 ? 0 : 62 + 9 * machines.length;
  const rx = many ? ry : Math.min(width / 2 - 44, Math.max(ry * 2.2, 170));
  const sites = useMemo(
    () =>
      sitesOf(
        machines.map(({ name }) => name),
        edges,
      ),
    [edges],
  );
  const angles = anglesOf(sites, many);
  const at = (name: string) => polar(angles.get(name) ?? 0, rx, ry);
  const line = ({ a, b }: Edge) => (many ? bent : straight)(at(a), at(b));
  const all = useMemo(() => (many ? bundled(sites, edges, at, ry) : lines(edges, line)), [edges, width]);
  const own = edges.filter(({ a, b }) => a === pointed || b === pointed);
  const timed = many ? [] : pointed === undefined && machines.length <= VERY_FEW ? edges : own;
  const ys = machines.map(({ name }) => at(name).y);
  const margin = many ? 66 : 48;
  const [top, bottom] = [Math.min(...ys) - margin, Math.max(...ys) + margin];
  return (
    <svg
      class={many ? "map many" : "map"}
      role="img"
      aria-label={`Map of the paths. ${describe(edges)}`}
      width={width}
      height={bottom - top}
      viewBox={`${-width / 2} ${top} ${width} ${bottom - top}`}
    >
      <g class={pointed === undefined ? undefined : "dim"}>{all}</g>
      <g class={many ? "thin" : undefined}>{lines(own, line)}</g>
      {timed.map(({ a, b, roundTripUs }) => {
        // With four machines, move the label away from the centre, where the diagonals cross.
        const part = machines.length === 4 && Math.abs(at(a).x + at(b).x) + Math.abs(at(a).y + at(b).y) < 1 ? 0.3 : 0.5;
        const along = (axis: "x" | "y") => at(a)[axis] + (at(b)[axis] - at(a)[axis]) * part;
        return (
          roundTripUs !== undefined && (
            <text key={`${a} ${b}`} class="time" x={along("x")} y={along("y")} dy="0.35em" text-anchor="middle">
              {roundTrip(roundTripUs)}
            </text>
          )
        );
      })}
      {machines.map((machine) => (
        <Dot key={machine.id} machine={machine} at={at(machine.name)} many={many} onPoint={setPointed} />
      ))}
    </svg>
  );
}

export function PathMap() {
  const { machines } = usePool();
  const { data, error } = usePaths();
  const host = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const sizes = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (host.current) sizes.observe(host.current);
    return () => sizes.disconnect();
  }, []);
  // Recompute the edges only when a machine is added, removed, or goes up or down.
  const shape = machines.map((machine) => `${machine.name} ${String(isDown(machine))}`).join();
  const edges = useMemo(() => edgesOf(machines, data?.nodes ?? []), [shape, data]);
  const ring = useMemo(() => width > 0 && <Ring machines={machines} edges={edges} width={width} />, [machines, edges, width]);
  return (
    <Card title="Network paths" actions={data && <span class="hint">{describe(edges)}</span>}>
      <ErrorNote error={error} />
      <div ref={host} class={error ? "map-host stale" : "map-host"}>
        {ring}
      </div>
      <ul class="legend">
        {KINDS.filter((kind) => edges.some((edge) => edge.kind === kind)).map((kind) => (
          <li key={kind}>
            <svg width="22" height="4" aria-hidden="true">
              <path class={`edge ${kind}`} d="M0 2H22" />
            </svg>
            {KIND_WORDS[kind]}
          </li>
        ))}
      </ul>
    </Card>
  );
}
