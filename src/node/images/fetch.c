// SPDX-License-Identifier: ISC
#include "node/images/fetch.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/images/image_shares.h"
#include "node/pool/pool.h"
#include "node/transfer/transfer.h"

enum { ROUND_TIMEOUT_S = 60, ROUND_PAUSE_MS = 500 };

struct waiter {
    struct waiter *next;
    struct node_fetch_caller caller; /* its `done` is NULL if it was cancelled */
};

struct sources {
    uint32_t count;
    struct ppn_node_id ids[NODE_PULL_SOURCES_MAX];
};

struct node_fetch {
    struct node_fetches *fetches;
    struct node_fetch *next;
    struct ppn_hash hash;
    uint64_t file_bytes;
    struct ppn_node_id from;
    struct waiter *waiters;
    bool keep;
    bool running; /* it counts against NODE_FETCHES_MAX */
    bool over;    /* `failure` is the result; the timer ends the fetch once `pull` stops */
    struct ppn_failure failure;
    struct os_timer timer;

    struct image_part *part;
    uint64_t best_bytes; /* the best progress of any round */
    struct ppn_instant give_up_at;
    struct sources sources;
    struct node_pull *pull;
};

static void finish(struct node_fetch *fetch, const struct ppn_failure *failure)
{
    if (!fetch->over)
        fetch->failure = failure != NULL ? *failure : (struct ppn_failure){0};
    fetch->over = true;
    if (fetch->pull != NULL)
        node_pull_cancel(fetch->pull);
    else
        os_timer_after(&fetch->timer, ppn_ms(0));
}

static void on_progress(void *context, const struct node_pull_progress *progress)
{
    struct node_fetch *fetch = context;
    uint64_t done_bytes = progress->done_bytes, total_bytes = progress->total_bytes;
    if (total_bytes == 0)
        return;

    if (done_bytes > fetch->best_bytes) {
        fetch->best_bytes = done_bytes;
        fetch->give_up_at =
            ppn_after(os_now(fetch->fetches->pool->loop), ppn_seconds(NODE_FETCH_TIMEOUT_S));
    }
    for (const struct waiter *waiter = fetch->waiters; waiter != NULL; waiter = waiter->next) {
        if (waiter->caller.done != NULL && waiter->caller.progress != NULL)
            waiter->caller.progress(waiter->caller.context, done_bytes, total_bytes);
    }
}

static void end_round(struct node_fetch *fetch, const struct ppn_failure *failure)
{
    if (fetch->over || failure == NULL || failure->code == PPN_ERROR_NO_SPACE) {
        finish(fetch, failure);
        return;
    }
    bool may_pass = failure->code == PPN_ERROR_TIMEOUT;
    fetch->failure = *failure;
    os_timer_after(&fetch->timer, ppn_ms(may_pass ? ROUND_PAUSE_MS : 0));
}

static void on_checked(void *context, const struct image *image, const struct ppn_failure *failure)
{
    struct node_fetch *fetch = context;
    if (image != NULL)
        fetch->part = NULL;
    finish(fetch, failure);
}

static void on_pulled(void *context, const struct ppn_failure *failure)
{
    struct node_fetch *fetch = context;
    fetch->pull = NULL;
    if (failure != NULL || fetch->over) {
        end_round(fetch, failure);
        return;
    }
    image_part_finish(fetch->part, on_checked, fetch);
}

static void start_pull(struct node_fetch *fetch)
{
    struct ppn_failure failure = {0};
    struct node_pull_config config = {.key = fetch->hash,
                                      .from = fetch->sources.ids[0],
                                      .path = image_part_path(fetch->part),
                                      .timeout = ppn_seconds(ROUND_TIMEOUT_S),
                                      .context = fetch,
                                      .progress = on_progress,
                                      .done = on_pulled,
                                      .sha256 = fetch->hash,
                                      .size_bytes = fetch->file_bytes,
                                      .other_count = fetch->sources.count - 1};
    memcpy(config.others, fetch->sources.ids + 1, sizeof(config.others));
    if (node_pull_start(fetch->fetches->transfers, &config, &fetch->pull, &failure) != PPN_OK)
        end_round(fetch, &failure);
}

