import { useMemo, useState } from "preact/hooks";
import type { Day, Latest } from "../api/schema.ts";
import { bytes, milliseconds, percent, rate } from "../lib/format.ts";
import { useGet, useTick } from "../store/hooks.ts";
import { Button } from "./Button.tsx";
import { Card, Loading } from "./Layout.tsx";
import { lazy } from "./lazy.tsx";
import { ErrorNote } from "./Note.tsx";
import type { GraphProps } from "./Plot.tsx";

export const Graph = lazy(async () => (await import("./Plot.tsx")).Plot);

const MINUTES_MIN = 30;

function graphs(day: Day): GraphProps[] {
  // A new machine or VM has less than a day of data, so skip the empty start and use the full width.
  const begins = Object.values(day.columns)
    .map((values) => values.findIndex((value) => value !== null))
    .filter((index) => index >= 0);
  const first = Math.max(0, Math.min(...begins, day.time.length - MINUTES_MIN));
  const of = (...columns: [label: string, column: keyof Latest][]) => ({
    times: day.time.slice(first),
    series: columns
      .map(([label, column]) => ({ label, values: day.columns[column]?.slice(first) ?? [] }))
      .filter(({ values }) => values.some((value) => value !== null)),
  });
  return [
    { title: "CPU", format: percent, max: 100, ...of(["CPU", "cpu_percent"]) },
    { title: "Memory", format: bytes, binary: true, max: day.memory_total_bytes, ...of(["Memory", "memory_used_bytes"]) },
    { title: "Disk", format: rate, binary: true, ...of(["Write", "disk_write_bytes_per_s"], ["Read", "disk_read_bytes_per_s"]) },
    { title: "Network", format: rate, binary: true, ...of(["In", "network_receive_bytes_per_s"], ["Out", "network_transmit_bytes_per_s"]) },
    { title: "CPU wait", format: percent, max: 100, ...of(["CPU wait", "cpu_wait_percent"]) },
    { title: "Disk wait", format: milliseconds, ...of(["Disk wait", "disk_wait_ms"]) },
    { title: "Temperature", format: (value: number) => `${Math.round(value)} °C`, max: 100, ...of(["Temperature", "temperature_celsius"]) },
    { title: "Battery", format: percent, max: 100, ...of(["Battery", "battery_percent"]) },
  ].filter(({ series }) => series.length > 0);
}

/** The graphs of a machine or a VM; `url` is its route for figures. */
export function DayGraphs({ url }: { url: string }) {
  const [minutes, setMinutes] = useState(1440);
  const { data, error } = useGet<Day>(`${url}?minutes=${minutes}`, [useTick(60_000)]);
  const shown = useMemo(() => data && graphs(data), [data]);
  const other = (
    <Button small onClick={() => setMinutes(minutes === 60 ? 1440 : 60)}>
      {minutes === 60 ? "Show last 24 hours" : "Show last hour"}
    </Button>
  );
  return (
    <Card title={minutes === 60 ? "Last hour" : "Last 24 hours"} actions={other}>
      <ErrorNote error={error} />
      {shown === undefined && error === undefined && <Loading />}
      {shown?.length === 0 && <p class="muted">No data yet. The first measurements will appear within a minute.</p>}
      <div class="columns graphs">
        {shown?.map((graph) => (
          <Graph key={graph.title} {...graph} />
        ))}
      </div>
    </Card>
  );
}
