// SPDX-License-Identifier: ISC
#pragma once

/* The counterpart of image_qcow2_decode.h, for the structures that PPN writes without QEMU. Pure. */

#include <stddef.h>

#include "lib/image/image_qcow2_decode.h"

/* A file that PPN creates has the header in its first cluster, the L1 table in its second, a
 * refcount table of one cluster, and 16-bit refcounts. It has no backing file, no snapshots, and no
 * cluster that is free or shared. */
struct qcow2_new_file {
    uint64_t disk_bytes, refcounts_offset;
    uint32_t cluster_bits, l1_count;
    struct qcow2_features features;
};

void qcow2_encode_header(const struct qcow2_new_file *file, uint8_t bytes[static QCOW2_V3_HEADER]);
/* Fills the refcount block with this index, for a new file that has `clusters` clusters. */
void qcow2_encode_refcounts(uint8_t *block, size_t size, uint64_t index, uint64_t clusters);

/* `features.unknown` must not be set. */
uint64_t qcow2_encode_features(struct qcow2_features features);
/* Returns the L1 or L2 entry for a cluster that is neither shared nor compressed. */
uint64_t qcow2_encode_entry(uint64_t offset);
/* Returns the second half of an extended L2 entry. */
uint64_t qcow2_encode_subclusters(uint32_t allocated, uint32_t zeroed);

void qcow2_clear_snapshot_count(uint8_t header[static QCOW2_V2_HEADER]);
