// SPDX-License-Identifier: ISC
#include "lib/model/thin.h"

#include "lib/base/number.h"
#include "lib/model/disk.h"

enum { STEPS = 4, LOW_SHARE = 10 };

uint64_t ppn_thin_headroom(uint64_t total_bytes)
{
    return ppn_min(ppn_disk_reserve(total_bytes) / 2, PPN_THIN_HEADROOM_MAX_BYTES);
}

uint64_t ppn_thin_step(uint64_t total_bytes)
{
    return ppn_thin_headroom(total_bytes) / STEPS;
}

uint64_t ppn_thin_need(uint64_t total_bytes, uint64_t disk_bytes, uint64_t data_bytes)
{
    return disk_bytes -
           ppn_minus(ppn_minus(disk_bytes, data_bytes), ppn_thin_headroom(total_bytes));
}

/* The largest limit that this kind of work is allowed. Holes count, because the guest may fill them. */
static uint64_t affordable(const struct ppn_thin_facts *facts, enum ppn_work work)
{
    struct ppn_disk_figures figures = {.total_bytes = facts->total_bytes,
                                       .free_bytes = facts->free_bytes};
    uint64_t available = ppn_disk_allowance(work, figures);

    return available >= facts->growth_bytes ? UINT64_MAX : facts->used_bytes + available;
}

uint64_t ppn_thin_limit(const struct ppn_thin_facts *facts)
{
    uint64_t step = ppn_thin_step(facts->total_bytes);
    uint64_t wanted = facts->length_bytes + ppn_thin_headroom(facts->total_bytes);
    uint64_t limit = facts->limit_bytes > 0 ? ppn_min(facts->limit_bytes, wanted) : wanted;

    uint64_t offered = ppn_min(
        wanted, affordable(facts, facts->urgent ? PPN_WORK_THIN_URGENT : PPN_WORK_RESERVATION));
    if (offered >= (facts->paused ? facts->length_bytes : limit) + step)
        limit = ppn_max(limit, offered);

    /* QEMU needs a little space for its tables to delete a snapshot of a paused guest. */
    if (facts->paused)
        limit = ppn_max(limit, facts->length_bytes + (step / 2));

    return ppn_max(ppn_min(limit, affordable(facts, PPN_WORK_THIN)), facts->length_bytes);
}

bool ppn_thin_space_is_low(uint64_t total_bytes, uint64_t unreserved_bytes, uint64_t growth_bytes)
{
    uint64_t spare = ppn_disk_reservable(total_bytes, unreserved_bytes);

    return spare < growth_bytes && spare < total_bytes / LOW_SHARE;
}
