// SPDX-License-Identifier: ISC
#pragma once

/* The damaged parts of a disk, as sorted ranges of blocks that do not overlap. Pure. */

#include <stdint.h>

enum { SCRUB_BLOCK_BITS = 16, SCRUB_BLOCK_BYTES = 1 << SCRUB_BLOCK_BITS, SCRUB_RANGES_MAX = 512 };

/* These values are stored on disk. */
enum scrub_state {
    SCRUB_HEALTHY,
    SCRUB_SUSPECT,   /* a reader has reported it, and it has not been examined yet */
    SCRUB_DAMAGED,   /* unreadable or corrupt; the replica may be able to repair it */
    SCRUB_LOST,      /* likewise, but the replica's block is missing or cannot be verified */
    SCRUB_UNDECIDED, /* it differs from the replica, and no checksum shows which is right */
    SCRUB_STATES
};

struct scrub_range {
    uint32_t first, end; /* block numbers; `end` is not included */
    enum scrub_state state;
};

struct scrub_ranges {
    uint32_t count;
    bool incomplete; /* a change did not fit, so only a scrub finds all the damage */
    struct scrub_range at[SCRUB_RANGES_MAX];
};

/* The number of blocks that have any of the first `bytes` bytes. */
static inline uint32_t scrub_blocks(uint64_t bytes)
{
    return (uint32_t)((bytes + SCRUB_BLOCK_BYTES - 1) >> SCRUB_BLOCK_BITS);
}

static inline bool scrub_is_confirmed(enum scrub_state state)
{
    return state == SCRUB_DAMAGED || state == SCRUB_LOST;
}

/* The state's name in the API and the log. */
const char *scrub_state_name(enum scrub_state state);

/* Gives these blocks the state; SCRUB_HEALTHY removes them. If the result would have too many
 * ranges, it sets `incomplete` instead. */
void scrub_ranges_set(struct scrub_ranges *ranges, struct scrub_range range);
/* Marks those of the blocks that are healthy as suspect. */
void scrub_ranges_suspect(struct scrub_ranges *ranges, uint32_t first, uint32_t end);

/* Returns the first range that ends after `block`, or NULL. */
const struct scrub_range *scrub_ranges_from(const struct scrub_ranges *ranges, uint32_t block);
enum scrub_state scrub_ranges_state(const struct scrub_ranges *ranges, uint32_t block);
uint64_t scrub_ranges_bytes(const struct scrub_ranges *ranges, enum scrub_state state);

enum { SCRUB_RANGES_TEXT = 128 };
/* Names the first ranges for a message: "bytes 0-65535, 131072-196607 and 5 more ranges". */
void scrub_ranges_text(const struct scrub_ranges *ranges, char text[static SCRUB_RANGES_TEXT]);
