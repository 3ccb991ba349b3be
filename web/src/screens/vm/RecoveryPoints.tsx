import { path, request } from "../../api/client.ts";
import type { Answer, RecoveryPoint, Vm } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, FormDialog, LinkButton, TaskProgress, toast } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";

type PointDialog = VmDialog & { point: RecoveryPoint };

export function Restore({ vm, point, onClose }: PointDialog) {
  const { task, run } = useTask();
  const restore = async () => {
    await run(path`/v1/vms/${vm.id}/recovery-points/${point.name}/restore`, { node: point.node, allow_rented: !point.trusted });
    toast(`Restored ${vm.name}.`);
  };
  return (
    <FormDialog
      title={`Restore ${vm.name}`}
      action={point.trusted ? "Restore" : `Trust ${point.node} and restore`}
      onClose={onClose}
      onSubmit={restore}
    >
      <p>
        The disk will return to its state on {dateTime(point.data_unix_ms)}. The VM stays off while PPN compares the two disks, which can
        take hours for a large disk.
      </p>
      <p>The current disk is saved as a new snapshot, so you can undo this or copy newer files from it.</p>
      {!point.trusted && (
        <p class="toned warn">Warning: {point.node} is rented or has limited permissions, and could have altered this recovery point.</p>
      )}
      <TaskProgress task={task} />
    </FormDialog>
  );
}

function Remove({ vm, point, onClose, onChange }: PointDialog & { onChange: () => void }) {
  const remove = () => request("DELETE", path`/v1/copies/${vm.id}/recovery-points/${point.name}?node=${point.node ?? ""}`).then(onChange);
  return (
    <FormDialog title="Remove the recovery point" action="Remove" danger onClose={onClose} onSubmit={remove}>
      <p>
        You will no longer be able to return to {dateTime(point.data_unix_ms)}. First check that the data in {vm.name} is intact.
      </p>
    </FormDialog>
  );
}

export function useRecoveryPoints(vm: Vm) {
  const { seen } = usePool();
  return useGet<Answer<"recovery_points">>(path`/v1/vms/${vm.id}/recovery-points`, [vm.node, vm.copy_unix_ms, seen.history]);
}

/** Most VMs have no recovery points, so the card appears only when there are some. The timeline under Recover restores them. */
export function RecoveryPoints({ vm }: { vm: Vm }) {
  const { operate, own } = useMay();
  const { data, reload } = useRecoveryPoints(vm);
  const points = [...(data?.recovery_points ?? [])].sort((a, b) => b.data_unix_ms - a.data_unix_ms);
  if (points.length === 0) return null;

  const restore = (
    <LinkButton small icon="undo" href={href("recover", "vm", vm.id)}>
      Restore a recovery point
    </LinkButton>
  );
  return (
    <Card title="Recovery points" actions={own && restore}>
      <p class="muted">After a crash or failover, PPN keeps the earlier state for a week. Restore it if data is damaged or missing.</p>
      <ul class="rows">
        {points.map((point) => (
          <li key={`${point.name}@${point.node}`}>
            <div>
              <strong>{dateTime(point.data_unix_ms)}</strong>
              <span class="hint">
                Kept on {point.node} until {point.pinned ? "you decide" : dateTime(point.expires_unix_ms)}
              </span>
            </div>
            {operate && !point.pinned && (
              <Opens
                small
                kind="quiet"
                icon="trash"
                disabled={Boolean(vm.task)}
                label={`Remove ${point.name}`}
                dialog={(close) => <Remove vm={vm} point={point} onClose={close} onChange={reload} />}
              />
            )}
          </li>
        ))}
      </ul>
    </Card>
  );
}
