import type { Machine } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";
import { Card, Facts } from "../../ui/index.ts";

const size = (value: number, prefix = "") => value > 0 && `${prefix}${bytes(value)}`;

export function DiskSpace({ machine }: { machine: Machine }) {
  const space = machine.disk_space;
  if (!space) return null;

  return (
    <Card title="Disk space">
      <Facts
        rows={[
          ["VM disks", size(space.vm_bytes)],
          ["Snapshots on those disks", size(space.snapshot_bytes, "Up to ")],
          ["Replicas", size(space.replica_bytes)],
          ["Reserved for growth", size(space.reserved_bytes)],
          ["Images in use", size(space.image_bytes)],
          ["Unused images", size(space.unused_image_bytes)],
          ["Removed VMs", size(space.trash_bytes)],
          ["Kept after a failover", size(space.superseded_bytes)],
          ["Free", bytes(machine.disk_free_bytes ?? 0)],
          ["Thin disks can still grow by", size(space.thin_bytes)],
        ]}
      />
      <p class="hint">
        To free up space, delete unused images or removed VMs under Settings, or old snapshots on a VM's Protection tab. This does not
        affect the current data of any VM. PPN keeps between 1 and 16 GiB of the free space in reserve.
      </p>
    </Card>
  );
}
