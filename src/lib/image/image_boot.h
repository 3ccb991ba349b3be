// SPDX-License-Identifier: ISC
#pragma once

/* Determines how a disk boots, from its boot sector and partition table. The code is pure, and the
 * disk is untrusted. When in doubt, a disk counts as bootable: unknown boot code is assumed to
 * work, and an EFI system partition is assumed to contain a loader. A disk that supports both BIOS
 * and UEFI counts as BIOS. */

#include "lib/base/error.h"
#include "lib/image/image_reader.h"
#include "lib/model/firmware.h"

enum {
    /* the size of the first read; most disks need no second read */
    IMAGE_BOOT_HEAD = IMAGE_READ_MAX,
    IMAGE_BOOT_READS_MAX = 56
};

enum image_boot_kind {
    IMAGE_BOOT_BIOS,
    IMAGE_BOOT_UEFI,
    IMAGE_BOOT_UNREAD,      /* the reader failed, so nothing is known */
    IMAGE_BOOT_BLANK,       /* the disk starts with zeros */
    IMAGE_BOOT_FILE_SYSTEM, /* one file system, without partitions or a loader */
    IMAGE_BOOT_NO_LOADER,   /* the disk has partitions, but no boot loader */
    IMAGE_BOOT_4KN,         /* partitioned for sectors of 4096 bytes */
    IMAGE_BOOT_NO_DISK      /* no boot sector, and no other known format */
};

struct image_boot {
    enum image_boot_kind kind;
    uint64_t disk_bytes;
    uint64_t table_bytes; /* the size that the partition table needs, or 0 if there is no table */
    bool windows;         /* the disk boots from NTFS, or has a Microsoft Reserved Partition */
};

/* disk->size_bytes must be a nonzero multiple of 512. */
struct image_boot image_boot_classify(const struct image_reader *disk);

static inline enum ppn_firmware image_boot_firmware(const struct image_boot *boot)
{
    return boot->kind == IMAGE_BOOT_UEFI ? PPN_FIRMWARE_UEFI : PPN_FIRMWARE_BIOS;
}

/* Returns INVALID, with advice, if the disk cannot boot or is shorter than its partition table
 * says. A disk that could not be read is assumed to be bootable. */
enum ppn_error image_boot_check(const struct image_boot *boot,
                                struct ppn_failure *failure) PPN_CHECK;
