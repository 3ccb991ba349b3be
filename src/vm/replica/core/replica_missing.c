// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_missing.h"

#include <string.h>

/* Returns `count` if there is no such report. */
static uint32_t find(const struct replica_missing *missing, const struct ppn_request_id *vm,
                     const struct ppn_node_id *target)
{
    uint32_t at = 0;
    while (at < missing->count && !(ppn_request_id_equal(&missing->all[at].vm, vm) &&
                                    ppn_node_id_equal(&missing->all[at].target, target)))
        at++;
    return at;
}

static void remove_at(struct replica_missing *missing, uint32_t index)
{
    missing->count--;
    memmove(&missing->all[index], &missing->all[index + 1],
            (missing->count - index) * sizeof(missing->all[0]));
}

void replica_missing_add(struct replica_missing *missing, const struct replica_missing_vm *report)
{
    uint32_t at = find(missing, &report->vm, &report->target), of_member = 0;
    if (at < missing->count) {
        missing->all[at] = *report;
        return;
    }

    for (uint32_t i = 0; i < missing->count; i++)
        of_member += ppn_node_id_equal(&missing->all[i].target, &report->target);
    if (of_member >= REPLICA_MISSING_PER_MEMBER)
        return;

    for (uint32_t i = missing->count; missing->count == REPLICA_MISSING_MAX && i-- > 0;)
        if (report->trusted && !missing->all[i].trusted)
            remove_at(missing, i);
    if (missing->count < REPLICA_MISSING_MAX)
        missing->all[missing->count++] = *report;
}

void replica_missing_remove(struct replica_missing *missing, const struct ppn_request_id *vm,
                            const struct ppn_node_id *target)
{
    uint32_t at = find(missing, vm, target);
    if (at < missing->count)
        remove_at(missing, at);
}

bool replica_missing_has(const struct replica_missing *missing, const struct ppn_request_id *vm)
{
    for (uint32_t i = 0; i < missing->count; i++)
        if (ppn_request_id_equal(&missing->all[i].vm, vm))
            return true;
    return false;
}

const struct replica_missing_vm *replica_missing_first(const struct replica_missing *missing)
{
    for (uint32_t i = 0; i < missing->count; i++)
        if (missing->all[i].trusted)
            return &missing->all[i];
    return missing->count > 0 ? &missing->all[0] : NULL;
}
