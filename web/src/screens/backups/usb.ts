// Describes and selects USB disks and spare internal disks. Pure.
import type { UsbDisk } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";

export type Volume = UsbDisk["volumes"][number];

const TYPES = new Map([
  ["ntfs", "NTFS"],
  ["exfat", "exFAT"],
  ["vfat", "FAT"],
  ["apfs", "APFS"],
  ["hfsplus", "Mac OS"],
  ["crypto_LUKS", "encrypted"],
  ["", "unknown"],
]);

export const keyOf = ({ node, id }: UsbDisk): string => `${node}:${id}`;

export const diskTitle = (disk: UsbDisk): string =>
  `${`${disk.vendor} ${disk.model}`.trim() || (disk.internal ? "Disk" : "USB disk")}, ${bytes(disk.size_bytes)}, ${disk.internal ? "inside" : "on"} ${disk.node}`;

/** The name of a disk is known only while it is plugged in. */
export function destinationTitle(location: string, disks: readonly UsbDisk[]): string {
  const disk = disks.find(({ node, volumes }) => volumes.some(({ path }) => `${node}:${path}` === location));
  return disk ? diskTitle(disk) : `A disk on ${location.split(":")[0] ?? ""}`;
}

/** Returns the disk that the user picked, or else the only USB disk. An internal disk is never selected automatically. */
export function chosenDisk(free: readonly UsbDisk[], picked: string): UsbDisk | undefined {
  const plugged = free.filter((disk) => !disk.internal);
  return free.find((disk) => keyOf(disk) === picked) ?? (plugged.length === 1 ? plugged[0] : undefined);
}

export function contentText({ volumes }: UsbDisk): string {
  const one = ({ label, type, size_bytes }: Volume) =>
    `${label ? `“${label}”` : "an unnamed volume"} (${TYPES.get(type) ?? type}, ${bytes(size_bytes)})`;
  return volumes.map(one).join(", ") || "no file system";
}

/** Returns the path on the largest volume that PPN can mount. Small volumes, such as a boot partition next to NTFS, are ignored. */
export function usablePath({ volumes, size_bytes }: Pick<UsbDisk, "volumes" | "size_bytes">): string | undefined {
  return volumes.filter((volume) => volume.path && volume.size_bytes > size_bytes / 10).sort((a, b) => b.size_bytes - a.size_bytes)[0]
    ?.path;
}

/** Why the disk cannot be used as a destination, or "" if it can. */
export function obstacle(disk: UsbDisk, locations: readonly string[]): string {
  if (disk.volumes.some(({ path }) => locations.includes(`${disk.node}:${path}`))) return "is already a backup destination";
  if (disk.read_only) return "is write-protected";
  return disk.in_use && usablePath(disk) === undefined ? "is in use" : "";
}

/** The label that PPN gives a disk when it formats it. */
const BACKUP_LABEL = "PPN backups";

/** The file systems of Windows and macOS, with which new disks are sold. A volume without a file system has the type "". */
const FOREIGN_TYPES = ["ntfs", "apfs", "hfsplus", ""];

/**
 * Whether a disk holds backups, as far as PPN can tell without mounting it. A disk that PPN did not format may hold them too. This
 * includes one that PPN cannot mount, such as an encrypted one, because its owner may have mounted it.
 */
export function holdsBackups(disk: UsbDisk): "yes" | "maybe" | "no" {
  if (disk.volumes.some(({ label }) => label === BACKUP_LABEL)) return "yes";
  return disk.volumes.some(({ type }) => !FOREIGN_TYPES.includes(type)) ? "maybe" : "no";
}

export const ERASE_WORDS = "erase backups";

export const eraseConfirmed = (disk: UsbDisk, typed: string): boolean =>
  holdsBackups(disk) === "no" || typed.trim().toLowerCase() === ERASE_WORDS;

/** The disks from which a pool could be restored, starting with those that PPN formatted. */
export function backupDisks(disks: readonly UsbDisk[]): UsbDisk[] {
  const usable = disks.filter((disk) => usablePath(disk) !== undefined);
  return (["yes", "maybe"] as const).flatMap((answer) => usable.filter((disk) => holdsBackups(disk) === answer));
}
