// SPDX-License-Identifier: ISC
#include "vm/scrub/core/scrub_schedule.h"

#define SECOND_MS INT64_C(1000)
#define DAY_MS    (SECOND_MS * 24 * 3600)

bool scrub_is_due(const struct scrub_times *times)
{
    int64_t age_ms = times->now_unix_ms - times->scrubbed_unix_ms;
    if (times->present_ms < SCRUB_SETTLE_S * SECOND_MS)
        return false;

    /* A scrub with a future date does not count. Otherwise a clock that was once wrong would
     * prevent all scrubs. */
    return times->lacks_checksums || times->scrubbed_unix_ms == 0 || age_ms < -DAY_MS ||
           age_ms >= SCRUB_EVERY_DAYS * DAY_MS;
}

bool scrub_is_overdue(int64_t started_unix_ms, const struct scrub_times *times)
{
    /* A machine that was off for a long time is first given some time to finish the scrub. */
    return started_unix_ms != 0 && times->present_ms >= SCRUB_SETTLE_S * SECOND_MS &&
           times->now_unix_ms - started_unix_ms >= SCRUB_OVERDUE_DAYS * DAY_MS;
}

bool scrub_guests_are_busy(int64_t slice_ms, uint64_t guest_bytes)
{
    return guest_bytes > (uint64_t)(slice_ms * SCRUB_BUSY_BYTES_PER_S / SECOND_MS);
}
