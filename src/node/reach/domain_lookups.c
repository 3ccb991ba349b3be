// SPDX-License-Identifier: ISC
#include "node/reach/domain_lookups.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/reach/answering.h"
#include "node/vms/directory.h"

struct lookup {
    char domain[PPN_DOMAIN_MAX + 1];
    bool listed, finished;
    struct ppn_instant due, earliest;
    struct node_domain_records records;
};

struct node_domain_lookups {
    const struct node_pool *pool;
    const struct node_directory *directory;
    struct lookup *list[NODE_DOMAIN_LOOKUPS_MAX];
    uint32_t count;
    struct os_timer timer;
    struct os_worker *worker; /* its own, because a server may be slow; opened when needed */
    bool running;
    struct lookup job; /* the worker's copy, since a domain can be unpublished meanwhile */
};

static struct lookup *find(const struct node_domain_lookups *lookups, const char *domain)
{
    for (uint32_t i = 0; i < lookups->count; i++) {
        if (strcmp(lookups->list[i]->domain, domain) == 0)
            return lookups->list[i];
    }
    return nullptr;
}

static struct lookup *most_urgent(const struct node_domain_lookups *lookups)
{
    struct lookup *first = nullptr;
    for (uint32_t i = 0; i < lookups->count; i++) {
        if (first == nullptr || !ppn_due(first->due, lookups->list[i]->due))
            first = lookups->list[i];
    }
    return first;
}

static void schedule(struct node_domain_lookups *lookups)
{
    const struct lookup *next = lookups->running ? nullptr : most_urgent(lookups);
    if (next != nullptr)
        os_timer_at(&lookups->timer, next->due);
    else
        os_timer_stop(&lookups->timer);
}

static void work(void *context)
{
    struct node_domain_lookups *lookups = context;
    node_domain_records_find(lookups->job.domain, &lookups->job.records, lookups->worker);
}

static void on_done(void *context, bool cancelled)
{
    struct node_domain_lookups *lookups = context;
    struct lookup *lookup = find(lookups, lookups->job.domain);
    lookups->running = false;
    if (lookup != nullptr && !cancelled) {
        lookup->records = lookups->job.records;
        lookup->finished = true;
        node_tell_alarms(lookups->pool);
    }
    schedule(lookups);
}

static void start(void *context)
{
    struct node_domain_lookups *lookups = context;
    struct os_loop *loop = lookups->pool->loop;
    struct lookup *next = most_urgent(lookups);
    next->due = ppn_after(os_now(loop), ppn_seconds(NODE_DOMAIN_LOOKUP_EVERY_S));
    next->earliest = ppn_after(os_now(loop), ppn_seconds(NODE_DOMAIN_LOOKUP_PAUSE_S));
    lookups->job = *next;

    lookups->running =
        (lookups->worker != nullptr || os_worker_open(loop, 1, &lookups->worker, NULL) == PPN_OK) &&
        os_worker_submit(lookups->worker, work, on_done, lookups) == PPN_OK;
    if (!lookups->running) {
        ppn_log(PPN_LOG_WARN, "domains", "text=\"%s cannot be looked up\"", next->domain);
        on_done(lookups, false);
    }
}

static void add(void *context, const struct ppn_publication *publication,
                const struct ppn_node_id *)
{
    struct node_domain_lookups *lookups = context;
    const struct node_pool *pool = lookups->pool;
    if (!node_publication_is_named(pool, publication) ||
        !node_member_is_own(pool, &pool->identity.id))
        return;

    struct lookup *lookup = find(lookups, publication->domain);
    if (lookup == nullptr && lookups->count < NODE_DOMAIN_LOOKUPS_MAX) {
        lookup = calloc(1, sizeof(*lookup));
        if (lookup == nullptr)
            return;
        memcpy(lookup->domain, publication->domain, sizeof(lookup->domain));
        lookup->due = lookup->earliest = os_now(pool->loop);
        lookups->list[lookups->count++] = lookup;
    }
    if (lookup != nullptr)
        lookup->listed = true;
}

static void drop_unlisted(struct node_domain_lookups *lookups)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < lookups->count; i++) {
        struct lookup *lookup = lookups->list[i];
        if (!lookup->listed) {
            free(lookup);
            continue;
        }
        lookup->listed = false;
        lookups->list[kept++] = lookup;
    }
    lookups->count = kept;
}

void node_domain_lookups_changed(struct node_domain_lookups *lookups)
{
    if (lookups->pool->phase == NODE_MEMBER)
        node_publication_each(lookups->directory, add, lookups);
    drop_unlisted(lookups);
    schedule(lookups);
}

void node_domain_lookups_hurry(struct node_domain_lookups *lookups)
{
    for (uint32_t i = 0; i < lookups->count; i++)
        lookups->list[i]->due = lookups->list[i]->earliest;
    schedule(lookups);
}

const struct node_domain_records *
node_domain_lookups_find(const struct node_domain_lookups *lookups, const char *domain)
{
    const struct lookup *lookup = find(lookups, domain);
    return lookup != nullptr && lookup->finished ? &lookup->records : nullptr;
}

struct node_domain_lookups *node_domain_lookups_open(const struct node_pool *pool,
                                                     const struct node_directory *directory)
{
    struct node_domain_lookups *lookups = calloc(1, sizeof(*lookups));
    if (lookups == nullptr)
        return nullptr;
    lookups->pool = pool;
    lookups->directory = directory;
    os_timer_init(&lookups->timer, pool->loop, start, lookups);
    return lookups;
}

void node_domain_lookups_close(struct node_domain_lookups *lookups)
{
    drop_unlisted(lookups); /* between two changes, none is listed */
    if (lookups->worker != nullptr)
        os_worker_close(lookups->worker);
    os_timer_stop(&lookups->timer);
    free(lookups);
}
