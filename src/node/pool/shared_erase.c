// SPDX-License-Identifier: ISC
#include "node/pool/shared_erase.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/store/store_erase.h"

enum { RETRY_S = 60 };

struct node_shared_erase_call {
    struct node_shared_erasure *erasure; /* NULL if the answer no longer matters */
    const struct node_pool *pool;
};

static struct ppn_slice marker_of(const struct node_shared_erasure *erasure)
{
    return ppn_slice(erasure->marker, strlen(erasure->marker));
}

/* The marker is deleted while an erasure is due, because the state may return to the stored one. */
static void write_marker(const struct node_shared_erasure *erasure, const struct node_pool *pool)
{
    struct store_batch batch;

    store_batch_init(&batch);
    if (erasure->done)
        store_batch_put(&batch, STORE_META, marker_of(erasure),
                        ppn_slice(&erasure->state, sizeof(erasure->state)));
    else
        store_batch_delete(&batch, STORE_META, marker_of(erasure));
    store_commit(pool->store, &batch, NULL, NULL);
}

static bool has_marker(const struct node_shared_erasure *erasure, const struct node_pool *pool)
{
    uint64_t stored = 0;
    size_t size;

    return store_get_copy(pool->store, STORE_META, marker_of(erasure), &stored, sizeof(stored),
                          &size) == PPN_OK &&
           stored == erasure->state;
}

static void on_erased(void *context, enum ppn_error error)
{
    struct node_shared_erase_call call = *(struct node_shared_erase_call *)context;
    struct node_shared_erasure *erasure = call.erasure;
    free(context);
    if (erasure == NULL)
        return;

    ppn_log(error == PPN_OK ? PPN_LOG_INFO : PPN_LOG_WARN, "settings-erased", "marker=%s result=%s",
            erasure->marker, ppn_error_name(error));
    erasure->running = NULL;
    erasure->done = error == PPN_OK;
    erasure->failed = error != PPN_OK;
    if (erasure->done)
        write_marker(erasure, call.pool);
    else
        erasure->retry_at = ppn_after(os_now(call.pool->loop), ppn_seconds(RETRY_S));
    if (erasure->wake != NULL)
        os_timer_after(erasure->wake, ppn_ms(0));
}

void node_shared_erase_stop(struct node_shared_erasure *erasure)
{
    if (erasure->running != NULL)
        erasure->running->erasure = NULL;
    erasure->running = NULL;
}

/* Removals count too, and so do the values that a machine drops when it becomes rented. */
static bool all_are_written(const struct node_pool *pool, const struct node_shared *shared,
                            const char *const *prefixes)
{
    struct wire_shared record;

    for (uint32_t i = 0; node_shared_record(shared, i, &pool->identity.id, &record); i++)
        for (const char *const *prefix = prefixes; *prefix != NULL; prefix++)
            if (ppn_begins(record.name, *prefix) && !node_shared_is_written(shared, record.name))
                return false;
    return true;
}

void node_shared_erase(struct node_shared_erasure *erasure, const struct node_pool *pool,
                       const struct node_shared *shared, const char *const *prefixes,
                       uint64_t state)
{
    if (!erasure->known || state != erasure->state) {
        node_shared_erase_stop(erasure);
        erasure->state = state;
        erasure->done = !erasure->known && has_marker(erasure, pool);
        erasure->known = true;
        if (!erasure->done)
            write_marker(erasure, pool);
    }
    if (erasure->done || erasure->running != NULL ||
        !ppn_due(erasure->retry_at, os_now(pool->loop)) || !all_are_written(pool, shared, prefixes))
        return;

    erasure->running = malloc(sizeof(*erasure->running));
    if (erasure->running == NULL)
        return;
    *erasure->running = (struct node_shared_erase_call){erasure, pool};
    store_erase_old_values(pool->store, on_erased, erasure->running);
}
