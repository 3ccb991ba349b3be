// SPDX-License-Identifier: ISC
#pragma once

#include "pool/admission/state.h"
#include "pool/admission/sync.h"

/* Whether the sender of `have` has an entry that this log lacks. */
static inline bool admission_sync_wanted(const struct admission *log,
                                         const struct admission_sync_have *have)
{
    uint32_t index;
    for (uint32_t i = 0; i < have->id_count && i < ADMISSION_SYNC_HAVE_MAX; i++) {
        if (!admission_item_find(log, &have->ids[i], &index))
            return true;
    }
    return have->entry_count > log->count;
}
