// SPDX-License-Identifier: ISC
#pragma once

/* The source table: the checksums that a VM's own machine has computed for its disk, or for one
 * snapshot (docs/internals/scrub.md). These calls block.
 *
 * Each entry has a check value that covers the table's generation. So a corrupt entry is never
 * mistaken for a corrupt block, and a new generation invalidates all entries with one write.
 *
 * Only one program writes at a time. Others may read meanwhile, and use `serial` to ignore entries
 * that are newer than the data that they see. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "vm/scrub/core/scrub_rules.h"

/* for all files in a VM's folder that derive from its data */
#define SCRUB_FILE_PREFIX     "scrub-"
#define SCRUB_TABLE_FILE      SCRUB_FILE_PREFIX "disk.sums"
#define SCRUB_SNAPSHOT_PREFIX SCRUB_FILE_PREFIX "snapshot-" /* followed by the snapshot's id */

enum {
    SCRUB_TABLE_VERSION = 1,
    SCRUB_TABLE_HEADER = 48,
    SCRUB_TABLE_PAGE = 4096,
    SCRUB_TABLE_ENTRY = 24
};

struct scrub_header {
    uint64_t generation;
    uint32_t serial;             /* rises with each new point */
    struct ppn_request_id point; /* names the dirty bitmap */
};

void scrub_header_encode(const struct scrub_header *header,
                         uint8_t bytes[static SCRUB_TABLE_HEADER]);
/* Returns false if the header is damaged, or has another version. */
bool scrub_header_parse(const uint8_t bytes[static SCRUB_TABLE_HEADER],
                        struct scrub_header *header);

/* What a helper program must know to use a table. */
struct scrub_access {
    bool present, writes;
    struct scrub_header header;
    struct scrub_ranges damage; /* from the damage record */
};

enum { SCRUB_PIECE_BITS = 20, SCRUB_PIECE_BLOCKS = 1 << (SCRUB_PIECE_BITS - SCRUB_BLOCK_BITS) };

/* The adjacent blocks that a backup stores as one file, with one checksum. */
struct scrub_piece {
    uint32_t first;     /* the number of its first block */
    uint32_t collected; /* a bit for each block that scrub_table_collect has received */
    struct scrub_sum sums[SCRUB_PIECE_BLOCKS];
    uint8_t data[SCRUB_PIECE_BLOCKS][SCRUB_BLOCK_BYTES];
};

/* Set the first three fields, and zero the rest. */
struct scrub_table {
    int fd;
    struct scrub_header header;
    struct scrub_piece *piece; /* zeroed memory for scrub_table_collect, or NULL */

    bool failed; /* a read or a write has failed, so the file must be discarded */
    bool changed;
    uint64_t page_offset; /* 0 if no page is loaded */
    uint8_t page[SCRUB_TABLE_PAGE];
};

/* The checksum of SCRUB_BLOCK_BYTES bytes. */
struct scrub_sum scrub_sum_of(const uint8_t *block);

struct scrub_entry scrub_table_get(struct scrub_table *table, uint32_t block);
void scrub_table_put(struct scrub_table *table, uint32_t block, const struct scrub_sum *sum);
/* Marks the entries of these blocks as SCRUB_WRITTEN. Absent ones stay absent. */
void scrub_table_outdate(struct scrub_table *table, uint32_t first, uint32_t end);
/* Returns the first block from `block` on that has an entry, or else `end`. */
uint32_t scrub_table_next(struct scrub_table *table, uint32_t block, uint32_t end);
/* Checks what was read against the table, and stores its checksum if that is SCRUB_NEW. */
enum scrub_reading scrub_table_learn(struct scrub_table *table, uint32_t block,
                                     const struct scrub_sum *sum,
                                     const struct scrub_ranges *damage);
/* Writes the changes, but does not sync them. Returns false if the table has `failed`. */
bool scrub_table_flush(struct scrub_table *table);

/* ---- pieces ----
 *
 * A piece's checksum cannot be derived from those of its blocks, so the table stores it too. It is
 * found only with the block checksums that it was stored with, so it never has to be
 * invalidated. */

struct scrub_sum scrub_piece_sum(const struct scrub_piece *piece);
/* These two functions use only `first` and `sums` of the piece. The first returns false if no
 * checksum is stored for those values. */
bool scrub_table_get_piece(struct scrub_table *table, const struct scrub_piece *piece,
                           struct scrub_sum *sum);
void scrub_table_put_piece(struct scrub_table *table, const struct scrub_piece *piece,
                           const struct scrub_sum *sum);
/* A pass over the disk calls this for each block that it reads, in rising order, to store the
 * checksums of the pieces. `sum` must be that of `data`. */
void scrub_table_collect(struct scrub_table *table, uint32_t block, const uint8_t *data,
                         const struct scrub_sum *sum);
