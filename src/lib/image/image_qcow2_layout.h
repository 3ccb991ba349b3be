// SPDX-License-Identifier: ISC
#pragma once

/* The layout of a qcow2 file, from QEMU's docs/interop/qcow2.txt. All numbers are big-endian.
 * Only image_qcow2_decode.c, image_qcow2_encode.c and tests may include this header. */

#include <stdint.h>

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
    QCOW2_SNAPSHOTS_AT = 64,
    QCOW2_FEATURES_AT = 72,
    QCOW2_AUTOCLEAR_AT = 88,
    QCOW2_REFCOUNT_ORDER_AT = 96,
    QCOW2_HEADER_SIZE_AT = 100,
    QCOW2_COMPRESSION_AT = 104
};

/* The incompatible features. */
enum {
    QCOW2_DIRTY = 1 << 0,
    QCOW2_CORRUPT = 1 << 1,
    QCOW2_DATA_FILE = 1 << 2,
    QCOW2_COMPRESSION = 1 << 3,
    QCOW2_EXTENDED_L2 = 1 << 4,
    QCOW2_KNOWN_FEATURES = (1 << 5) - 1
};
enum { QCOW2_AUTOCLEAR_BITMAPS = 1 << 0 };
enum { QCOW2_TYPE_DEFLATE, QCOW2_TYPE_ZSTD };
enum { QCOW2_DEFAULT_REFCOUNT_ORDER = 4, QCOW2_REFCOUNT_ORDER_MAX = 6 };

/* A header extension starts with its type and the length of its data. */
enum { QCOW2_TYPE_END = 0, QCOW2_TYPE_BITMAPS = 0x23852875, QCOW2_TYPE_DATA_FILE = 0x44415441 };
enum {
    QCOW2_EXTENSION_LENGTH_AT = 4,
    QCOW2_BITMAPS_COUNT_AT = 8,
    QCOW2_BITMAPS_RESERVED_AT = 12,
    QCOW2_BITMAPS_DIRECTORY_SIZE_AT = 16,
    QCOW2_BITMAPS_DIRECTORY_AT = 24
};

/* An entry of an L1 or L2 table. */
#define QCOW2_ENTRY_OFFSET     UINT64_C(0x00fffffffffffe00)
#define QCOW2_ENTRY_COPIED     (UINT64_C(1) << 63)
#define QCOW2_ENTRY_COMPRESSED (UINT64_C(1) << 62)
#define QCOW2_ENTRY_ZERO       UINT64_C(1)
enum { QCOW2_COMPRESSED_BITS = 62, QCOW2_COMPRESSED_SECTOR = 512 };

/* An entry of the snapshot table starts with the offset of its L1 table. Its extra data, its id and
 * its name follow it. */
enum {
    QCOW2_SNAPSHOT_L1_COUNT_AT = 8,
    QCOW2_SNAPSHOT_ID_SIZE_AT = 12,
    QCOW2_SNAPSHOT_NAME_SIZE_AT = 14,
    QCOW2_SNAPSHOT_EXTRA_SIZE_AT = 36,
    QCOW2_SNAPSHOT_DISK_SIZE_AT = 48 /* in the extra data */
};

/* An entry of the bitmap directory starts with the offset of its table. Its extra data and its name
 * follow it. */
enum {
    QCOW2_BITMAP_TABLE_COUNT_AT = 8,
    QCOW2_BITMAP_FLAGS_AT = 12,
    QCOW2_BITMAP_GRANULARITY_AT = 17,
    QCOW2_BITMAP_NAME_SIZE_AT = 18,
    QCOW2_BITMAP_EXTRA_SIZE_AT = 20
};
enum { QCOW2_BITMAP_IN_USE = 1 << 0, QCOW2_BITMAP_AUTO = 1 << 1 };
enum { QCOW2_BITMAP_ALL_ONES = 1 }; /* an entry of a bitmap's table that needs no cluster */
