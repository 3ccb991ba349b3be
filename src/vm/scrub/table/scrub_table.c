// SPDX-License-Identifier: ISC
#include "vm/scrub/table/scrub_table.h"

#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/hash.h"
#include "lib/os/os_sparse.h"

#define MAGIC "ppn-srcs"

enum { GENERATION_AT = 12, SERIAL_AT = 20, POINT_AT = 24 };
enum { PAGE_PIECES = SCRUB_TABLE_PAGE / SCRUB_TABLE_ENTRY / (SCRUB_PIECE_BLOCKS + 1) };
enum { PAGE_ENTRIES = PAGE_PIECES * SCRUB_PIECE_BLOCKS, CHECK_AT = SCRUB_SUM_BYTES + 4 };

void scrub_header_encode(const struct scrub_header *header,
                         uint8_t bytes[static SCRUB_TABLE_HEADER])
{
    struct ppn_writer writer = ppn_writer(bytes, SCRUB_TABLE_HEADER);

    ppn_write(&writer, ppn_slice(MAGIC, strlen(MAGIC)));
    ppn_write_u32(&writer, SCRUB_TABLE_VERSION);
    ppn_write_u64(&writer, header->generation);
    ppn_write_u32(&writer, header->serial);
    ppn_write(&writer, ppn_slice(header->point.bytes, PPN_REQUEST_ID_SIZE));
    ppn_write_u64(&writer, ppn_hash64((struct ppn_hash_key){0}, ppn_written(&writer)));
}

bool scrub_header_parse(const uint8_t bytes[static SCRUB_TABLE_HEADER], struct scrub_header *header)
{
    uint8_t expected[SCRUB_TABLE_HEADER];

    header->generation = ppn_read_u64(bytes + GENERATION_AT);
    header->serial = ppn_read_u32(bytes + SERIAL_AT);
    memcpy(header->point.bytes, bytes + POINT_AT, PPN_REQUEST_ID_SIZE);

    scrub_header_encode(header, expected);
    return memcmp(bytes, expected, sizeof(expected)) == 0 && header->serial < INT32_MAX;
}

struct scrub_sum scrub_sum_of(const uint8_t *block)
{
    struct scrub_sum sum = {0};
    if (!ppn_all_zero(block, SCRUB_BLOCK_BYTES))
        (void)crypto_generichash(sum.bytes, sizeof(sum.bytes), block, SCRUB_BLOCK_BYTES, NULL, 0);
    return sum;
}

/* ---- pages; the first one has only the header ---- */

static uint64_t page_offset_of(uint32_t block)
{
    return ((uint64_t)(block / PAGE_ENTRIES) + 1) * SCRUB_TABLE_PAGE;
}

bool scrub_table_flush(struct scrub_table *table)
{
    if (table->changed && pwrite(table->fd, table->page, sizeof(table->page),
                                 (off_t)table->page_offset) != (ssize_t)sizeof(table->page))
        table->failed = true;

    table->changed = false;
    return !table->failed;
}

/* After a failure all entries read as absent, because the file may have missed an update. */
static uint8_t *entry_at(struct scrub_table *table, uint32_t block)
{
    uint64_t offset = page_offset_of(block);

    if (offset != table->page_offset) {
        table->failed = !scrub_table_flush(table) ||
                        os_sparse_read(table->fd, offset, table->page, sizeof(table->page)) != 0;
        table->page_offset = offset;
        if (table->failed)
            memset(table->page, 0, sizeof(table->page));
    }
    return table->page + ((size_t)(block % PAGE_ENTRIES) * SCRUB_TABLE_ENTRY);
}

/* ---- entries ---- */

static uint32_t check_of(const struct scrub_table *table, uint32_t block, const uint8_t *entry)
{
    struct ppn_hash_key key = {table->header.generation, block};
    return (uint32_t)ppn_hash64(key, ppn_slice(entry, CHECK_AT));
}

static void store(struct scrub_table *table, uint32_t block, struct scrub_sum sum, uint32_t serial)
{
    uint8_t *entry = entry_at(table, block);
    struct ppn_writer writer = ppn_writer(entry, SCRUB_TABLE_ENTRY);

    ppn_write(&writer, ppn_slice(sum.bytes, SCRUB_SUM_BYTES));
    ppn_write_u32(&writer, serial);
    ppn_write_u32(&writer, check_of(table, block, entry));
    table->changed = true;
}

struct scrub_entry scrub_table_get(struct scrub_table *table, uint32_t block)
{
    const uint8_t *bytes = entry_at(table, block);
    struct scrub_entry entry = {.serial = ppn_read_u32(bytes + SCRUB_SUM_BYTES)};
    memcpy(entry.sum.bytes, bytes, SCRUB_SUM_BYTES);

    if (ppn_all_zero(bytes, SCRUB_TABLE_ENTRY))
        entry.knowledge = SCRUB_ABSENT;
    else if (ppn_read_u32(bytes + CHECK_AT) != check_of(table, block, bytes))
        entry.knowledge = SCRUB_UNTRACKED;
    else
        entry.knowledge = entry.serial == 0 ? SCRUB_WRITTEN : SCRUB_CURRENT;
    return entry;
}

void scrub_table_put(struct scrub_table *table, uint32_t block, const struct scrub_sum *sum)
{
    store(table, block, *sum, table->header.serial + 1);
}

