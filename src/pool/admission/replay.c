// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/state.h"
#include "lib/base/assert.h"

/* The members at an earlier place of the log: the fold of one set of ancestors alone. Every seal
 * names the members at its place. So if two nodes follow different rules, they find out at the next
 * seal at the latest. */

static void copy_item(const struct admission *log, uint32_t index, struct admission *own)
{
    const struct admission_item *item = &log->items[index];
    struct admission_attempt attempt;
    struct ppn_hash missing;
    enum ppn_error error =
        admission_read_attempt(log, ppn_slice(item->bytes, item->size), &attempt, NULL);
    PPN_ASSERT(error == PPN_OK);
    bool there = admission_find_parents(own, &attempt, &missing);
    PPN_ASSERT(there);
    admission_ancestors_of(own, attempt.parents, attempt.entry.parent_count, &attempt.ancestors);
    attempt.height = item->height;
    attempt.quorum = item->quorum;
    attempt.root_tier = item->root_tier;
    (void)admission_insert(own, &attempt);
}

/* A log that holds only these ancestors. Each of them was accepted on the basis of its own
 * ancestors, which are the same here. So nothing is checked again. */
static struct admission *replay(const struct admission *log,
                                const struct admission_ancestors *ancestors)
{
    struct admission_config config = {log->crypto, log->network, log->table_key.low};
    struct admission *own = admission_new(&config);
    PPN_ASSERT(own != NULL);
    for (uint32_t i = 0; i < log->count; i++) {
        if (admission_ancestors_include(ancestors, i))
            copy_item(log, i, own);
    }
    admission_refold(own);
    return own;
}

static bool holds_all(const struct admission *log, const struct admission_ancestors *ancestors)
{
    for (uint32_t i = ancestors->base; i < log->count; i++) {
        if (!admission_ancestors_include(ancestors, i))
            return false;
    }
    return true;
}

enum { ROW = PPN_ID_SIZE + ADMISSION_WG_KEY_SIZE + PPN_HASH_SIZE };

static int compare_rows(const void *a, const void *b)
{
    return memcmp(a, b, PPN_ID_SIZE);
}

/* The hash of all admitted nodes. It includes those whose lease has ended, because clocks must make
 * no difference here. */
static struct ppn_hash digest(const struct admission *log)
{
    uint8_t *rows = admission_take((size_t)log->identity_count * ROW, 1);
    size_t count = 0;
    for (uint32_t i = 0; i < log->identity_count; i++) {
        const struct admission_identity *identity = &log->identities[i];
        if (identity->force == 0)
            continue;
        uint32_t keyed = identity->rekey != 0 ? identity->rekey - 1 : identity->force - 1;
        uint8_t *row = rows + ROW * count++;
        memcpy(row, identity->key.bytes, PPN_ID_SIZE);
        memcpy(row + PPN_ID_SIZE, log->facts[log->items[keyed].facts - 1].wg_key,
               ADMISSION_WG_KEY_SIZE);
        memcpy(row + PPN_ID_SIZE + ADMISSION_WG_KEY_SIZE, log->items[identity->force - 1].id.bytes,
               PPN_HASH_SIZE);
    }
    qsort(rows, count, ROW, compare_rows);
    struct ppn_hash members = log->crypto->hash(
        log->crypto->ctx, ppn_slice("ppn-seal-members-1", 18), ppn_slice(rows, ROW * count));
    free(rows);
    return members;
}

struct ppn_hash admission_seal_members(const struct admission *log,
                                       const struct admission_ancestors *ancestors)
{
    if (holds_all(log, ancestors))
        return digest(log);
    struct admission *own = replay(log, ancestors);
    struct ppn_hash members = digest(own);
    admission_free(own);
    return members;
}
