// SPDX-License-Identifier: ISC
#pragma once

/* The layout of a qcow2 file, from QEMU's docs/interop/qcow2.txt. All numbers are big-endian. */

#include <stdint.h>

#define QCOW2_MAGIC "QFI\xfb"

/* Offsets in the header. Version 2 ends before the features. */
enum {
    QCOW2_VERSION_AT = 4,
    QCOW2_BACKING_AT = 8,
    QCOW2_BACKING_SIZE_AT = 16,
    QCOW2_CLUSTER_BITS_AT = 20,
    QCOW2_SIZE_AT = 24,
    QCOW2_ENCRYPTION_AT = 32,
    QCOW2_L1_COUNT_AT = 36,
    QCOW2_L1_AT = 40,
    QCOW2_REFCOUNTS_AT = 48,
    QCOW2_REFCOUNT_CLUSTERS_AT = 56,
    QCOW2_SNAPSHOT_COUNT_AT = 60,
    QCOW2_FEATURES_AT = 72,
    QCOW2_AUTOCLEAR_AT = 88,
    QCOW2_HEADER_SIZE_AT = 100,
    QCOW2_COMPRESSION_AT = 104
};
enum { QCOW2_V3_HEADER = 104, QCOW2_CLUSTER_BITS_MIN = 9, QCOW2_CLUSTER_BITS_MAX = 21 };

/* The incompatible features: a reader that does not know one must refuse the file. */
enum {
    QCOW2_DIRTY = 1 << 0,
    QCOW2_CORRUPT = 1 << 1,
    QCOW2_DATA_FILE = 1 << 2,
    QCOW2_COMPRESSION = 1 << 3,
    QCOW2_EXTENDED_L2 = 1 << 4
};

/* An entry of an L1 or L2 table. */
#define QCOW2_ENTRY_OFFSET     UINT64_C(0x00fffffffffffe00)
#define QCOW2_ENTRY_COPIED     (UINT64_C(1) << 63) /* the cluster's refcount is 1 */
#define QCOW2_ENTRY_COMPRESSED (UINT64_C(1) << 62)
#define QCOW2_ENTRY_ZERO       UINT64_C(1)
