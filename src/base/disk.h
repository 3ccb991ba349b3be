// SPDX-License-Identifier: ISC
#pragma once

/* Disk space that is kept free, because the disks of running VMs grow. A new VM, an image or a
 * download must not use this reserve. So they fail before a running VM finds the disk full. */

#include <stdint.h>

enum { PPN_DISK_RESERVE_SHARE = 20, PPN_DISK_RESERVE_SMALL_SHARE = 4 };
#define PPN_DISK_RESERVE_MIN_BYTES (UINT64_C(1) << 30)
#define PPN_DISK_RESERVE_MAX_BYTES (UINT64_C(16) << 30)

/* The reserve on a file system of this size: 5 %, at least 1 GiB and at most 16 GiB. On a disk
 * below 4 GiB it is 25 %. Size 0 means unknown, and gives 1 GiB. */
uint64_t ppn_disk_reserve(uint64_t total_bytes);

/* The free bytes minus the reserve: new VMs and images may use this much. */
uint64_t ppn_disk_spare(uint64_t total_bytes, uint64_t free_bytes);

/* The MiB that must be freed before `bytes` fit beside the reserve, or 0. */
uint64_t ppn_disk_lacking_mib(uint64_t total_bytes, uint64_t free_bytes, uint64_t bytes);

#define PPN_DISK_DEFAULT_BYTES (UINT64_C(20) << 30)

/* The disk of a VM whose request names no size: the default, or the whole GiB of `most_bytes`. */
uint64_t ppn_disk_default(uint64_t most_bytes);
