// SPDX-License-Identifier: ISC
#include "pool/admission/state.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"

uint64_t admission_hash_bytes(const struct admission *log, const void *bytes, size_t size)
{
    return ppn_hash64(log->table_key, ppn_slice(bytes, size));
}

bool admission_identity_find(const struct admission *log, const struct admission_key *key,
                             uint32_t *identity)
{
    uint64_t hash = admission_hash_bytes(log, key->bytes, sizeof key->bytes);
    for (uint32_t cursor = 0; admission_table_next(&log->by_key, hash, &cursor, identity);) {
        if (admission_key_equal(&log->identities[*identity].key, key))
            return true;
    }
    return false;
}

uint32_t admission_identity(struct admission *log, const struct admission_key *key)
{
    uint32_t identity;
    if (admission_identity_find(log, key, &identity))
        return identity;
    void *identities = log->identities;
    admission_grow(&identities, &log->identity_capacity, log->identity_count + 1,
                   sizeof *log->identities);
    log->identities = identities;
    identity = log->identity_count++;
    log->identities[identity] = (struct admission_identity){.key = *key};
    admission_table_add(&log->by_key, admission_hash_bytes(log, key->bytes, sizeof key->bytes),
                        identity);
    return identity;
}

bool admission_item_find(const struct admission *log, const struct ppn_hash *id, uint32_t *index)
{
    uint64_t hash = admission_hash_bytes(log, id->bytes, sizeof id->bytes);
    for (uint32_t cursor = 0; admission_table_next(&log->by_id, hash, &cursor, index);) {
        if (ppn_hash_equal(&log->items[*index].id, id))
            return true;
    }
    return false;
}

bool admission_by_seq(const struct admission *log, uint32_t author, uint64_t seq, uint32_t *index)
{
    uint64_t key[2] = {author, seq};
    uint64_t hash = admission_hash_bytes(log, key, sizeof key);
    for (uint32_t cursor = 0; admission_table_next(&log->by_seq, hash, &cursor, index);) {
        const struct admission_item *item = &log->items[*index];
        if (item->author == author && item->seq == seq)
            return true;
    }
    return false;
}

static struct ppn_slice admission_body(const struct admission *log, uint32_t index)
{
    PPN_ASSERT(index < log->count);
    const struct admission_item *item = &log->items[index];
    return ppn_slice(item->bytes + item->body_at, item->body_size);
}

void admission_decode(const struct admission *log, uint32_t index, struct admission_entry *entry)
{
    enum ppn_error error = admission_body_decode(admission_body(log, index), entry);
    PPN_ASSERT(error == PPN_OK);
}

int admission_rank(const struct admission_item *a, const struct admission_item *b)
{
    if (a->epoch != b->epoch)
        return a->epoch < b->epoch ? -1 : 1;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->height != b->height)
        return a->height < b->height ? -1 : 1;
    return ppn_hash_compare(&a->id, &b->id);
}

int admission_order(const struct admission_item *a, const struct admission_item *b)
{
    if (a->epoch != b->epoch)
        return a->epoch < b->epoch ? -1 : 1;
    if (a->height != b->height)
        return a->height < b->height ? -1 : 1;
    return ppn_hash_compare(&a->id, &b->id);
}
