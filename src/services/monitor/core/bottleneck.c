// SPDX-License-Identifier: ISC
#include "services/monitor/core/bottleneck.h"

enum {
    CPU_WAIT_PER_MILLE = 100,
    CPU_LIMIT_PER_MILLE = 900,
    DISK_WAIT_US_PER_S = 500000,
    /* Many fast requests also add up to a long time, but no other disk would do better. */
    SLOW_REQUEST_US = 3000,
    /* A short window holds few requests, so a guest at its limit can measure well below it. */
    IO_LIMIT_PERCENT = 80
};

static enum bottleneck_verdict known(bool yes)
{
    return yes ? BOTTLENECK_YES : BOTTLENECK_NO;
}

static enum bottleneck_verdict reaches(uint64_t value, uint64_t threshold)
{
    return value == METRIC_UNKNOWN ? BOTTLENECK_UNKNOWN : known(value >= threshold);
}

/* A limit of 0 is never reached. */
static enum bottleneck_verdict reaches_limit(uint64_t rate, uint64_t limit)
{
    return limit == 0 ? BOTTLENECK_NO : reaches(rate, limit * IO_LIMIT_PERCENT / 100);
}

static enum bottleneck_verdict opposite(enum bottleneck_verdict verdict)
{
    return verdict == BOTTLENECK_UNKNOWN ? verdict : known(verdict == BOTTLENECK_NO);
}

static enum bottleneck_verdict both(enum bottleneck_verdict a, enum bottleneck_verdict b)
{
    if (a == BOTTLENECK_NO || b == BOTTLENECK_NO)
        return BOTTLENECK_NO;
    return a == b ? a : BOTTLENECK_UNKNOWN;
}

struct bottleneck_disk bottleneck_of_disk(const struct metrics *metrics,
                                          const struct ppn_io_limits *limits)
{
    const uint64_t *now = metrics->now;
    uint64_t read = now[METRIC_DISK_READ], written = now[METRIC_DISK_WRITE];
    uint64_t bytes =
        read == METRIC_UNKNOWN || written == METRIC_UNKNOWN ? METRIC_UNKNOWN : read + written;

    enum bottleneck_verdict waits = reaches(now[METRIC_DISK_TIME], DISK_WAIT_US_PER_S);
    enum bottleneck_verdict below_limits =
        both(opposite(reaches_limit(bytes, limits->bytes_per_s)),
             opposite(reaches_limit(now[METRIC_DISK_OPERATIONS], limits->operations_per_s)));

    /* Without a completed request, an idle guest looks like one whose disk hangs. */
    enum bottleneck_verdict slow = reaches(now[METRIC_DISK_WAIT], SLOW_REQUEST_US);
    return (struct bottleneck_disk){
        .slow = slow == BOTTLENECK_UNKNOWN ? slow : both(slow, both(waits, below_limits)),
        .at_limit = both(waits, opposite(below_limits))};
}

struct bottlenecks bottlenecks_find(const struct metrics *metrics,
                                    const struct ppn_io_limits *limits, bool shrunk)
{
    const uint64_t *now = metrics->now;

    return (struct bottlenecks){{
        [BOTTLENECK_CPU_WAIT] = reaches(now[METRIC_CPU_WAIT], CPU_WAIT_PER_MILLE),
        [BOTTLENECK_CPU_LIMIT] = reaches(now[METRIC_CPU], CPU_LIMIT_PER_MILLE),
        [BOTTLENECK_DISK_WAIT] = reaches(now[METRIC_DISK_SLOW], 1),
        [BOTTLENECK_IO_LIMIT] = bottleneck_of_disk(metrics, limits).at_limit,
        [BOTTLENECK_SHRUNK] = known(shrunk),
    }};
}
