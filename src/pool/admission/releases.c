// SPDX-License-Identifier: ISC
#include "pool/admission/releases.h"

#include <string.h>

#include "pool/admission/state.h"

static const uint8_t prefix[PPN_ID_SIZE - ADMISSION_RELEASE_SIZE] = {'p', 'p', 'n', '-',
                                                                     'o', 's', '-', '1'};
static const uint8_t key_prefix[sizeof(prefix)] = {'p', 'p', 'n', '-', 'f', 'k', '-', '1'};

struct ppn_node_id admission_release_mark(const struct ppn_hash *hash)
{
    struct ppn_node_id mark;
    memcpy(mark.bytes, prefix, sizeof(prefix));
    memcpy(mark.bytes + sizeof(prefix), hash->bytes, ADMISSION_RELEASE_SIZE);
    return mark;
}

const uint8_t *admission_release_in(const struct ppn_node_id *mark)
{
    return memcmp(mark->bytes, prefix, sizeof(prefix)) == 0 ? mark->bytes + sizeof(prefix) : NULL;
}

static struct admission_release last_marked(const struct admission *log, const uint8_t *kind)
{
    const struct admission_item *last = NULL;
    struct ppn_hash hash = {{0}};
    for (uint32_t i = 0; i < log->count; i++) {
        const struct admission_item *item = &log->items[i];
        /* A release can read the admin keys on the machines that run it, so only root keys may
         * approve one. */
        if (item->kind != ADMISSION_RIGHTS || !item->root_tier ||
            (last != NULL && admission_order(item, last) < 0))
            continue;
        struct ppn_node_id mark = admission_key_node(&log->identities[item->subject].key);
        if (memcmp(mark.bytes, kind, sizeof(prefix)) != 0)
            continue;
        memcpy(hash.bytes, mark.bytes + sizeof(prefix), ADMISSION_RELEASE_SIZE);
        last = item;
    }
    if (last == NULL || last->why != ADMISSION_VOID_NOT || ppn_hash_is_zero(&hash))
        return (struct admission_release){0};
    struct admission_release release = {.approval = ppn_read_u64(last->id.bytes) >> 1 | 1,
                                        .time_unix_ms = last->time_unix_ms};
    memcpy(release.hash, hash.bytes, sizeof(release.hash));
    return release;
}

struct admission_release admission_release_approved(const struct admission *log)
{
    return last_marked(log, prefix);
}

bool admission_release_is(const struct admission_release *release, const struct ppn_hash *hash)
{
    return release->approval != 0 && memcmp(release->hash, hash->bytes, sizeof(release->hash)) == 0;
}

bool admission_release_withdrawn(const struct admission *log, const struct ppn_hash *hash)
{
    struct admission_release approved = admission_release_approved(log);
    struct ppn_node_id mark = admission_release_mark(hash);
    for (uint32_t i = 0; i < log->count; i++) {
        const struct admission_item *item = &log->items[i];
        if (item->kind == ADMISSION_RIGHTS && item->root_tier && item->why == ADMISSION_VOID_NOT &&
            memcmp(&log->identities[item->subject].key, &mark, sizeof(mark)) == 0)
            return !admission_release_is(&approved, hash);
    }
    return false;
}

struct ppn_node_id admission_feed_key_mark(struct ppn_hash key)
{
    struct ppn_node_id mark = admission_release_mark(&key);
    memcpy(mark.bytes, key_prefix, sizeof(key_prefix));
    return mark;
}

bool admission_is_feed_key_mark(const struct ppn_node_id *mark)
{
    return memcmp(mark->bytes, key_prefix, sizeof(key_prefix)) == 0;
}

bool admission_feed_key_is(const struct admission *log, struct ppn_hash key)
{
    struct admission_release approved = last_marked(log, key_prefix);
    return admission_release_is(&approved, &key);
}
