// Says what fills the disk of a machine that is short of space. Pure.
import type { DiskSpace, Problem } from "../../api/schema.ts";
import { bytes, list, MIB } from "../../lib/format.ts";

type Uses = [field: keyof DiskSpace, words: string][];

// A disk that a failover left behind may have the newest writes, so it is never offered for deletion.
const NEEDED: Uses = [
  ["vm_bytes", "{} for VM disks"],
  ["replica_bytes", "{} for replicas"],
  ["reserved_bytes", "{} for their growth"],
  ["image_bytes", "{} for their images"],
  ["superseded_bytes", "{} for disks that were kept after a failover"],
];
const REMOVABLE: Uses = [
  ["trash_bytes", "{} of removed VMs in the trash"],
  ["unused_image_bytes", "{} of unused images"],
  ["snapshot_bytes", "up to {} of snapshots"],
];

export function spaceText({ values: { disk_space: space, disk_space_node: node = "The machine" } }: Problem): string {
  if (!space) return "";

  const amounts = (uses: Uses) => {
    const present = uses.filter(([field]) => space[field] >= MIB).map(([field, words]) => words.replace("{}", bytes(space[field])));
    return list(present, uses.length);
  };
  const [needed, removable] = [amounts(NEEDED), amounts(REMOVABLE)];
  const advice = removable
    ? `If you no longer need them, you can delete ${removable}.`
    : "Nothing there is safe to delete, so move a VM or a replica elsewhere.";

  return needed ? `${node} uses ${needed}. ${advice}` : advice;
}
