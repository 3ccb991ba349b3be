// SPDX-License-Identifier: ISC
#include "image/image_qcow2_write.h"

#include <string.h>

#include "base/slice.h"

enum { VERSION = 3, REFCOUNT_ORDER = 4 };

void image_qcow2_write_header(const struct image_qcow2_header *header,
                              uint8_t bytes[static QCOW2_V3_HEADER])
{
    struct ppn_writer out = ppn_writer(bytes, QCOW2_V3_HEADER);
    memset(bytes, 0, QCOW2_V3_HEADER);
    ppn_write(&out, ppn_slice(QCOW2_MAGIC, QCOW2_VERSION_AT));
    ppn_write_u32(&out, VERSION);
    out.size = QCOW2_CLUSTER_BITS_AT;
    ppn_write_u32(&out, header->cluster_bits);
    ppn_write_u64(&out, header->disk_bytes);
    out.size = QCOW2_L1_COUNT_AT;
    ppn_write_u32(&out, header->l1_count);
    ppn_write_u64(&out, UINT64_C(1) << header->cluster_bits); /* the offset of the L1 table */
    ppn_write_u64(&out, header->refcounts_offset);
    ppn_write_u32(&out, 1); /* the clusters of the refcount table */
    out.size = QCOW2_FEATURES_AT;
    ppn_write_u64(&out, header->features);
    out.size = QCOW2_HEADER_SIZE_AT - sizeof(uint32_t);
    ppn_write_u32(&out, REFCOUNT_ORDER);
    ppn_write_u32(&out, QCOW2_V3_HEADER);
}

void image_qcow2_write_refcounts(uint8_t *block, size_t size, uint64_t index, uint64_t clusters)
{
    for (size_t at = 0; at < size; at += 2) {
        block[at] = 0;
        block[at + 1] = ((index * size) + at) / 2 < clusters;
    }
}