uint32_t scrub_table_next(struct scrub_table *table, uint32_t block, uint32_t end)
{
    for (; block < end && !table->failed; block++) {
        if (block % PAGE_ENTRIES == 0 && scrub_table_flush(table)) {
            uint64_t data = os_sparse_next_data(table->fd, page_offset_of(block));
            uint64_t first = (data / SCRUB_TABLE_PAGE - 1) * PAGE_ENTRIES;
            if (first >= end)
                break;
            block = (uint32_t)first;
        }

        if (!ppn_all_zero(entry_at(table, block), SCRUB_TABLE_ENTRY))
            return block;
    }
    return end;
}

void scrub_table_outdate(struct scrub_table *table, uint32_t first, uint32_t end)
{
    for (uint32_t block = scrub_table_next(table, first, end); block < end;
         block = scrub_table_next(table, block + 1, end))
        store(table, block, scrub_table_get(table, block).sum, 0);
}

enum scrub_reading scrub_table_learn(struct scrub_table *table, uint32_t block,
                                     const struct scrub_sum *sum, const struct scrub_ranges *damage)
{
    struct scrub_entry entry = scrub_table_get(table, block);
    enum scrub_reading reading = scrub_check(&entry, sum, scrub_ranges_state(damage, block));

    if (reading == SCRUB_NEW)
        scrub_table_put(table, block, sum);
    return reading;
}

/* ---- pieces; in each page, their entries follow those of the blocks ---- */

struct scrub_sum scrub_piece_sum(const struct scrub_piece *piece)
{
    const uint8_t *data = (const uint8_t *)piece->data;
    struct scrub_sum sum = {0};

    if (!ppn_all_zero(data, sizeof(piece->data)))
        (void)crypto_generichash(sum.bytes, sizeof(sum.bytes), data, sizeof(piece->data), NULL, 0);
    return sum;
}

static uint8_t *piece_at(struct scrub_table *table, const struct scrub_piece *piece)
{
    uint32_t in_page = piece->first % PAGE_ENTRIES;
    size_t index = PAGE_ENTRIES + (in_page / SCRUB_PIECE_BLOCKS);

    return entry_at(table, piece->first - in_page) + (index * SCRUB_TABLE_ENTRY);
}

static uint64_t piece_check(const struct scrub_table *table, const struct scrub_piece *piece,
                            const struct scrub_sum *sum)
{
    struct scrub_sum all[SCRUB_PIECE_BLOCKS + 1] = {*sum};

    memcpy(all + 1, piece->sums, sizeof(piece->sums));
    return ppn_hash64((struct ppn_hash_key){table->header.generation, piece->first},
                      ppn_slice(all, sizeof(all)));
}

bool scrub_table_get_piece(struct scrub_table *table, const struct scrub_piece *piece,
                           struct scrub_sum *sum)
{
    *sum = (struct scrub_sum){0};
    if (ppn_all_zero((const uint8_t *)piece->sums, sizeof(piece->sums)))
        return true;

    const uint8_t *bytes = piece_at(table, piece);
    memcpy(sum->bytes, bytes, SCRUB_SUM_BYTES);
    return ppn_read_u64(bytes + SCRUB_SUM_BYTES) == piece_check(table, piece, sum);
}

void scrub_table_put_piece(struct scrub_table *table, const struct scrub_piece *piece,
                           const struct scrub_sum *sum)
{
    struct ppn_writer writer = ppn_writer(piece_at(table, piece), SCRUB_TABLE_ENTRY);

    ppn_write(&writer, ppn_slice(sum->bytes, SCRUB_SUM_BYTES));
    ppn_write_u64(&writer, piece_check(table, piece, sum));
    table->changed = true;
}

/* Assumes that the blocks that the pass has skipped are zeros. A wrong guess does no harm, because
 * nobody will ask for those checksums. Returns false if the table already shows that the guess is
 * wrong. */
static bool fill_gaps(struct scrub_table *table, struct scrub_piece *piece)
{
    for (uint32_t i = 0; i < SCRUB_PIECE_BLOCKS; i++) {
        if (piece->collected >> i & 1)
            continue;

        struct scrub_entry skipped = scrub_table_get(table, piece->first + i);
        piece->sums[i] = (struct scrub_sum){0};
        if (skipped.knowledge == SCRUB_CURRENT && !scrub_sum_equal(&skipped.sum, &piece->sums[i]))
            return false;
        memset(piece->data[i], 0, SCRUB_BLOCK_BYTES);
    }
    return true;
}

static void finish_piece(struct scrub_table *table, struct scrub_piece *piece)
{
    struct scrub_sum sum;

    if (piece->collected && fill_gaps(table, piece) && !scrub_table_get_piece(table, piece, &sum)) {
        sum = scrub_piece_sum(piece);
        scrub_table_put_piece(table, piece, &sum);
    }
    piece->collected = 0;
}

void scrub_table_collect(struct scrub_table *table, uint32_t block, const uint8_t *data,
                         const struct scrub_sum *sum)
{
    struct scrub_piece *piece = table->piece;
    uint32_t index = block % SCRUB_PIECE_BLOCKS;
    if (!piece)
        return;

    if (piece->first != block - index)
        finish_piece(table, piece);

    piece->first = block - index;
    piece->collected |= 1u << index;
    piece->sums[index] = *sum;
    memcpy(piece->data[index], data, SCRUB_BLOCK_BYTES);

    if (index == SCRUB_PIECE_BLOCKS - 1)
        finish_piece(table, piece);
}
