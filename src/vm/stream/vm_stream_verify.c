// SPDX-License-Identifier: ISC
#include "vm/stream/vm_stream_verify.h"

#include <string.h>

#include "lib/base/number.h"

bool vm_stream_verifier_open(struct vm_stream_verifier *verifier, struct nbd_handle *nbd)
{
    const struct scrub_access *access = &verifier->source->table;

    verifier->table = (struct scrub_table){.fd = VM_STREAM_FD_TABLE, .header = access->header};
    return !access->present ||
           scrub_bitmap_read(&verifier->dirty, nbd, SCRUB_BITMAP_CONTEXT(SCRUB_BITMAP_TABLE),
                             access->writes ? &verifier->table : NULL);
}

/* Computes the checksum of `next_block`, and reads that block if the range has only a part of it. */
static bool sum_block(struct vm_stream_verifier *verifier, uint64_t from, uint64_t to,
                      const uint8_t *data, struct scrub_sum *sum)
{
    uint64_t start = (uint64_t)verifier->next_block << SCRUB_BLOCK_BITS;
    size_t size = ppn_min(SCRUB_BLOCK_BYTES, verifier->disk_bytes - start);

    if (start >= from && start + SCRUB_BLOCK_BYTES <= to) {
        *sum = data ? scrub_sum_of(data + (start - from)) : (struct scrub_sum){0};
        if (data)
            scrub_table_collect(&verifier->table, verifier->next_block, data + (start - from), sum);
        return true;
    }

    memset(verifier->block + size, 0, SCRUB_BLOCK_BYTES - size);
    if (!verifier->read(verifier->context, start, verifier->block, size))
        return false;
    *sum = scrub_sum_of(verifier->block);
    scrub_table_collect(&verifier->table, verifier->next_block, verifier->block, sum);
    return true;
}

/* Whether an entry says anything about this stream's point, for a stream that only reads the table. */
static bool applies(const struct vm_stream_verifier *verifier, const struct scrub_entry *entry,
                    enum scrub_state recorded)
{
    if (scrub_bitmap_has(&verifier->dirty, verifier->next_block))
        return false;
    if (entry->knowledge == SCRUB_CURRENT)
        return entry->serial <= verifier->table.header.serial;
    return recorded != SCRUB_HEALTHY;
}

static bool verify_block(struct vm_stream_verifier *verifier, uint64_t from, uint64_t to,
                         const uint8_t *data)
{
    const struct scrub_access *access = &verifier->source->table;
    struct scrub_entry entry = scrub_table_get(&verifier->table, verifier->next_block);
    enum scrub_state recorded = scrub_ranges_state(&access->damage, verifier->next_block);
    struct scrub_sum sum;

    if (!access->writes && !applies(verifier, &entry, recorded))
        return true;
    /* A bad sector elsewhere in the block does not hold up what the guest has just written. */
    if (!sum_block(verifier, from, to, data, &sum))
        return entry.knowledge != SCRUB_CURRENT;

    enum scrub_reading reading = scrub_check(&entry, &sum, recorded);
    if (reading == SCRUB_NEW && access->writes)
        scrub_table_put(&verifier->table, verifier->next_block, &sum);
    return scrub_may_send(reading, recorded, verifier->source->purpose);
}

/* The damage record also applies to blocks that have no entry, and when there is no table at all. */
static bool record_allows(struct vm_stream_verifier *verifier, uint32_t first, uint32_t end)
{
    const struct scrub_ranges *damage = &verifier->source->table.damage;
    const struct scrub_range *range = scrub_ranges_from(damage, first);

    for (; range && range->first < end; range = scrub_ranges_from(damage, range->end)) {
        if (!scrub_may_send(SCRUB_NEW, range->state, verifier->source->purpose)) {
            verifier->next_block = range->first > first ? range->first : first;
            return false;
        }
    }
    return true;
}

bool vm_stream_verify(struct vm_stream_verifier *verifier, uint64_t from, uint64_t to,
                      const uint8_t *data)
{
    uint32_t first = (uint32_t)(from >> SCRUB_BLOCK_BITS), end = scrub_blocks(to);
    if (!record_allows(verifier, first, end))
        return false;
    if (!verifier->source->table.present)
        return true;

    if (verifier->next_block < first)
        verifier->next_block = first;
    for (; verifier->next_block < end; verifier->next_block++) {
        /* Zeros get no new entries, so that trimming a large disk does not fill the table. The last
         * block is left for the next range, which may have data in it. */
        if (!data)
            verifier->next_block = scrub_table_next(&verifier->table, verifier->next_block, end);
        if (verifier->next_block == end) {
            verifier->next_block--;
            break;
        }

        if (!verify_block(verifier, from, to, data))
            return false;
    }
    return true;
}
