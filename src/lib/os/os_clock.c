// SPDX-License-Identifier: ISC
#include "lib/os/os_clock.h"

#include <time.h>

#include "lib/base/assert.h"

static int64_t read_ns(clockid_t clock)
{
    struct timespec t;
    int result = clock_gettime(clock, &t);
    PPN_ASSERT(result == 0);
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

struct ppn_instant os_clock_monotonic(void)
{
    return (struct ppn_instant){read_ns(CLOCK_MONOTONIC)};
}

struct ppn_instant os_clock_boottime(void)
{
    return (struct ppn_instant){read_ns(CLOCK_BOOTTIME)};
}

struct ppn_wall os_clock_wall(void)
{
    return (struct ppn_wall){read_ns(CLOCK_REALTIME) / 1000000};
}

int32_t os_clock_utc_offset_s(int64_t unix_ms)
{
    time_t seconds = unix_ms / 1000;
    struct tm local = {0};
    tzset(); /* localtime_r alone keeps the zone of its first call */
    (void)localtime_r(&seconds, &local);
    return (int32_t)local.tm_gmtoff;
}
