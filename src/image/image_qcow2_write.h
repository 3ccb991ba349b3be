// SPDX-License-Identifier: ISC
#pragma once

/* The parts that are the same in all qcow2 files that PPN writes itself. Such a file has the header
 * in its first cluster, the L1 table in its second, a refcount table of one cluster, and refcounts
 * of 16 bits. It has no backing file, no snapshots, and no cluster that is free or shared. */

#include <stddef.h>

#include "image/image_qcow2_layout.h"

struct image_qcow2_header {
    uint32_t cluster_bits, l1_count;
    uint64_t disk_bytes, refcounts_offset, features;
};

void image_qcow2_write_header(const struct image_qcow2_header *header,
                              uint8_t bytes[static QCOW2_V3_HEADER]);
/* Fills the refcount block of this index, for a file of so many clusters. */
void image_qcow2_write_refcounts(uint8_t *block, size_t size, uint64_t index, uint64_t clusters);
