// Draws a graph. No other file uses uPlot.
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { clock } from "../lib/format.ts";

export interface GraphProps {
  title: string;
  /** Unix times in seconds, in ascending order. */
  times: number[];
  /** One or two series. A null value is a gap. */
  series: { label: string; values: (number | null)[] }[];
  format: (value: number) => string;
  max?: number;
  /** Ticks at powers of two, for bytes. */
  binary?: boolean;
}

const HEIGHT = 130;
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, power) => 2 ** power);

function options(element: HTMLElement, props: GraphProps, onCursor: (index: number | null) => void): uPlot.Options {
  const color = (name: string) => () => getComputedStyle(element).getPropertyValue(name);
  const axis = { stroke: color("--muted"), font: `11px ${getComputedStyle(element).fontFamily}`, ticks: { show: false } };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
    scales: { y: { range: (_plot, _low, high) => [0, Math.max(props.max ?? high * 1.15, high, props.binary ? 2048 : 2)] } },
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        grid: { show: false },
        incrs: [60, 300, 900, 1800, 3600, 10800, 21600, 43200],
        values: (_plot, ticks) => ticks.map((tick) => clock(tick * 1000)),
      },
      {
        ...axis,
        size: 66,
        space: 26,
        grid: { stroke: color("--line"), width: 1 },
        ...(props.binary && { incrs: POWERS_OF_TWO }),
        values: (_plot, ticks) => ticks.map(props.format),
      },
    ],
    series: [
      {},
      ...props.series.map((_, index) => ({
        width: 1.5,
        stroke: color(index === 0 ? "--accent" : "--muted"),
        fill: index === 0 ? color("--accent-wash") : undefined,
        points: { show: false },
      })),
    ],
  };
}

export function Plot(props: GraphProps) {
  const { title, times, series, format } = props;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [cursor, setCursor] = useState<number | null>(null);
  const data: uPlot.AlignedData = [times, ...series.map(({ values }) => values)];

  useEffect(() => {
    const host = element.current;
    if (host === null) return undefined;
    const made = new uPlot(options(host, props, setCursor), data, host);
    const sizes = new ResizeObserver(() => made.setSize({ width: host.clientWidth, height: HEIGHT }));
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = () => made.redraw();
    plot.current = made;
    sizes.observe(host);
    scheme.addEventListener("change", redraw);
    return () => {
      scheme.removeEventListener("change", redraw);
      sizes.disconnect();
      made.destroy();
    };
  }, [series.length, props.max]);
  useEffect(() => plot.current?.setData(data), [times, series[0]?.values.length]);

  // The current minute may not have a value yet.
  const index = cursor ?? times.length - (series[0]?.values.at(-1) === null ? 2 : 1);
  const valueText = (value: number | null | undefined) => (value === null || value === undefined ? "no value" : format(value));
  const peaks = series.map(({ label, values }) => `${label} peaked at ${format(Math.max(0, ...values.map((value) => value ?? 0)))}`);
  return (
    <figure class="graph">
      <figcaption>
        <strong>{title}</strong>
        {cursor !== null && <span>{clock((times[index] ?? 0) * 1000)}</span>}
        {series.map(({ label, values }, order) => (
          <span key={label} class={series.length > 1 ? `key key-${order}` : undefined}>
            {series.length > 1 && `${label} `}
            {valueText(values[index])}
          </span>
        ))}
      </figcaption>
      <div ref={element} role="img" aria-label={peaks.join("; ")} />
    </figure>
  );
}
