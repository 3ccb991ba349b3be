// SPDX-License-Identifier: ISC
#include "vm/scrub/vm_scrub_pace.h"

#include <inttypes.h>

#include "lib/base/log.h"
#include "lib/os/os_process.h"
#include "vm/scrub/vm_scrub_job.h"

/* The kernel's counters leave out what the page cache serves, which a scrub does not slow. */
static uint64_t guest_bytes(const struct vm_host *host)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < host->instance_count; i++)
        if (host->instances[i]->process)
            bytes += os_process_io_bytes(os_child_pid(host->instances[i]->process));
    return bytes;
}

bool vm_scrub_may_read(const struct vm_host *host)
{
    const struct vm_scrubs *scrubs = host->scrubs;
    return !scrubs || (ppn_due(scrubs->pacer.rest_until, os_now(host->loop)) &&
                       !scrubs->hooks.on_battery(scrubs->hooks.context));
}

struct vm_scrub_slice vm_scrub_slice_begin(const struct vm_host *host)
{
    return (struct vm_scrub_slice){os_now(host->loop), guest_bytes(host)};
}

void vm_scrub_slice_end(struct vm_host *host, struct vm_scrub_slice slice)
{
    static const struct vm_pace pace = {.rest_factor = SCRUB_REST_FACTOR,
                                        .rest_max_ms = SCRUB_REST_MAX_S * INT64_C(1000)};
    struct ppn_instant now = os_now(host->loop);
    uint64_t bytes = guest_bytes(host);
    if (!host->scrubs || bytes < slice.guest_bytes ||
        !scrub_guests_are_busy(ppn_to_ms(ppn_between(slice.began, now)), bytes - slice.guest_bytes))
        return;

    int64_t rest_ms = ppn_to_ms(vm_pacer_rest(&host->scrubs->pacer, &pace, slice.began, now));
    if (rest_ms > 0)
        ppn_log(PPN_LOG_INFO, "scrub-resting", "ms=%" PRId64, rest_ms);
}
