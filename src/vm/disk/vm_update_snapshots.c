// SPDX-License-Identifier: ISC
#include "vm/disk/vm_update_snapshots.h"

#include <string.h>

#include "lib/base/number.h"
#include "vm/core/vm_recovery_point.h"

static const uint8_t mark[] = {'u', 'p', 'd', 't'};
enum { VERB_AT = PPN_REQUEST_ID_SIZE - 1, MARK_AT = VERB_AT - sizeof(mark) };

/* The margin covers what the guest writes until the snapshot has been removed. */
enum { MARGIN_SHARE = 8, MARGIN_MAX_MIB = 2048 };
/* An update replaces programs, not the whole disk, and its downloads precede the snapshot. */
enum { GROWTH_SHARE = 4, GROWTH_MAX_MIB = 2048 };

void vm_update_snapshot_mark(struct ppn_request_id *id, enum vm_snapshot_verb verb)
{
    memcpy(id->bytes + MARK_AT, mark, sizeof(mark));
    id->bytes[VERB_AT] = (uint8_t)verb;
}

bool vm_snapshot_is_of_update(const struct vm_snapshot *snapshot)
{
    return memcmp(snapshot->id.bytes + MARK_AT, mark, sizeof(mark)) == 0;
}

bool vm_snapshots_reserve_nothing(const struct vm_snapshots *list)
{
    for (const struct vm_snapshot *one = list->all; one < list->all + list->count; one++)
        if (!vm_snapshot_is_of_update(one) &&
            strcmp(one->name, vm_recovery_point_name(&one->id).text) != 0)
            return false;

    return list->count > 0;
}

const struct vm_snapshot *vm_update_snapshot_expendable(const struct vm_snapshots *list,
                                                        const struct ppn_request_id *verified)
{
    if (!ppn_all_zero(list->reverting.bytes, sizeof(list->reverting.bytes)))
        return NULL;

    for (const struct vm_snapshot *one = list->all; one < list->all + list->count; one++)
        if (vm_snapshot_is_of_update(one) && ppn_request_id_equal(&one->id, verified))
            return one;
    return NULL;
}

uint64_t vm_update_growth_bytes(uint64_t disk_bytes)
{
    return ppn_min(disk_bytes / GROWTH_SHARE, (uint64_t)GROWTH_MAX_MIB << 20);
}

bool vm_update_space_is_short(const struct vm_update_space *space)
{
    uint64_t margin = ppn_min(space->disk_bytes / MARGIN_SHARE, (uint64_t)MARGIN_MAX_MIB << 20);

    return space->free_bytes < margin ||
           space->own_bytes + ppn_min(space->unreserved_bytes, margin) < margin;
}
