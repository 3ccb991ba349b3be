import { path } from "../../api/client.ts";
import type { Answer, Vm } from "../../api/schema.ts";
import { bytes, count, dateTime } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { damagedBytes, hasReplica } from "../../lib/states.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, FormDialog, LinkButton, TaskProgress, toast } from "../../ui/index.ts";
import { opened } from "../../ui/Advice.tsx";
import { useTask } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";
import { isOutOfReach } from "./words.ts";

const RANGES_SHOWN = 8;
const STATES: Record<string, string> = {
  suspect: "is being checked",
  damaged: "is waiting for a repair",
  lost: "cannot be repaired",
  undecided: "differs from the replica",
};

function useScrub(vm: Vm, acceptDamage: boolean) {
  const { task, run } = useTask();
  const scrub = async () => {
    const finished = await run(path`/v1/vms/${vm.id}/scrub`, { accept_damage: acceptDamage });
    toast(finished.result?.message ?? `Scrubbed ${vm.name}.`);
  };
  return { task, scrub };
}

function Scrub({ vm, onClose }: VmDialog) {
  const { task, scrub } = useScrub(vm, false);
  return (
    <FormDialog title={`Scrub ${vm.name}`} action="Scrub" onClose={onClose} onSubmit={scrub}>
      <p>
        PPN reads the disk and its replica, and uses each to repair any damage in the other. This can take hours for a large disk. The VM
        keeps running, and you can leave this page.
      </p>
      <TaskProgress task={task} />
    </FormDialog>
  );
}

function Ranges({ vm }: { vm: Vm }) {
  const { data } = useGet<Answer<"damage">>(path`/v1/vms/${vm.id}/damage`, [
    vm.damage_pending_bytes,
    vm.damage_lost_bytes,
    vm.damage_undecided_bytes,
  ]);
  const ranges = data?.ranges ?? [];
  if (ranges.length === 0) return null;

  return (
    <ul>
      {ranges.slice(0, RANGES_SHOWN).map((range) => (
        <li key={range.offset}>
          {bytes(range.bytes)} at byte {range.disk_offset ?? range.offset}
          {range.disk ? ` of data disk ${range.disk}` : ""} {STATES[range.state] ?? range.state}
        </li>
      ))}
      {ranges.length > RANGES_SHOWN && <li>{count(ranges.length - RANGES_SHOWN, "more range")}</li>}
    </ul>
  );
}

function AcceptDamage({ vm, onClose }: VmDialog) {
  const { task, scrub } = useScrub(vm, true);
  return (
    <FormDialog title={`Accept the damage to ${vm.name}`} action="Accept the damage" danger onClose={onClose} onSubmit={scrub}>
      <Ranges vm={vm} />
      <p>
        Readable data stays as it is. Unreadable sectors are replaced with older data from the replica, or with zeros. The result is then
        copied to the replica and to new backups, and the affected files stay damaged until you restore them.
      </p>
      {Boolean(vm.damage_pending_bytes && vm.copy_node) && (
        <p class="toned warn">Warning: PPN may still be able to repair this. First check that {vm.copy_node} is online.</p>
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

function scrubText(vm: Vm): string {
  if (vm.scrubbing) return "A scrub is in progress.";
  return vm.scrubbed_unix_ms ? `Last scrubbed on ${dateTime(vm.scrubbed_unix_ms)}.` : "Not yet scrubbed on this machine.";
}

export function DamagedDisk({ vm }: { vm: Vm }) {
  const { operate } = useMay();
  const damaged = damagedBytes(vm);
  if (damaged === 0 || isOutOfReach(vm)) return null;

  return (
    <Card title="The disk is damaged">
      <p class="toned bad">{bytes(damaged)} of the disk may be damaged.</p>
      <Ranges vm={vm} />
      {operate && !vm.disk_corrupt && (
        <div class="row">
          {hasReplica(vm) && (
            <Button small onClick={() => opened.set({ dialog: "start-from-replica", subject: vm.id })}>
              Start from the replica
            </Button>
          )}
          <LinkButton small href={href("recover", "vm", vm.id)}>
            Restore from a backup
          </LinkButton>
          <Opens small dialog={(close) => <AcceptDamage vm={vm} onClose={close} />}>
            Accept the damage
          </Opens>
        </div>
      )}
    </Card>
  );
}

export function DiskHealth({ vm }: { vm: Vm }) {
  const { operate } = useMay();
  const machine = usePool().machines.find(({ name }) => name === vm.node);
  if (!machine) return null;

  const scrub = (
    <Opens small dialog={(close) => <Scrub vm={vm} onClose={close} />}>
      Scrub now
    </Opens>
  );
  return (
    <Card title="Disk health" actions={operate && !vm.disk_corrupt && scrub}>
      {vm.disk_corrupt && <p class="toned bad">The disk is corrupt, and cannot be scrubbed.</p>}
      {vm.damaged_snapshot && <p class="toned warn">The snapshot {vm.damaged_snapshot} is damaged.</p>}
      <p class="muted">
        A scrub checks the disk for damage every four weeks. {scrubText(vm)}
        {vm.repaired_unix_ms ? ` Repaired ${count(vm.repairs ?? 1, "time")}, most recently on ${dateTime(vm.repaired_unix_ms)}.` : ""}
      </p>
    </Card>
  );
}
