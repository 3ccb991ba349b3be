// SPDX-License-Identifier: ISC
#pragma once

/* The sizes of QEMU's caches for the tables of a VM's disk.
 *
 * Taking, applying or deleting a snapshot rewrites every table, and QEMU flushes the file whenever
 * it has to evict a changed one. So the caches hold all tables of a disk of up to 4 TiB. These are
 * limits: QEMU uses memory only for tables that it has read.
 *
 * A flush writes each changed entry of the L2 cache in full, and by default an entry is a whole
 * table. Smaller entries make a guest's first writes cheaper, but each needs its own read. So they
 * are only as small as necessary, and QEMU keeps those of a VM's disk however long they are unused. */

#include "lib/base/number.h"

enum {
    PPN_QCOW2_L2_CACHE_BYTES = 512 << 20,
    PPN_QCOW2_L2_CACHE_ENTRY_BYTES = 8 << 10,
    PPN_QCOW2_REFCOUNT_CACHE_BYTES = 64 << 20,
    PPN_QCOW2_DEFAULT_CACHE_BYTES = 32 << 20,
    PPN_QCOW2_DISK_PER_L2_BYTE = 8192,
    PPN_QCOW2_DISK_PER_REFCOUNT_BYTE = 32768
};

/* The memory that the caches can use beyond QEMU's default, which every VM's overhead includes. */
static inline uint64_t ppn_qcow2_cache_extra_bytes(uint64_t disk_bytes)
{
    uint64_t tables =
        ppn_min(disk_bytes / PPN_QCOW2_DISK_PER_L2_BYTE, PPN_QCOW2_L2_CACHE_BYTES) +
        ppn_min(disk_bytes / PPN_QCOW2_DISK_PER_REFCOUNT_BYTE, PPN_QCOW2_REFCOUNT_CACHE_BYTES);

    return tables - ppn_min(tables, PPN_QCOW2_DEFAULT_CACHE_BYTES);
}
