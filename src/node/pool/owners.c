// SPDX-License-Identifier: ISC
#include "node/pool/owners.h"

#include "node/pool/pool.h"
#include "pool/admission/admission.h"
#include "pool/ownership/table.h"

static bool is_overruled(const struct node_pool *pool, const struct ppn_ownership_record *record)
{
    struct admission_vm said;
    return admission_vm_find(pool->log, &record->vm, &said) && said.attempt >= record->attempt &&
           record->attempt < PPN_ATTEMPT_MAX && !node_member_was(pool, &said.to, &record->node) &&
           !node_member_was(pool, &record->node, &said.to);
}

const struct ppn_ownership_record *node_owner_highest(const struct node_pool *pool,
                                                      const struct ppn_request_id *vm)
{
    return pool->owners != NULL ? ownership_table_find(pool->owners, vm) : NULL;
}

const struct ppn_ownership_record *node_owner_of(const struct node_pool *pool,
                                                 const struct ppn_request_id *vm)
{
    const struct ppn_ownership_record *record = node_owner_highest(pool, vm);
    return record != NULL && !is_overruled(pool, record) ? record : NULL;
}

const struct ppn_ownership_record *node_owner_next(const struct node_pool *pool, uint32_t *cursor)
{
    while (pool->owners != NULL && *cursor < pool->owners->count) {
        const struct ppn_ownership_record *record = &pool->owners->rows[(*cursor)++]->record;
        if (record->ended_unix_ms == 0 && !is_overruled(pool, record))
            return record;
    }
    return NULL;
}
