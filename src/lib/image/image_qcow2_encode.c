// SPDX-License-Identifier: ISC
#include "lib/image/image_qcow2_encode.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/image/image_qcow2_layout.h"

enum { VERSION = 3 };

static void put(uint8_t *at, size_t size, uint64_t value)
{
    for (; size > 0; value >>= 8)
        at[--size] = (uint8_t)value;
}

void qcow2_encode_header(const struct qcow2_new_file *file, uint8_t bytes[static QCOW2_V3_HEADER])
{
    memset(bytes, 0, QCOW2_V3_HEADER);
    memcpy(bytes, QCOW2_MAGIC, QCOW2_VERSION_AT);

    put(bytes + QCOW2_VERSION_AT, 4, VERSION);
    put(bytes + QCOW2_CLUSTER_BITS_AT, 4, file->cluster_bits);
    put(bytes + QCOW2_SIZE_AT, 8, file->disk_bytes);
    put(bytes + QCOW2_L1_COUNT_AT, 4, file->l1_count);
    put(bytes + QCOW2_L1_AT, 8, UINT64_C(1) << file->cluster_bits);
    put(bytes + QCOW2_REFCOUNTS_AT, 8, file->refcounts_offset);
    put(bytes + QCOW2_REFCOUNT_CLUSTERS_AT, 4, 1);
    put(bytes + QCOW2_FEATURES_AT, 8, qcow2_encode_features(file->features));
    put(bytes + QCOW2_REFCOUNT_ORDER_AT, 4, QCOW2_DEFAULT_REFCOUNT_ORDER);
    put(bytes + QCOW2_HEADER_SIZE_AT, 4, QCOW2_V3_HEADER);
}

void qcow2_encode_refcounts(uint8_t *block, size_t size, uint64_t index, uint64_t clusters)
{
    for (size_t at = 0; at < size; at += 2)
        put(block + at, 2, ((index * size) + at) / 2 < clusters);
}

uint64_t qcow2_encode_features(struct qcow2_features features)
{
    PPN_ASSERT(!features.unknown);

    return (features.dirty ? QCOW2_DIRTY : 0U) | (features.corrupt ? QCOW2_CORRUPT : 0U) |
           (features.data_file ? QCOW2_DATA_FILE : 0U) |
           (features.compression ? QCOW2_COMPRESSION : 0U) |
           (features.extended_l2 ? QCOW2_EXTENDED_L2 : 0U);
}

uint64_t qcow2_encode_entry(uint64_t offset)
{
    return offset | QCOW2_ENTRY_COPIED;
}

uint64_t qcow2_encode_subclusters(uint32_t allocated, uint32_t zeroed)
{
    return (uint64_t)zeroed << QCOW2_SUBCLUSTERS | allocated;
}

void qcow2_clear_snapshot_count(uint8_t header[static QCOW2_V2_HEADER])
{
    put(header + QCOW2_SNAPSHOT_COUNT_AT, 4, 0);
}
