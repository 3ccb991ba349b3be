import { path, request } from "../../api/client.ts";
import type { Vm } from "../../api/schema.ts";
import { ago, count, percent } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { vmText } from "../../lib/search.ts";
import { replicaState, vmInTrouble, vmState } from "../../lib/states.ts";
import { useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { type Pool, vmKey } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import type { Filter } from "../../table/view.ts";
import { Badge, Card, Empty, LinkButton, Page } from "../../ui/index.ts";
import { usedPercent } from "../shared/sizes.ts";
import { TagList } from "../shared/TagList.tsx";
import { Move } from "../vm/Move.tsx";
import { canStart, Restart, Stop } from "../vm/Power.tsx";
import { isOn, isOutOfReach } from "../vm/words.ts";
import { VM_BULK } from "./bulk.tsx";
import { vmSize } from "./VmCard.tsx";

const PROBLEMS = "With problems";

const FILTERS: Filter<Vm>[] = [
  { key: "state", title: "state", values: (vm) => [vmState(vm).word, ...(vmInTrouble(vm) ? [PROBLEMS] : [])] },
  { key: "machine", title: "machine", values: (vm) => [vm.node] },
  { key: "tag", title: "tag", many: true, values: (vm) => vm.tags ?? [] },
];

function columns(pool: Pool, now: number): Column<Vm>[] {
  const name = (vm: Vm) => (
    <>
      <a href={href("vms", vmKey(pool, vm))}>{displayName(vm)}</a> <TagList tags={vm.tags} />
    </>
  );
  const replica = (vm: Vm) => <span class={`toned ${replicaState(vm).tone}`}>{replicaState(vm).word}</span>;

  return [
    { key: "name", title: "Name", sort: displayName, cell: name },
    { key: "state", title: "State", sort: (vm) => vmState(vm).word, cell: (vm) => <Badge {...vmState(vm)} /> },
    { key: "machine", title: "Machine", sort: (vm) => vm.node, cell: (vm) => vm.node },
    { key: "size", title: "Size", from: "desktop", sort: (vm) => vm.memory_bytes, cell: vmSize },
    {
      key: "disk",
      title: "Disk",
      from: "desktop",
      sort: (vm) => vm.disk_usage && usedPercent(vm.disk_usage),
      cell: (vm) => vm.disk_usage && `${percent(usedPercent(vm.disk_usage))} full`,
    },
    { key: "address", title: "Address", from: "desktop", sort: (vm) => vm.ipv4, cell: (vm) => vm.ipv4 },
    { key: "replica", title: "Replica", from: "tablet", sort: (vm) => replicaState(vm).word, cell: replica },
    {
      key: "backup",
      title: "Backup",
      from: "tablet",
      sort: (vm) => (vm.no_backup ? undefined : (vm.backup_unix_ms ?? 0)),
      cell: (vm) => (vm.no_backup ? "excluded" : ago(vm.backup_unix_ms, now)),
    },
  ];
}

function actions(vm: Vm, pool: Pool): RowEntries {
  if (isOutOfReach(vm)) return [];

  const consoleHref = href("vms", vmKey(pool, vm), vm.from_iso || vm.windows ? "screen" : "console");
  return [
    isOn(vm) && { text: "Console", icon: "vm", button: `Console of ${displayName(vm)}`, iconOnly: true, href: consoleHref },
    canStart(vm) && { text: "Start", icon: "play", onSelect: () => request("POST", path`/v1/vms/${vm.id}/start`, {}) },
    vm.state === "running" && !vm.task && { text: "Restart", icon: "restart", dialog: (close) => <Restart vm={vm} onClose={close} /> },
    (isOn(vm) || vm.state === "waiting") && { text: "Stop", icon: "power", dialog: (close) => <Stop vm={vm} onClose={close} /> },
    !vm.task && pool.machines.length > 1 && { text: "Move", icon: "move", dialog: (close) => <Move vm={vm} onClose={close} /> },
    { text: "Recover", icon: "undo", href: href("recover", "vm", vm.id) },
  ];
}

export function VmTable({ vms }: { vms: readonly Vm[] }) {
  const pool = usePool();
  const now = useNow();
  const { operate } = useMay();
  return (
    <Table
      noun="VM"
      rows={vms}
      id={(vm) => vm.id}
      name={displayName}
      text={vmText}
      columns={columns(pool, now)}
      filters={FILTERS}
      actions={operate ? (vm) => actions(vm, pool) : undefined}
      bulk={operate ? VM_BULK : []}
    />
  );
}

export function VmList() {
  const { vms } = usePool();
  const troubled = vms.filter(vmInTrouble).length;
  const create = useMay().operate && (
    <LinkButton kind="primary" icon="plus" href={href("new")}>
      New VM
    </LinkButton>
  );
  const lead = vms.length > 0 && (
    <>
      {vms.filter((vm) => vm.state === "running").length} of {count(vms.length, "VM")} running
      {troubled > 0 && [", ", <a href={`${href("vms")}?state=${encodeURIComponent(PROBLEMS)}`}>{troubled} with problems</a>]}
    </>
  );

  return (
    <Page
      title="VMs"
      lead={lead}
      actions={
        <>
          <LinkButton kind="quiet" icon="trash" href={href("settings", "trash")}>
            Trash
          </LinkButton>
          {vms.length > 0 && create}
        </>
      }
    >
      <Card>
        {vms.length === 0 ? (
          <Empty icon="vm" title="No VMs yet" actions={create}>
            Choose an operating system and a size, and PPN picks a machine to run the VM.
          </Empty>
        ) : (
          <VmTable vms={vms} />
        )}
      </Card>
    </Page>
  );
}
