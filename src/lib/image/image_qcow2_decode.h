// SPDX-License-Identifier: ISC
#pragma once

/* Decodes the structures of a qcow2 file. No other code knows their offsets, masks and flags, which
 * tests/unit/layers enforces. The functions are pure, and accept any bytes. If a slice is shorter
 * than its structure, the missing bytes count as zeros.
 *
 * Decoding does not validate, because the callers need different rules: an imported image must have
 * no snapshots, while a salvage has to read a file that is marked corrupt. Each caller does its own
 * I/O, and must check every offset and count before using it. */

#include <stdint.h>

#include "lib/base/slice.h"

#define QCOW2_MAGIC "QFI\xfb"

/* How many bytes to read for each structure. */
enum {
    QCOW2_V2_HEADER = 72,
    QCOW2_HEADER_WITH_FEATURES = 80,
    QCOW2_V3_HEADER = 104,
    QCOW2_HEADER_BYTES = 112, /* includes the compression type */
    QCOW2_EXTENSION_MIN = 8,
    QCOW2_EXTENSION_BYTES = 32, /* includes the fields of the bitmaps extension */
    QCOW2_ENTRY_BYTES = 8,      /* in all tables, except extended L2 tables */
    QCOW2_EXTENDED_ENTRY_BYTES = 16,
    QCOW2_SNAPSHOT_MIN = 40,
    QCOW2_SNAPSHOT_BYTES = 56, /* includes the size of the disk */
    QCOW2_BITMAP_BYTES = 24
};

enum { QCOW2_CLUSTER_BITS_MIN = 9, QCOW2_CLUSTER_BITS_MAX = 21 };
enum { QCOW2_SUBCLUSTER_BITS = 5, QCOW2_SUBCLUSTERS = 1 << QCOW2_SUBCLUSTER_BITS };

/* A table's offset in the file, and its number of entries. */
struct qcow2_table {
    uint64_t offset, count;
};

/* ---- the header ---- */

/* The incompatible features. A reader must refuse a file with a feature that it does not
 * support. */
struct qcow2_features {
    bool dirty;       /* the reference counts may be out of date */
    bool corrupt;     /* QEMU has found invalid metadata */
    bool data_file;   /* the data is in another file */
    bool compression; /* the compression type is not deflate */
    bool extended_l2; /* clusters are divided into subclusters */
    bool unknown;
};

enum qcow2_compression { QCOW2_DEFLATE, QCOW2_ZSTD, QCOW2_UNKNOWN_COMPRESSION };

/* In a version 2 header, the fields that version 3 added have their default values. If
 * cluster_bytes is 0, so are l2_entries and refcounts.count. */
struct qcow2_header {
    uint64_t disk_bytes;
    uint64_t cluster_bytes; /* 0 if cluster_bits is out of range */
    uint64_t l2_entries;    /* the number of entries in one L2 table */
    uint64_t backing_name_offset;
    struct qcow2_table l1, refcounts, snapshots;
    uint32_t version, cluster_bits, l2_entry_bytes, backing_name_bytes;
    uint32_t header_bytes;              /* the extensions start here */
    uint32_t refcount_bits;             /* 0 if out of range */
    enum qcow2_compression compression; /* decoded even if the header is too short to include it */
    struct qcow2_features features;
    bool has_magic, encrypted;
    bool has_compression_type; /* header_bytes includes `compression` */
    bool has_autoclear;        /* any autoclear feature is set, such as the one for bitmaps */
    bool has_bitmaps;          /* the bitmaps extension is up to date */
    bool may_have_bitmaps;     /* that bit, read even in version 2 in case the version is damaged */
};

struct qcow2_header qcow2_decode_header(struct ppn_slice bytes);

/* The 64-bit fields of the header that the metadata check reports or rewrites. */
enum qcow2_field {
    QCOW2_FIELD_DISK_BYTES,
    QCOW2_FIELD_L1,
    QCOW2_FIELD_FEATURES,
    QCOW2_FIELD_AUTOCLEAR
};

