// SPDX-License-Identifier: ISC
#include "lib/base/retry.h"

#include "lib/base/assert.h"

struct ppn_duration ppn_doubled(struct ppn_duration first, uint32_t times, struct ppn_duration most)
{
    struct ppn_duration value = first;
    for (uint32_t i = 0; i < times && value.ns < most.ns; i++)
        value.ns *= 2;
    return value.ns < most.ns ? value : most;
}

struct ppn_duration ppn_retry_after(uint32_t failures)
{
    PPN_ASSERT(failures > 0);
    return ppn_doubled(ppn_seconds(PPN_RETRY_MIN_S), failures - 1, ppn_seconds(PPN_RETRY_MAX_S));
}

struct ppn_duration ppn_restart_after(struct ppn_restarts *restarts, struct ppn_duration ran,
                                      struct ppn_duration first, struct ppn_duration most)
{
    if (ran.ns > ppn_seconds(PPN_STEADY_S).ns)
        restarts->count = 0;
    struct ppn_duration wait = ppn_doubled(first, restarts->count, most);
    if (restarts->count < UINT32_MAX)
        restarts->count++;
    return wait;
}

struct ppn_duration ppn_mend_after(struct ppn_mends *mends, struct ppn_instant now)
{
    if (mends->count > 0 && ppn_between(mends->last, now).ns >= ppn_seconds(PPN_MEND_QUIET_S).ns)
        mends->count = 0;
    uint32_t before = mends->count;
    struct ppn_duration wait = ppn_ms(0);
    if (before >= PPN_MEND_AT_ONCE)
        wait = ppn_doubled(ppn_ms(PPN_MEND_MIN_MS), before - PPN_MEND_AT_ONCE,
                           ppn_ms(PPN_MEND_MAX_MS));
    if (mends->count < UINT32_MAX)
        mends->count++;
    mends->last = ppn_after(now, wait);
    return wait;
}

void ppn_streak_fail(struct ppn_streak *streak, int64_t now_ms)
{
    if (streak->count == 0)
        streak->first_ms = now_ms;
    if (streak->count < UINT32_MAX)
        streak->count++;
    streak->last_ms = now_ms;
}

void ppn_streak_fail_at(struct ppn_streak *streak, struct ppn_instant now)
{
    ppn_streak_fail(streak, ppn_to_ms(ppn_ns(now.ns)));
}

bool ppn_streak_exceeds(const struct ppn_streak *streak, struct ppn_duration bound)
{
    return streak->count > 1 && streak->last_ms - streak->first_ms >= ppn_to_ms(bound);
}