static bool has_tag(const struct ppn_profile *profile, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < profile->image_count; i++) {
        if (memcmp(profile->images[i].bytes, hash->bytes, PPN_IMAGE_TAG_SIZE) == 0)
            return true;
    }
    return false;
}

/* Lists the members to ask: those that announce the image, and then `from`, which may have just
 * received it. */
static bool find_sources(struct node_fetch *fetch)
{
    const struct node_pool *pool = fetch->fetches->pool;
    struct sources *sources = &fetch->sources;
    struct node_member member;
    bool has_from = false;
    sources->count = 0;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        struct ppn_profile profile;
        bool known = node_profile_by_id(pool, &member.id, &profile);
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        if (known && has_tag(&profile, &fetch->hash) && node_member_alive(pool, &member.id) &&
            sources->count < NODE_PULL_SOURCES_MAX - 1)
            sources->ids[sources->count++] = member.id;
        else
            has_from |= ppn_node_id_equal(&member.id, &fetch->from);
    }
    if (has_from)
        sources->ids[sources->count++] = fetch->from;
    return sources->count > 0;
}

static void close_round(struct node_fetch *fetch, bool keep)
{
    if (fetch->part != NULL)
        image_part_close(fetch->part, keep);
    fetch->part = NULL;
}

static void start_round(struct node_fetch *fetch)
{
    struct node_fetches *fetches = fetch->fetches;
    struct ppn_failure failure = fetch->failure;
    bool waits = failure.code == PPN_ERROR_TIMEOUT;
    if (image_store_intact(fetches->store, &fetch->hash) != NULL) {
        finish(fetch, NULL);
    } else if (waits && ppn_due(fetch->give_up_at, os_now(fetches->pool->loop))) {
        (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_NODES),
                            "no node that has the image sent any of it for %d minutes; see {next}, "
                            "and try again when one can be reached",
                            NODE_FETCH_TIMEOUT_S / 60);
        finish(fetch, &failure);
    } else if ((waits || failure.code == PPN_OK) && find_sources(fetch)) {
        close_round(fetch, true);
        if (image_part_open(fetches->store, &fetch->hash, fetch->file_bytes, &fetch->part,
                            &failure) != PPN_OK)
            finish(fetch, &failure);
        else
            start_pull(fetch);
    } else if (waits) {
        os_timer_after(&fetch->timer, ppn_ms(ROUND_PAUSE_MS));
    } else {
        const struct node_pool *pool = fetches->pool;
        if (failure.code == PPN_ERROR_NOT_FOUND &&
            !image_shares_allow(fetches->shares, &pool->identity.id, &fetch->hash))
            (void)ppn_fail_with(&failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHARE_IMAGE, pool->name),
                                "%s is rented, and the image is not shared with it; on one of "
                                "your own machines: {next}",
                                pool->name);
        if (failure.code == PPN_OK && image_store_by_hash(fetches->store, &fetch->hash) != NULL)
            (void)ppn_fail_with(&failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(ADD_IMAGE),
                                "the image is damaged, and no reachable machine has an intact "
                                "copy; add the same file again with {next}");
        if (failure.code == PPN_OK)
            (void)ppn_fail_with(&failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(ADD_IMAGE),
                                "no node that can be reached has this image; add it with: {next}");
        finish(fetch, &failure);
    }
}

/* Starts queued fetches. A fetch waits while an earlier fetch of its image still has the part
 * file. */
static void start_waiting(struct node_fetches *fetches)
{
    uint32_t running = 0;
    for (const struct node_fetch *fetch = fetches->first; fetch != NULL; fetch = fetch->next)
        running += fetch->running;
    for (struct node_fetch *fetch = fetches->first; fetch != NULL; fetch = fetch->next) {
        const struct node_fetch *oldest = fetches->first;
        while (oldest != fetch && !ppn_hash_equal(&oldest->hash, &fetch->hash))
            oldest = oldest->next;
        if (fetch->running || fetch->over || oldest != fetch || running >= NODE_FETCHES_MAX)
            continue;
        running++;
        fetch->running = true;
        fetch->give_up_at =
            ppn_after(os_now(fetches->pool->loop), ppn_seconds(NODE_FETCH_TIMEOUT_S));
        os_timer_after(&fetch->timer, ppn_ms(0));
    }
}