uint64_t qcow2_field_offset(enum qcow2_field field);

enum qcow2_extension_type {
    QCOW2_EXTENSION_END,
    QCOW2_EXTENSION_BITMAPS,
    QCOW2_EXTENSION_DATA_FILE,
    QCOW2_EXTENSION_OTHER
};

struct qcow2_extension {
    uint64_t end_offset, next_offset; /* the two differ by the padding */
    enum qcow2_extension_type type;

    /* The remaining fields are set only for the bitmaps extension. */
    bool has_wrong_length, has_reserved_bits;
    struct qcow2_table directory;
    uint64_t directory_bytes;
};

/* Here and below, `offset` is where `bytes` start in the file. */
struct qcow2_extension qcow2_decode_extension(struct ppn_slice bytes, uint64_t offset);

/* ---- tables ---- */

/* An entry as it is stored. `subclusters` is the second half of an extended L2 entry, or else 0. */
struct qcow2_raw_entry {
    uint64_t value, subclusters;
};

/* `bytes` is exactly one entry of any table. */
struct qcow2_raw_entry qcow2_load_entry(struct ppn_slice bytes);

/* An entry of an L1 table or of the refcount table, which points to another table. */
struct qcow2_pointer {
    uint64_t offset; /* without the reserved bits; 0 if there is no table */
    /* This keeps the reserved bits. If one is set, the offset is misaligned or beyond any file. */
    uint64_t strict_offset;
    bool copied; /* the cluster's reference count is 1 */
};

struct qcow2_pointer qcow2_decode_pointer(uint64_t value);

/* An entry of an L2 table, which says where one cluster of the disk is stored. */
struct qcow2_mapping {
    /* as in struct qcow2_pointer; compressed data may start at any byte */
    uint64_t offset, strict_offset;
    uint64_t compressed_bytes;  /* from `offset` to the end of the data's last sector */
    uint32_t allocated, zeroed; /* one bit for each subcluster */
    bool copied, compressed;
    bool zero; /* the cluster reads as zeros; extended entries use `zeroed` instead */
};

struct qcow2_mapping qcow2_decode_mapping(const struct qcow2_header *header,
                                          struct qcow2_raw_entry entry);

/* Returns the count with this index in a refcount block. header->refcount_bits must not be 0. */
uint64_t qcow2_decode_refcount(const struct qcow2_header *header, struct ppn_slice block,
                               uint64_t index);

/* ---- snapshots and bitmaps ---- */

/* An entry of the snapshot table. */
struct qcow2_snapshot {
    struct qcow2_table l1;
    uint64_t name_offset, next_offset;
    uint64_t disk_bytes;
    uint32_t name_bytes, extra_bytes;
    bool has_disk_bytes; /* both the extra data and the slice are long enough to include it */
};

struct qcow2_snapshot qcow2_decode_snapshot(struct ppn_slice bytes, uint64_t offset);

/* An entry of the bitmap directory. */
struct qcow2_bitmap {
    struct qcow2_table table;
    uint64_t name_offset, next_offset;
    uint32_t name_bytes;
    uint32_t granularity_bits; /* each bit stands for 2^granularity_bits bytes of the disk */
    /* a running QEMU has newer bits, or a QEMU died before saving them */
    bool in_use;
    bool recording; /* QEMU records every write in this bitmap */
    bool has_other_flags;
};

struct qcow2_bitmap qcow2_decode_bitmap(struct ppn_slice bytes, uint64_t offset);

/* An entry of a bitmap's table. A cluster whose bits are all equal does not have to be stored. */
struct qcow2_bitmap_cluster {
    uint64_t strict_offset; /* 0 if it is not stored */
    bool all_ones;
};

struct qcow2_bitmap_cluster qcow2_decode_bitmap_cluster(uint64_t value);
