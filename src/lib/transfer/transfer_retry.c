// SPDX-License-Identifier: ISC
#include "lib/transfer/transfer_retry.h"

#include "lib/base/assert.h"

struct transfer_retry transfer_retry_begin(uint32_t sources, struct ppn_duration timeout,
                                           struct ppn_instant now)
{
    PPN_ASSERT(sources >= 1 && sources <= TRANSFER_SOURCES_MAX);
    struct transfer_retry retry = {.usable = UINT32_MAX >> (TRANSFER_SOURCES_MAX - sources),
                                   .timeout = timeout};
    transfer_retry_progress(&retry, TRANSFER_SLOW_CHUNKS, now);
    return retry;
}

static void watch_speed(struct transfer_retry *retry, struct ppn_instant now)
{
    retry->chunks = 0;
    retry->slow_at = ppn_after(now, ppn_seconds(TRANSFER_SLOW_S));
}

bool transfer_retry_too_slow(const struct transfer_retry *retry, struct ppn_instant now)
{
    return __builtin_popcountll(retry->usable) > 1 && ppn_due(retry->slow_at, now);
}

void transfer_retry_progress(struct transfer_retry *retry, uint64_t chunks, struct ppn_instant now)
{
    retry->chunks += chunks;
    if (retry->chunks >= TRANSFER_SLOW_CHUNKS)
        watch_speed(retry, now);
    retry->pause = ppn_ms(TRANSFER_PAUSE_MIN_MS);
    retry->give_up_at = ppn_after(now, retry->timeout);
}

void transfer_retry_exclude(struct transfer_retry *retry, uint32_t source)
{
    PPN_ASSERT(source < TRANSFER_SOURCES_MAX);
    retry->usable &= ~(UINT32_C(1) << source);
}

bool transfer_retry_expired(const struct transfer_retry *retry, struct ppn_instant now)
{
    return ppn_due(retry->give_up_at, now);
}

uint32_t transfer_retry_next(struct transfer_retry *retry, struct ppn_instant now,
                             struct ppn_duration *pause)
{
    PPN_ASSERT(retry->usable != 0);
    watch_speed(retry, now);
    *pause = ppn_ns(0);
    if ((retry->usable & ~retry->tried) == 0) {
        int64_t longest_ns = ppn_ms(TRANSFER_PAUSE_MAX_MS).ns;
        retry->tried = 0;
        *pause = retry->pause;
        retry->pause.ns = pause->ns < longest_ns / 2 ? 2 * pause->ns : longest_ns;
    }
    uint32_t source = (uint32_t)__builtin_ctz(retry->usable & ~retry->tried);
    retry->tried |= UINT32_C(1) << source;
    return source;
}