static void end(struct node_fetches *fetches, struct node_fetch *fetch)
{
    const struct ppn_failure *failure = fetch->failure.code != PPN_OK ? &fetch->failure : NULL;
    os_timer_stop(&fetch->timer);
    close_round(fetch, fetch->keep && fetch->failure.code != PPN_ERROR_NO_SPACE);
    node_tell_self(fetches->pool);
    /* A callback may cancel other waiters, so the fetch stays in the list during this loop. */
    while (fetch->waiters != NULL) {
        struct waiter *waiter = fetch->waiters;
        fetch->waiters = waiter->next;
        if (waiter->caller.done != NULL)
            waiter->caller.done(waiter->caller.context, failure);
        free(waiter);
    }
    struct node_fetch **at = &fetches->first;
    while (*at != fetch)
        at = &(*at)->next;
    *at = fetch->next;
    free(fetch);
    start_waiting(fetches);
}

static void on_timer(void *context)
{
    struct node_fetch *fetch = context;
    if (fetch->over)
        end(fetch->fetches, fetch);
    else
        start_round(fetch);
}

void node_fetches_add(struct node_fetches *fetches, const struct ppn_hash *hash,
                      uint64_t file_bytes, const struct ppn_node_id *from,
                      const struct node_fetch_caller *caller)
{
    struct node_fetch **at = &fetches->first;
    while (*at != NULL && ((*at)->over || !ppn_hash_equal(&(*at)->hash, hash)))
        at = &(*at)->next;
    struct waiter *waiter = calloc(1, sizeof(*waiter));
    struct node_fetch *fetch = *at != NULL || waiter == NULL ? *at : calloc(1, sizeof(*fetch));
    if (waiter == NULL || fetch == NULL) {
        free(waiter);
        node_fatal(fetches->pool, "image-fetch", "out of memory");
        return;
    }
    if (*at == NULL) {
        *fetch = (struct node_fetch){.fetches = fetches, .hash = *hash, .file_bytes = file_bytes};
        os_timer_init(&fetch->timer, fetches->pool->loop, on_timer, fetch);
        *at = fetch;
    }
    if (from != NULL && !ppn_node_id_is_zero(from))
        fetch->from = *from;
    fetch->keep |= caller->keep;
    struct waiter **end = &fetch->waiters;
    while (*end != NULL)
        end = &(*end)->next;
    waiter->caller = *caller;
    *end = waiter;
    start_waiting(fetches);
}

bool node_fetches_want(const struct node_fetches *fetches, const struct ppn_hash *hash)
{
    const struct node_fetch *fetch = fetches->first;
    while (fetch != NULL && !ppn_hash_equal(&fetch->hash, hash))
        fetch = fetch->next;
    return fetch != NULL;
}

void node_fetches_cancel(struct node_fetches *fetches, const void *context)
{
    static const struct ppn_failure unwanted = {.code = PPN_ERROR_CANCELLED,
                                                .text = "it is no longer needed"};
    for (struct node_fetch *fetch = fetches->first; fetch != NULL; fetch = fetch->next) {
        bool wanted = false;
        for (struct waiter *waiter = fetch->waiters; waiter != NULL; waiter = waiter->next) {
            if (waiter->caller.context == context)
                waiter->caller.done = NULL;
            wanted |= waiter->caller.done != NULL;
        }
        if (!wanted && !fetch->over)
            finish(fetch, &unwanted);
    }
}

void node_fetches_close(struct node_fetches *fetches)
{
    while (fetches->first != NULL) {
        struct node_fetch *fetch = fetches->first;
        node_pull_forget(fetch->pull);
        fetch->keep = true; /* the next start resumes from the part file */
        fetch->over = true;
        (void)ppn_fail(&fetch->failure, PPN_ERROR_CLOSED, "this node is stopping");
        end(fetches, fetch);
    }
}
