// SPDX-License-Identifier: ISC
#include "pool/admission/sync.h"

#include <string.h>

#include "pool/admission/state.h"

void admission_sync_have(const struct admission *log, struct admission_sync_have *have)
{
    memset(have, 0, sizeof *have);
    have->network = log->network;
    have->digest = admission_digest(log);
    have->entry_count = log->count;
    for (uint32_t i = 0; i < log->head_count && i < ADMISSION_SYNC_HEADS_MAX; i++)
        have->ids[have->id_count++] = log->heads[i];
    for (uint32_t back = 1; back <= log->count && have->id_count < ADMISSION_SYNC_HAVE_MAX;
         back *= 2)
        have->ids[have->id_count++] = log->items[log->count - back].id;
}

/* All entries that the peer surely has: those that it named and this log knows, with their
 * ancestors. */
static void known_ancestors(const struct admission *log, const struct admission_sync_have *have,
                            struct admission_ancestors *ancestors)
{
    uint32_t known[ADMISSION_SYNC_HAVE_MAX], count = 0;
    for (uint32_t i = 0; i < have->id_count; i++)
        count += admission_item_find(log, &have->ids[i], &known[count]);
    admission_ancestors_of(log, known, count, ancestors);
}

static bool add(const struct admission *log, struct admission_sync_batch *batch, uint32_t index)
{
    uint32_t size = log->items[index].size;
    batch->more = batch->count == ADMISSION_SYNC_ENTRIES_MAX ||
                  batch->bytes + size > ADMISSION_SYNC_BATCH_MAX;
    if (batch->more)
        return false;
    batch->indexes[batch->count++] = index;
    batch->bytes += size;
    return true;
}

enum ppn_error admission_sync_answer(const struct admission *log,
                                     const struct admission_sync_have *have,
                                     struct admission_sync_batch *batch)
{
    batch->count = batch->bytes = 0;
    batch->more = false;
    if (!ppn_hash_is_zero(&have->network) && !ppn_hash_is_zero(&log->network) &&
        !ppn_hash_equal(&have->network, &log->network))
        return PPN_ERROR_CONFLICT;
    if (have->id_count > ADMISSION_SYNC_HAVE_MAX)
        return PPN_ERROR_INVALID;
    struct ppn_hash digest = admission_digest(log);
    if (ppn_hash_equal(&digest, &have->digest))
        return PPN_OK;
    struct admission_ancestors ancestors;
    known_ancestors(log, have, &ancestors);
    uint32_t first = ancestors.base, after;
    if (admission_item_find(log, &have->after, &after) && after >= first)
        first = after + 1;
    for (uint32_t i = first; i < log->count; i++) {
        if (!admission_ancestors_include(&ancestors, i) && !add(log, batch, i))
            break;
    }
    admission_ancestors_free(&ancestors);
    return PPN_OK;
}
