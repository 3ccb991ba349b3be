import assert from "node:assert/strict";
import { test } from "node:test";
import type { UsbDisk } from "../src/api/schema.ts";
import { backupDisks, chosenDisk, contentText, diskTitle, eraseConfirmed, obstacle, usablePath } from "../src/screens/backups/usb.ts";

const boot = { size_bytes: 2, type: "vfat", label: "EFI", path: "/media/ppn-usb/1a2b3c4d/ppn" };
const data = { size_bytes: 998, type: "ntfs", label: "", path: "" };
const disk: UsbDisk = {
  id: "1",
  node: "attic",
  vendor: "",
  model: "",
  size_bytes: 1000,
  in_use: false,
  read_only: false,
  volumes: [boot, data],
};

test("a boot partition is not a destination, and the question names every volume", () => {
  assert.equal(usablePath(disk), undefined);
  assert.equal(usablePath({ ...disk, volumes: [boot, { ...data, path: "/large" }] }), "/large");
  assert.match(contentText(disk), /^“EFI” \(FAT, .*\), an unnamed volume \(NTFS, /);
});

test("a disk is offered unless it is in use or already a destination on that machine", () => {
  assert.equal(obstacle(disk, [`office:${boot.path}`]), "");
  assert.match(obstacle(disk, [`attic:${boot.path}`]), /already/);
  assert.match(obstacle({ ...disk, in_use: true }, []), /in use/);
});

test("an internal disk is never chosen for the owner", () => {
  const inner = { ...disk, id: "2", internal: true };
  assert.equal(chosenDisk([inner], ""), undefined);
  assert.equal(chosenDisk([inner, disk], ""), disk);
  assert.equal(chosenDisk([inner, disk], "attic:2"), inner);
  assert.match(diskTitle(inner), /inside attic$/);
});

test("a disk that may hold backups is erased only after a typed confirmation", () => {
  const windows = { ...disk, volumes: [data] };
  const mountable = { ...disk, volumes: [{ ...data, type: "exfat", path: "/large" }] };
  const formatted = { ...disk, volumes: [{ ...data, type: "ext4", label: "PPN backups", path: "/large" }] };
  assert.ok(eraseConfirmed(windows, ""));
  const mountedByHand = ["xfs", "btrfs", "crypto_LUKS", "LVM2_member"].map((type) => ({ ...disk, volumes: [{ ...data, type }] }));
  assert.deepEqual(backupDisks(mountedByHand), []);
  for (const one of [mountable, formatted, ...mountedByHand]) {
    assert.ok(!eraseConfirmed(one, "") && !eraseConfirmed(one, "erase"));
    assert.ok(eraseConfirmed(one, "Erase backups "));
  }
  assert.deepEqual(backupDisks([windows, disk, mountable, formatted]), [formatted, mountable]);
});
