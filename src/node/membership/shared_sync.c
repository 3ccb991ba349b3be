// SPDX-License-Identifier: ISC
#include "node/membership/shared_sync.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"

enum {
    PERIOD_S = 20,
    SOON_MS = 1000,
    COMPLAIN_S = 60,
    ANSWER_BYTES_MAX = 128 * 1024, /* may be exceeded by one record; the rest follows later */
    FIRST_MARKS_SIZE = WIRE_SHARED_FIRST_MARKS_MAX * WIRE_SHARED_MARK_SIZE,
    TOLD_MAX = NODE_LINKS_MAX / 4
};

struct node_shared_sync {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_shared *shared;
    struct node_shared_watch watch;
    struct os_timer compare;
    struct ppn_instant complain_at;
    uint64_t own_revisions;         /* sum of the revisions that this node signed */
    struct ppn_node_id last_sender; /* the member that last sent a newer record, or zero */
};

/* The slice is valid until the next call. */
static struct ppn_slice own_marks(const struct node_shared_sync *sync)
{
    static struct wire_shared_mark marks[WIRE_SHARED_NAMES_MAX];
    struct wire_shared record;
    uint32_t count = 0;
    while (node_shared_record(sync->shared, count, &sync->pool->identity.id, &record))
        marks[count++] = wire_shared_mark(&record);
    return ppn_slice(marks, count * sizeof(marks[0]));
}

