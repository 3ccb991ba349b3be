// SPDX-License-Identifier: ISC
#include "vm/scrub/core/scrub_ranges.h"

#include <inttypes.h>
#include <stdio.h>

enum { RANGES_NAMED = 2 };

const char *scrub_state_name(enum scrub_state state)
{
    static const char *const names[SCRUB_STATES] = {"healthy", "suspect", "damaged", "lost",
                                                    "undecided"};
    return names[state];
}

static void append(struct scrub_ranges *ranges, struct scrub_range range)
{
    struct scrub_range *last = ranges->count > 0 ? &ranges->at[ranges->count - 1] : NULL;
    if (range.first >= range.end || range.state == SCRUB_HEALTHY)
        return;

    if (last && last->end == range.first && last->state == range.state)
        last->end = range.end;
    else if (ranges->count < SCRUB_RANGES_MAX)
        ranges->at[ranges->count++] = range;
    else
        ranges->incomplete = true;
}

void scrub_ranges_set(struct scrub_ranges *ranges, struct scrub_range range)
{
    struct scrub_ranges next = {0};

    for (uint32_t i = 0; i < ranges->count; i++) {
        struct scrub_range below = ranges->at[i];
        below.end = below.end < range.first ? below.end : range.first;
        append(&next, below);
    }
    append(&next, range);
    for (uint32_t i = 0; i < ranges->count; i++) {
        struct scrub_range above = ranges->at[i];
        above.first = above.first > range.end ? above.first : range.end;
        append(&next, above);
    }

    bool incomplete = ranges->incomplete || next.incomplete;
    if (!next.incomplete)
        *ranges = next;
    ranges->incomplete = incomplete;
}

void scrub_ranges_suspect(struct scrub_ranges *ranges, uint32_t first, uint32_t end)
{
    while (first < end) {
        const struct scrub_range *known = scrub_ranges_from(ranges, first);
        uint32_t gap_end = known && known->first < end ? known->first : end;
        uint32_t next = known ? known->end : end;

        if (first < gap_end)
            scrub_ranges_set(ranges, (struct scrub_range){first, gap_end, SCRUB_SUSPECT});
        first = next;
    }
}

const struct scrub_range *scrub_ranges_from(const struct scrub_ranges *ranges, uint32_t block)
{
    for (uint32_t i = 0; i < ranges->count; i++)
        if (ranges->at[i].end > block)
            return &ranges->at[i];
    return NULL;
}

enum scrub_state scrub_ranges_state(const struct scrub_ranges *ranges, uint32_t block)
{
    const struct scrub_range *range = scrub_ranges_from(ranges, block);
    return range && range->first <= block ? range->state : SCRUB_HEALTHY;
}

uint64_t scrub_ranges_bytes(const struct scrub_ranges *ranges, enum scrub_state state)
{
    uint64_t blocks = 0;
    for (uint32_t i = 0; i < ranges->count; i++)
        if (ranges->at[i].state == state)
            blocks += ranges->at[i].end - ranges->at[i].first;
    return blocks << SCRUB_BLOCK_BITS;
}

void scrub_ranges_text(const struct scrub_ranges *ranges, char text[static SCRUB_RANGES_TEXT])
{
    uint32_t named = ranges->count < RANGES_NAMED ? ranges->count : RANGES_NAMED;
    uint32_t more = ranges->count - named;
    size_t size = 0;
    text[0] = 0;

    for (uint32_t i = 0; i < named; i++)
        size += (size_t)snprintf(text + size, SCRUB_RANGES_TEXT - size, "%s %" PRIu64 "-%" PRIu64,
                                 i == 0 ? "bytes" : ",",
                                 (uint64_t)ranges->at[i].first << SCRUB_BLOCK_BITS,
                                 ((uint64_t)ranges->at[i].end << SCRUB_BLOCK_BITS) - 1);
    if (more > 0)
        (void)snprintf(text + size, SCRUB_RANGES_TEXT - size, " and %" PRIu32 " more range%s", more,
                       more == 1 ? "" : "s");
}
