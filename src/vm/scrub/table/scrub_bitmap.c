// SPDX-License-Identifier: ISC
#include "vm/scrub/table/scrub_bitmap.h"

#include <libnbd.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/number.h"
#include "vm/scrub/table/scrub_table.h"

#define QUERY_MAX (UINT64_C(4095) << 20) /* a length in NBD has 32 bits */

enum { DIRTY = 1 };

struct reader {
    struct scrub_bitmap *bitmap;
    struct scrub_table *table;
    const char *context;
    uint64_t offset, disk_bytes;
};

static void mark(const struct reader *reader, uint64_t from, uint64_t to)
{
    uint32_t first = (uint32_t)(from >> SCRUB_BLOCK_BITS), end = scrub_blocks(to);

    for (uint32_t block = first; block < end; block++)
        reader->bitmap->bits[block / 8] |= (uint8_t)(1u << block % 8);
    if (reader->table)
        scrub_table_outdate(reader->table, first, end);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libnbd sets the signature */
static int on_extents(void *user, const char *context, uint64_t offset, uint32_t *entries,
                      size_t count, int *error) /* NOLINT(readability-non-const-parameter) */
{
    struct reader *reader = user;
    (void)error;
    if (strcmp(context, reader->context) != 0)
        return 0;

    for (size_t i = 0; i + 1 < count; i += 2) {
        reader->offset = ppn_min(offset + entries[i], reader->disk_bytes);
        if (entries[i + 1] & DIRTY)
            mark(reader, offset, reader->offset);
        offset = reader->offset;
    }
    return 0;
}

bool scrub_bitmap_read(struct scrub_bitmap *bitmap, struct nbd_handle *nbd, const char *context,
                       struct scrub_table *table)
{
    int64_t size = nbd_get_size(nbd);
    if (size <= 0 || size >> SCRUB_BLOCK_BITS >= INT32_MAX)
        return false;

    struct reader reader = {bitmap, table, context, 0, (uint64_t)size};
    nbd_extent_callback callback = {.callback = on_extents, .user_data = &reader};
    bitmap->blocks = scrub_blocks(reader.disk_bytes);
    bitmap->bits = calloc((bitmap->blocks / 8) + 1, 1);

    while (bitmap->bits && reader.offset < reader.disk_bytes) {
        uint64_t from = reader.offset, bytes = ppn_min(reader.disk_bytes - from, QUERY_MAX);
        if (nbd_block_status(nbd, bytes, from, callback, 0) != 0 || reader.offset <= from)
            return false;
    }
    return bitmap->bits != NULL;
}