static void send_summary(struct node_shared_sync *sync, const struct ppn_node_id *to, bool answer)
{
    static uint8_t bytes[WIRE_SHARED_SUMMARY_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_slice marks = own_marks(sync);
    size_t first = marks.size < FIRST_MARKS_SIZE ? marks.size : FIRST_MARKS_SIZE;
    struct wire_shared_summary summary = {.marks = ppn_slice(marks.data, first),
                                          .answer = answer,
                                          .more =
                                              ppn_slice(marks.data + first, marks.size - first)};
    enum ppn_error error = wire_shared_summary_encode(&summary, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_SHARED_SUMMARY,
                                    .shared = ppn_written(&writer)};
    if (node_peers_send(sync->peers, to, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "settings-unsent", "text=\"the next comparison repeats it\"");
}

/* Returns the number of bytes that were sent, or 0. */
static size_t send_record(struct node_shared_sync *sync, const struct ppn_node_id *to,
                          const struct wire_shared *record)
{
    uint8_t *bytes = malloc(WIRE_SHARED_RECORD_MAX);
    if (bytes == NULL)
        return 0;
    struct ppn_writer writer = ppn_writer(bytes, WIRE_SHARED_RECORD_MAX);
    enum ppn_error error = wire_shared_encode(record, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_SHARED, .shared = ppn_written(&writer)};
    error = node_peers_send(sync->peers, to, &frame);
    free(bytes);
    return error == PPN_OK ? writer.size : 0;
}

static void send_newer_records(struct node_shared_sync *sync, const struct ppn_node_id *to,
                               const struct wire_shared_summary *theirs)
{
    struct wire_shared record;
    size_t sent = 0;
    for (uint32_t i = 0;
         sent < ANSWER_BYTES_MAX && node_shared_record(sync->shared, i, to, &record); i++) {
        struct wire_shared_mark mark = wire_shared_mark(&record);
        if (!wire_shared_is_newer(&mark, theirs->marks) ||
            !wire_shared_is_newer(&mark, theirs->more))
            continue;
        size_t size = send_record(sync, to, &record);
        if (size == 0)
            break;
        sent += size;
    }
}

static bool has_all_of(const struct node_shared_sync *sync, struct ppn_slice theirs)
{
    const struct node_pool *pool = sync->pool;
    struct ppn_slice own = own_marks(sync);
    bool trusted = node_shared_trusted(pool, &pool->identity.id);
    for (size_t at = 0; at < theirs.size; at += WIRE_SHARED_MARK_SIZE) {
        struct wire_shared_mark mark;
        memcpy(mark.bytes, theirs.data + at, sizeof(mark.bytes));
        if (!trusted) /* an untrusted node never gets the private values */
            mark.bytes[WIRE_SHARED_MARK_SIZE - 1] = 0;
        if (wire_shared_is_newer(&mark, own))
            return false;
    }
    return true;
}

/* An untrusted member lists records that a trusted one never accepts from it: those without their
 * private value, and those whose signer has been revoked. It has therefore given all that it can once
 * it answers without having sent a record that was accepted. */
static bool has_nothing_to_give(const struct node_shared_sync *sync, const struct ppn_node_id *from,
                                const struct wire_shared_summary *summary)
{
    const struct node_pool *pool = sync->pool;
    return summary->answer && node_shared_trusted(pool, &pool->identity.id) &&
           !node_shared_trusted(pool, from) && ppn_node_id_is_zero(&sync->last_sender);
}

static enum ppn_error on_summary(struct node_shared_sync *sync, const struct ppn_node_id *from,
                                 struct ppn_slice bytes)
{
    struct wire_shared_summary summary;
    enum ppn_error error = wire_shared_summary_decode(bytes, &summary);
    if (error != PPN_OK)
        return error;
    send_newer_records(sync, from, &summary);
    if (!summary.answer)
        send_summary(sync, from, true);
    if ((has_all_of(sync, summary.marks) && has_all_of(sync, summary.more)) ||
        has_nothing_to_give(sync, from, &summary))
        node_shared_caught_up_with(sync->shared, from);
    return PPN_OK;
}

static enum ppn_error on_record(struct node_shared_sync *sync, const struct ppn_node_id *from,
                                struct ppn_slice bytes)
{
    const struct node_pool *pool = sync->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct wire_shared record, own;
    enum ppn_error error = wire_shared_decode(bytes, &record);
    if (error != PPN_OK)
        return error;
    if (node_shared_would_lose(sync->shared, from, &record, &own))
        (void)send_record(sync, from, &own);
    bool lacked = node_shared_lacks(sync->shared, &record);
    const char *why = node_shared_take(sync->shared, from, &record);
    if (lacked && !node_shared_lacks(sync->shared, &record)) {
        sync->last_sender = *from;
        os_timer_after(&sync->compare, ppn_ms(SOON_MS));
    }
    if (why != NULL && ppn_due(sync->complain_at, os_now(pool->loop))) {
        sync->complain_at = ppn_after(os_now(pool->loop), ppn_seconds(COMPLAIN_S));
        ppn_log(PPN_LOG_WARN, "setting-refused", "from=%s name=%s cause=\"%s\"",
                node_member_name(pool, from, scratch), record.name, why);
    }
    return PPN_OK;
}

enum ppn_error node_shared_sync_frame(struct node_shared_sync *sync, const struct ppn_node_id *from,
                                      const struct wire_peer_frame *frame)
{
    enum ppn_error error = frame->kind == WIRE_PEER_SHARED ? on_record(sync, from, frame->shared)
                                                           : on_summary(sync, from, frame->shared);
    return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
}

void node_shared_sync_meet(struct node_shared_sync *sync, const struct ppn_node_id *member)
{
    if (!ppn_node_id_equal(member, &sync->pool->identity.id))
        send_summary(sync, member, false);
}

static void compare_with_one(void *context)
{
    struct node_shared_sync *sync = context;
    const struct node_pool *pool = sync->pool;
    struct node_member member;
    struct ppn_node_id chosen = sync->last_sender;
    uint32_t cursor = 0, seen = 0;
    while (ppn_node_id_is_zero(&sync->last_sender) && node_member_next(pool, &cursor, &member)) {
        if (node_member_alive(pool, &member.id) &&
            !ppn_node_id_equal(&member.id, &pool->identity.id) && os_random_u64() % ++seen == 0)
            chosen = member.id;
    }
    sync->last_sender = (struct ppn_node_id){0};
    if (!ppn_node_id_is_zero(&chosen))
        send_summary(sync, &chosen, false);
    bool waits = !node_shared_synced(sync->shared) && !node_settled(pool);
    os_timer_after(&sync->compare, waits ? ppn_ms(SOON_MS) : ppn_seconds(PERIOD_S));
}

static uint64_t own_revisions(const struct node_shared_sync *sync)
{
    const struct ppn_node_id *self = &sync->pool->identity.id;
    struct wire_shared record;
    uint64_t sum = 0;
    for (uint32_t i = 0; node_shared_record(sync->shared, i, self, &record); i++)
        sum += ppn_node_id_equal(&record.signer, self) ? record.revision : 0;
    return sum;
}

/* Only the signer announces a change. Otherwise every pair of members would exchange summaries. */
static void on_changed(void *context)
{
    struct node_shared_sync *sync = context;
    struct node_member member;
    uint32_t cursor = 0, told = 0;
    uint64_t before = sync->own_revisions;
    sync->own_revisions = own_revisions(sync);
    while (sync->own_revisions != before && told < TOLD_MAX &&
           node_member_next(sync->pool, &cursor, &member)) {
        if (node_member_may_hear(sync->pool, &member.id)) {
            node_shared_sync_meet(sync, &member.id);
            told++;
        }
    }
}

void node_shared_sync_members(struct node_shared_sync *sync)
{
    node_shared_members(sync->shared);
    os_timer_after(&sync->compare, ppn_ms(SOON_MS));
}

struct node_shared_sync *node_shared_sync_open(const struct node_pool *pool,
                                               struct node_peers *peers, struct node_shared *shared)
{
    struct node_shared_sync *sync = calloc(1, sizeof(*sync));
    if (sync == NULL)
        return NULL;
    *sync = (struct node_shared_sync){
        .pool = pool, .peers = peers, .shared = shared, .watch = {on_changed, sync, NULL}};
    sync->own_revisions = own_revisions(sync);
    node_shared_watch(shared, &sync->watch);
    os_timer_init(&sync->compare, pool->loop, compare_with_one, sync);
    os_timer_after(&sync->compare, ppn_ms(SOON_MS));
    return sync;
}

void node_shared_sync_close(struct node_shared_sync *sync)
{
    if (sync == NULL)
        return;
    node_shared_unwatch(sync->shared, &sync->watch);
    os_timer_stop(&sync->compare);
    free(sync);
}
