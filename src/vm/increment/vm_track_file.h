// SPDX-License-Identifier: ISC
#pragma once

/* Reads an increment. It is a qcow2 file of version 3 with the size of the guest's disk and
 * clusters of 4 to 64 KiB. It names no backing file, and has no compression, subclusters or
 * snapshots. An unallocated cluster has not changed; a zero cluster has become zeros. So
 * `qemu-img commit` applies it. A guest may have taken over the QEMU that wrote it. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct vm_range {
    uint64_t offset, bytes; /* in the guest's disk, and within it */
    bool zero;
    uint64_t file_offset; /* unless zero: all `bytes` are in the file from here on */
};

/* An error ends the walk, and is returned. */
typedef enum ppn_error vm_range_fn(void *context, const struct vm_range *range);

/* Sets *disk_bytes, and then reports the ranges in rising order. Neighbours may be reported apart,
 * also within one block. It blocks. INVALID: the file is damaged or no increment; some ranges may
 * have been reported by then. */
enum ppn_error vm_increment_ranges(int fd, uint64_t *disk_bytes, vm_range_fn *each, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;

/* The cluster size at which an increment with this much data has the smallest tables, however the
 * data is spread. */
uint32_t vm_increment_cluster_bytes(uint64_t disk_bytes, uint64_t data_bytes);
/* The most that such a file takes. */
uint64_t vm_increment_bytes_max(uint64_t disk_bytes, uint64_t data_bytes);
