import { path, request } from "../../api/client.ts";
import type { Latest, Machine } from "../../api/schema.ts";
import { bytes, percent } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { isDown, machineState, runsVms } from "../../lib/states.ts";
import { useFigures } from "../../store/figures.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { post } from "../../table/bulk.ts";
import type { BulkAction } from "../../table/BulkDialog.tsx";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import type { Filter } from "../../table/view.ts";
import { Badge } from "../../ui/index.ts";
import { DrainDialog } from "./DrainDialog.tsx";
import { FailoverDialog } from "./FailoverDialog.tsx";
import { isStale, machineLine, Signs } from "./Vitals.tsx";

interface Row {
  machine: Machine;
  latest: Latest | undefined;
  /** Whether the pool would survive losing the machine. */
  safe: boolean | undefined;
}

const labelsOf = ({ machine }: Row) => Object.entries(machine.labels).map((label) => label.join("="));
const stateOf = ({ machine }: Row) => machineState(machine).word;
const diskUsed = ({ machine, latest }: Row) => latest?.disk_used_bytes ?? (machine.disk_total_bytes ?? 0) - (machine.disk_free_bytes ?? 0);

/** A column that shows how much of a resource is in use. */
function usage(key: string, title: string, used: (row: Row) => number | undefined, total: (machine: Machine) => number): Column<Row> {
  const share = (row: Row) => {
    const [part, all] = [used(row), total(row.machine)];
    return part === undefined || all === 0 ? undefined : (100 * part) / all;
  };
  const cell = (row: Row) => {
    const full = share(row);
    return (
      <div class={isStale(row) ? "one-line stale" : "one-line"}>
        <span class={key === "disk" && row.latest?.disk_nearly_full ? "toned bad" : undefined}>
          {full === undefined ? "unknown" : percent(full)}
        </span>
        {key !== "cpu" && <span class="hint">of {bytes(total(row.machine))}</span>}
      </div>
    );
  };
  return { key, title, from: "tablet", sort: share, cell };
}

const nameCell = ({ machine }: Row) => (
  <>
    <a href={href("machines", machine.name)}>{machine.name}</a>
    <span class="hint">{machineLine(machine)}</span>
  </>
);

const safetyCell = ({ safe }: Row) =>
  safe !== undefined && <span class={safe ? "one-line" : "one-line toned warn"}>{safe ? "Safe to lose" : "Not safe to lose"}</span>;

const COLUMNS: Column<Row>[] = [
  { key: "name", title: "Name", sort: ({ machine }) => machine.name, cell: nameCell },
  { key: "state", title: "State", sort: stateOf, cell: ({ machine }) => <Badge {...machineState(machine)} /> },
  usage(
    "cpu",
    "CPU",
    ({ latest }) => latest?.cpu_percent,
    () => 100,
  ),
  usage(
    "memory",
    "Memory",
    ({ latest }) => latest?.memory_used_bytes,
    (machine) => machine.memory_total_bytes,
  ),
  usage("disk", "Disk", diskUsed, (machine) => machine.disk_total_bytes ?? 0),
  { key: "safe", title: "If it fails", sort: ({ safe }) => (safe === undefined ? undefined : Number(safe)), cell: safetyCell },
  { key: "health", title: "Health", cell: ({ machine, latest }) => <Signs machine={machine} latest={latest} /> },
];

const FILTERS: Filter<Row>[] = [
  { key: "state", title: "state", values: (row) => [stateOf(row)] },
  { key: "label", title: "label", values: labelsOf },
];

const BULK: BulkAction<Row>[] = [
  {
    text: "Cordon",
    done: "Cordoned",
    confirm: <p>A cordoned machine does not accept new VMs. Its existing VMs keep running.</p>,
    skip: ({ machine }) => (isDown(machine) ? "It is down." : machine.cordoned === true && "It is already cordoned."),
    run: ({ machine }) => post("nodes/*/cordon", machine.id),
  },
  {
    text: "Uncordon",
    done: "Uncordoned",
    skip: ({ machine }) => (isDown(machine) ? "It is down." : !machine.cordoned && "It is not cordoned."),
    run: ({ machine }) => post("nodes/*/uncordon", machine.id),
  },
];

function actions({ machine }: Row, hasVms: boolean): RowEntries {
  const { id, name, cordoned } = machine;
  if (isDown(machine)) return [hasVms && { text: "Fail over its VMs", dialog: (close) => <FailoverDialog node={name} onClose={close} /> }];

  const cordon = () => request("POST", path`/v1/nodes/${id}/${cordoned ? "uncordon" : "cordon"}`);
  return [
    (runsVms(machine) || cordoned) && { text: cordoned ? "Uncordon" : "Cordon", onSelect: cordon },
    hasVms && { text: "Move all VMs", dialog: (close) => <DrainDialog node={name} onClose={close} /> },
  ];
}

export function MachineTable() {
  const { machines, vms, whatIf } = usePool();
  const figures = useFigures();
  const { operate } = useMay();
  const safe = new Map(whatIf?.nodes.map((row) => [row.node, row.safe]));
  const hosts = new Set(vms.map((vm) => vm.node_id));
  const rows = machines.map((machine) => ({
    machine,
    latest: figures.get(machine.id),
    safe: isDown(machine) ? undefined : safe.get(machine.name),
  }));

  return (
    <Table
      noun="machine"
      rows={rows}
      id={({ machine }) => machine.id}
      name={({ machine }) => machine.name}
      text={(row) => [row.machine.name, stateOf(row), row.machine.rights, ...labelsOf(row)].join(" ")}
      columns={COLUMNS}
      filters={FILTERS}
      actions={operate ? (row) => actions(row, hosts.has(row.machine.id)) : undefined}
      bulk={operate ? BULK : []}
    />
  );
}
