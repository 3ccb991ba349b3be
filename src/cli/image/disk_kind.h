// SPDX-License-Identifier: ISC
#pragma once

/* Detects a file's format from its first and last bytes, never from its name. Pure. A failure's
 * text refers to the file as "it". */

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum {
    DISK_HEAD_MAX = 64 * 1024,
    DISK_SECTOR = 512,
};

#define DISK_CUT_OFF "it is cut off; download or copy it again"

enum disk_kind {
    DISK_RAW, /* also anything unknown */
    DISK_QCOW2,
    DISK_QCOW2_SNAPSHOTS,
    DISK_VMDK,
    DISK_VMDK_DESCRIPTOR, /* text that names the files with the data */
    DISK_VMDK_PART,       /* one of those files, in sparse format */
    DISK_VHD,
    DISK_VHDX,
    DISK_VDI,
    DISK_GZIP,
    DISK_XZ,
    DISK_ZSTD,
    DISK_BZIP2,
    DISK_ZIP,
    DISK_TAR,
    DISK_ISO,
    DISK_FOREIGN /* known not to be a disk */
};

struct disk_sample {
    struct ppn_slice head; /* DISK_HEAD_MAX bytes, or the whole file */
    struct ppn_slice tail; /* the last DISK_SECTOR bytes, or the whole file */
    uint64_t size;
};

enum disk_kind disk_kind_of(const struct disk_sample *sample);

/* Refuses the file if the sample shows that it is not a disk, or that it is truncated, encrypted or
 * only part of a disk. */
enum ppn_error disk_kind_check(const struct disk_sample *sample,
                               struct ppn_failure *failure) PPN_CHECK;

/* The part of disk_kind_check that needs only the first DISK_HEAD_MAX bytes of a longer file. */
enum ppn_error disk_kind_check_head(struct ppn_slice head, struct ppn_failure *failure) PPN_CHECK;

bool disk_kind_is_packed(enum disk_kind kind);

/* The name that qemu-img or ppn-unpack has for this format. */
const char *disk_kind_word(enum disk_kind kind);

/* The sectors of the disk in a DISK_VMDK or DISK_VMDK_PART. */
uint64_t disk_vmdk_sectors(const struct disk_sample *sample);

bool disk_has_boot_signature(const struct disk_sample *sample);
