// SPDX-License-Identifier: ISC
#include "vm/core/vm_pace.h"

#include "lib/base/number.h"

static int64_t at_most(int64_t value, int64_t limit)
{
    return value < limit ? value : limit;
}

struct ppn_duration vm_pacer_rest(struct vm_pacer *pacer, const struct vm_pace *pace,
                                  struct ppn_instant began, struct ppn_instant now)
{
    int64_t turn_ms = ppn_to_ms(ppn_between(began, now)), rest_ms = turn_ms * pace->rest_factor;
    if (pace->period_max_ms > 0)
        rest_ms = at_most(rest_ms, pace->period_max_ms - turn_ms);
    if (rest_ms <= 0)
        return ppn_ms(0);

    /* A turn that overlapped another job's rest counts as if it had waited for its end. */
    if (ppn_before(began, pacer->rest_until))
        rest_ms += ppn_to_ms(ppn_between(began, pacer->rest_until));

    struct ppn_duration rest = ppn_ms(at_most(rest_ms, pace->rest_max_ms));
    pacer->rest_until = ppn_after(now, rest);
    return rest;
}

static int64_t allowed_ns(const struct vm_disk_wait *wait, struct ppn_instant now)
{
    return ppn_between(wait->at, now).ns / 100 * VM_WAIT_IDLE_PERCENT;
}

/* Parallel requests count as one, so that a batch of them counts only for as long as it lasts. A
 * request is added to the totals when it ends, so one may exceed the time since the last note. */
static int64_t waited_ns(const struct vm_disk_wait *wait, struct vm_disk_totals totals,
                         struct ppn_instant now)
{
    uint64_t sum_ns = totals.duration_ns - wait->totals.duration_ns;
    uint64_t mean_ns = sum_ns / ppn_max(totals.requests - wait->totals.requests, 1);
    uint64_t elapsed_ns = (uint64_t)ppn_between(wait->at, now).ns;

    return (int64_t)ppn_min(ppn_min(sum_ns, ppn_max(elapsed_ns, mean_ns)), INT64_MAX / 2);
}

/* Returns how long the limit needs to let this much through, or 0 if there is no limit. */
static double limited_s(uint64_t amount, uint64_t limit_per_s)
{
    return limit_per_s == 0 ? 0 : (double)amount / (double)limit_per_s;
}

/* The time carries over, because QEMU lets a large request pass and then delays the next ones. */
static struct ppn_instant limited_until(const struct vm_disk_wait *wait,
                                        struct vm_disk_totals totals,
                                        const struct ppn_io_limits *limits)
{
    uint64_t bytes = totals.read_bytes - wait->totals.read_bytes + totals.written_bytes -
                     wait->totals.written_bytes;
    double bytes_s = limited_s(bytes, limits->bytes_per_s);
    double operations_s =
        limited_s(totals.operations - wait->totals.operations, limits->operations_per_s);
    double seconds =
        (bytes_s > operations_s ? bytes_s : operations_s) * 100 / VM_WAIT_LIMIT_PERCENT;

    if (ppn_before(wait->at, wait->limited_until))
        seconds += (double)ppn_between(wait->at, wait->limited_until).ns / 1e9;
    seconds = seconds < VM_WAIT_LIMITED_MAX_S ? seconds : VM_WAIT_LIMITED_MAX_S;
    return ppn_after(wait->at, ppn_ns((int64_t)(seconds * 1e9)));
}

void vm_disk_wait_note(struct vm_disk_wait *wait, struct vm_disk_totals totals,
                       const struct vm_disk_delays *delays, struct ppn_instant now)
{
    struct ppn_instant limited = now;
    int64_t excess_ns = 0;

    if (delays->sync) {
        totals.requests = totals.reads;
        totals.duration_ns = totals.read_duration_ns;
    }

    /* The totals start over with each QEMU. */
    if (wait->known && totals.duration_ns >= wait->totals.duration_ns) {
        limited = limited_until(wait, totals, &delays->limits);
        excess_ns = wait->excess.ns - allowed_ns(wait, now) +
                    (ppn_before(limited, now) ? waited_ns(wait, totals, now) : 0);
    }

    excess_ns = at_most(excess_ns > 0 ? excess_ns : 0, ppn_ms(VM_WAIT_EXCESS_MAX_MS).ns);
    *wait = (struct vm_disk_wait){true, now, totals, ppn_ns(excess_ns), limited};
}

/* The excess also falls without new totals, so that a guest that has stopped counts as idle. */
bool vm_disk_wait_is_busy(const struct vm_disk_wait *wait, struct ppn_instant now)
{
    return wait->excess.ns - allowed_ns(wait, now) > ppn_ms(VM_WAIT_PEAK_MS).ns;
}
