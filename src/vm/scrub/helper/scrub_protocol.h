// SPDX-License-Identifier: ISC
#pragma once

/* How the daemon talks to the confined program ppn-scrub (vm/job/vm_helper.h). Lists and data are in
 * memory that both share. It holds only integers, and the daemon checks every count in it. */

#include "lib/base/time.h"
#include "vm/scrub/table/scrub_table.h"

enum {
    SCRUB_PROTOCOL = 1,
    SCRUB_FOUND_MAX = 4096,   /* a slice ends early when it has found this many blocks */
    SCRUB_LISTED_MAX = 16384, /* checksums of the replica that are fetched at a time */
    SCRUB_BATCH_MAX = 16,     /* blocks that are repaired at a time */
    SCRUB_SECTOR_BYTES = 4096,
    SCRUB_SECTORS = SCRUB_BLOCK_BYTES / SCRUB_SECTOR_BYTES,
    SCRUB_NAME_BYTES = 64
};

enum {
    SCRUB_FD_SHARED = 3,
    SCRUB_FD_TABLE,
    SCRUB_FD_OTHER, /* an NBD connection, or the table of the newer snapshot */
    SCRUB_FD_DISK,
    SCRUB_FD_BASE
};

enum scrub_operation {
    /* Compares a slice with the table and with `listed`, and fills `found`. */
    SCRUB_OP_SCAN,
    /* The same for the blocks that a snapshot does not share with the next newer state. */
    SCRUB_OP_SCAN_SNAPSHOT,
    SCRUB_OP_OUTDATE, /* invalidates the entries that the exported bitmap marks */
    SCRUB_OP_FILTER,  /* adds what the exported bitmaps say to the flags of `found` and `batch` */
    SCRUB_OP_EXAMINE, /* reads the blocks of `batch` */
    SCRUB_OP_WRITE,   /* writes those that have SCRUB_FLAG_WRITE, and stores their checksums */
    /* On the replica's machine, whose table is that of vm_checksums.h. */
    SCRUB_OP_LIST, /* fills `listed` */
    SCRUB_OP_READ  /* reads the blocks of `batch` */
};

enum scrub_flag {
    SCRUB_FLAG_DAMAGED = 1 << 0,      /* the block is unreadable, or differs from the table */
    SCRUB_FLAG_DIRTY = 1 << 1,        /* written since the table's point */
    SCRUB_FLAG_UNREPLICATED = 1 << 2, /* written since the replica's point */
    SCRUB_FLAG_WRITE = 1 << 3
};

struct scrub_order {
    uint32_t protocol;
    enum scrub_operation operation;
    uint32_t layer_count, formats[2];
    struct scrub_access table;

    uint32_t first_block, end_block;
    struct ppn_duration slice;
    bool has_replica; /* `listed` describes these blocks, or the replica's bitmap is exported */
    bool relocates;   /* a write first frees the sector, so that the file system picks another */
    uint32_t found_count, listed_count, batch_count;

    char name[SCRUB_NAME_BYTES]; /* the name of the export, or the tag of the snapshot */
    /* the tag of the next newer snapshot, or "" for the disk itself */
    char newer[SCRUB_NAME_BYTES];
    struct scrub_header newer_header;
};

struct scrub_answer {
    uint64_t failed; /* the message is on standard error */
    uint64_t table_failed;
    uint64_t next_block; /* 0 if the disk is done */
    uint64_t count;      /* the number of entries in `found` or `listed` */
    uint64_t read_bytes;
};

struct scrub_found {
    uint32_t block, flags;
};

/* This is also sent between members, so the block number is big-endian. */
struct scrub_listed {
    uint8_t block[4];
    struct scrub_sum sum;
};

struct scrub_block {
    struct scrub_found at;
    uint32_t knowledge; /* this and `expected` are the table's entry */
    struct scrub_sum expected, sum;
    /* A bit for each sector. Only those that disk.qcow2 stores as plain data can be rewritten. */
    uint32_t unreadable, rewritable, to_write;
    /* Unreadable parts are zeros. The buffer is aligned for O_DIRECT. */
    _Alignas(SCRUB_SECTOR_BYTES) uint8_t data[SCRUB_BLOCK_BYTES];
};

struct scrub_shared {
    struct scrub_found found[SCRUB_FOUND_MAX];
    struct scrub_listed listed[SCRUB_LISTED_MAX]; /* in rising order, without blocks of zeros */
    struct scrub_block batch[SCRUB_BATCH_MAX];
};

static inline uint64_t scrub_sector_offset(uint32_t block, uint32_t sector)
{
    return ((uint64_t)block << SCRUB_BLOCK_BITS) + ((uint64_t)sector * SCRUB_SECTOR_BYTES);
}
