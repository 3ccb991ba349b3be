// SPDX-License-Identifier: ISC
#pragma once

/* Reads a dirty bitmap from an NBD export, which is the only way to see its bits. It blocks. */

#include <stdint.h>

/* The names of the exported copies of the source table's bitmap, and of the replica's. */
#define SCRUB_BITMAP_TABLE         "table"
#define SCRUB_BITMAP_REPLICA       "replica"
#define SCRUB_BITMAP_CONTEXT(name) "qemu:dirty-bitmap:" name

struct nbd_handle;
struct scrub_table;

struct scrub_bitmap {
    uint32_t blocks;
    uint8_t *bits; /* the caller frees them */
};

/* Unless `table` is NULL, it also invalidates the entries of the dirty blocks. Returns false on
 * failure. */
bool scrub_bitmap_read(struct scrub_bitmap *bitmap, struct nbd_handle *nbd, const char *context,
                       struct scrub_table *table);

static inline bool scrub_bitmap_has(const struct scrub_bitmap *bitmap, uint32_t block)
{
    return block < bitmap->blocks && (bitmap->bits[block / 8] >> block % 8 & 1) != 0;
}
