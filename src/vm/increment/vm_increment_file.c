// SPDX-License-Identifier: ISC
#include "vm/increment/vm_increment_file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/slice.h"
#include "lib/image/image_qcow2_encode.h"
#include "vm/core/vm.h"

enum { CLUSTER_BITS = 16, CLUSTER = 1 << CLUSTER_BITS, ENTRY = QCOW2_ENTRY_BYTES };

static uint64_t parts(uint64_t bytes, uint64_t part)
{
    return (bytes + part - 1) / part;
}

static uint64_t l1_count(uint64_t disk_bytes)
{
    return parts(disk_bytes, (uint64_t)CLUSTER / ENTRY * CLUSTER);
}

/* The header is followed by the L1 table, which is a hole, the refcount table, and its one block. */
static uint64_t refcount_table(uint64_t disk_bytes)
{
    return 1 + parts(l1_count(disk_bytes) * ENTRY, CLUSTER);
}

static bool write_cluster(int fd, uint64_t index, const uint8_t bytes[static CLUSTER])
{
    errno = ENOSPC; /* a short write sets no errno */
    return pwrite(fd, bytes, CLUSTER, (off_t)(index * CLUSTER)) == CLUSTER;
}

bool vm_increment_create(int fd, uint64_t disk_bytes)
{
    uint8_t bytes[CLUSTER] = {};
    uint64_t table = refcount_table(disk_bytes), block = table + 1;
    PPN_ASSERT(disk_bytes <= VM_DISK_MAX);

    struct ppn_writer entries = ppn_writer(bytes, CLUSTER);
    ppn_write_u64(&entries, block * CLUSTER);
    if (!write_cluster(fd, table, bytes))
        return false;

    qcow2_encode_refcounts(bytes, CLUSTER, 0, block + 1);
    if (!write_cluster(fd, block, bytes))
        return false;

    memset(bytes, 0, CLUSTER);
    qcow2_encode_header(&(struct qcow2_new_file){.disk_bytes = disk_bytes,
                                                 .refcounts_offset = table * CLUSTER,
                                                 .cluster_bits = CLUSTER_BITS,
                                                 .l1_count = (uint32_t)l1_count(disk_bytes)},
                        bytes);
    return write_cluster(fd, 0, bytes);
}

uint64_t vm_increment_empty_bytes(uint64_t disk_bytes)
{
    return (refcount_table(disk_bytes) + 2) * CLUSTER;
}
