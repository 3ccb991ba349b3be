// SPDX-License-Identifier: ISC
#pragma once

/* Decides which member a pull connects to next, when it does so, and when it gives up. It tries the
 * members in turn, and pauses after each round without progress. Pure. */

#include <stdint.h>

#include "lib/base/time.h"

enum {
    TRANSFER_SOURCES_MAX = 32,
    TRANSFER_PAUSE_MIN_MS = 50, /* doubles after each round */
    TRANSFER_PAUSE_MAX_MS = 2000,
    TRANSFER_SLOW_CHUNKS = 4, /* with fewer chunks in TRANSFER_SLOW_S, another member is tried */
    TRANSFER_SLOW_S = 30
};

struct transfer_retry {
    uint32_t usable; /* bit N is set if member N may still have the file */
    uint32_t tried;  /* the members that were tried in this round */
    struct ppn_duration timeout, pause;
    struct ppn_instant give_up_at, slow_at;
    uint64_t chunks; /* chunks completed since slow_at was set */
};

struct transfer_retry transfer_retry_begin(uint32_t sources, struct ppn_duration timeout,
                                           struct ppn_instant now);
void transfer_retry_progress(struct transfer_retry *retry, uint64_t chunks, struct ppn_instant now);
/* Whether to switch to another member, so that a very slow one does not hold up the pull. */
bool transfer_retry_too_slow(const struct transfer_retry *retry, struct ppn_instant now);
/* Stops asking a member that will never deliver the file. */
void transfer_retry_exclude(struct transfer_retry *retry, uint32_t source);
bool transfer_retry_expired(const struct transfer_retry *retry, struct ppn_instant now);
/* Returns the next member to dial, and the pause before that. At least one must be usable. */
uint32_t transfer_retry_next(struct transfer_retry *retry, struct ppn_instant now,
                             struct ppn_duration *pause);
