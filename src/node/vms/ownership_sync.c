// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "node/vms/ownership_internal.h"
#include "pool/ownership/record.h"
#include "pool/wire/ownership.h"

/* Replicates the ownership records. A new one is pushed to all members. A member that misses it
 * catches up by anti-entropy: with each member that comes alive, and with a random one every
 * PERIOD_S. */

enum {
    PERIOD_S = 20,
    UNSYNCED_MS = 1000,
    TIMEOUT_S = 10,
    COMPLAIN_S = 60,
    PUSHED_MAX = NODE_LINKS_MAX / 4,
    BATCHES_MAX = (OWNERSHIP_LIVE_MAX + OWNERSHIP_ENDED_MAX) / WIRE_OWNERSHIP_BATCH_RECORDS + 1
};

_Static_assert((int)OWNERSHIP_BUCKETS == (int)WIRE_OWNERSHIP_DIGESTS, "a digest for each bucket");

static bool is_peer(const struct node_pool *pool, const struct ppn_node_id *id)
{
    return !ppn_node_id_equal(id, &pool->identity.id);
}

/* The slice is valid until the next call. */
static struct ppn_slice encode(const struct wire_owners *owners)
{
    static uint8_t bytes[8 + WIRE_OWNERSHIP_BATCH_RECORDS * WIRE_OWNERSHIP_RECORD_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_owners_encode(owners, &writer);
    PPN_ASSERT(error == PPN_OK);
    return ppn_written(&writer);
}

void node_ownership_push(struct node_ownership *ownership,
                         const struct ppn_ownership_record *record)
{
    const struct node_pool *pool = ownership->config.pool;
    struct wire_owners owners = {.count = 1, .records = {*record}};
    struct wire_peer_frame frame = {.kind = WIRE_PEER_OWNERS_PUSH, .owners = encode(&owners)};
    struct node_member member;
    uint32_t cursor = 0, pushed = 0;
    while (node_member_next(pool, &cursor, &member)) {
        bool concerned = ppn_node_id_equal(&member.id, &record->node) ||
                         ppn_node_id_equal(&member.id, &record->home);
        if ((pushed < PUSHED_MAX || concerned) && node_member_may_hear(pool, &member.id) &&
            is_peer(pool, &member.id))
            pushed += node_peers_send(ownership->config.peers, &member.id, &frame) == PPN_OK;
    }
}

/* Accepts a record from a member. Returns why it was refused, or NULL if it was accepted or not
 * needed. */
static const char *take(struct node_ownership *ownership, const struct ppn_node_id *sender,
                        const struct ppn_ownership_record *record)
{
    const struct node_pool *pool = ownership->config.pool;
    const struct ppn_ownership_record *had = ownership_table_find(&ownership->table, &record->vm);
    enum ownership_news news = ownership_table_news(&ownership->table, record);
    if (news != OWNERSHIP_NEW)
        return news == OWNERSHIP_FULL ? "there are records of too many VMs" : NULL;
    bool accepted_before =
        node_member_operates(pool, sender) || (had != NULL && ownership_same_grant(had, record));
    enum ownership_fault fault = node_ownership_check(pool, record, accepted_before);
    if (fault != OWNERSHIP_SOUND)
        return ownership_fault_text(fault);
    if (!node_ownership_signed(pool, record))
        return "a signature is wrong";
    node_ownership_learn(ownership, record);
    return NULL;
}

static void take_all(struct node_ownership *ownership, const struct ppn_node_id *sender,
                     const struct wire_owners *owners)
{
    const struct node_pool *pool = ownership->config.pool;
    char scratch[PPN_FINGERPRINT_TEXT], vm[PPN_UUID_TEXT];
    for (uint32_t i = 0; i < owners->count; i++) {
        const char *why = take(ownership, sender, &owners->records[i]);
        if (why == NULL || !ppn_due(ownership->complain_at, os_now(pool->loop)))
            continue;
        ownership->complain_at = ppn_after(os_now(pool->loop), ppn_seconds(COMPLAIN_S));
        ppn_request_id_text(&owners->records[i].vm, vm);
        ppn_log(PPN_LOG_WARN, "owner-refused", "from=%s vm=%s cause=\"%s\"",
                node_member_name(pool, sender, scratch), vm, why);
    }
}

/* ---- asking ---- */

static void ask(struct node_ownership_pull *pull, bool ask_back)
{
    struct node_ownership *ownership = pull->ownership;
    uint8_t bytes[WIRE_OWNERSHIP_DIGESTS * WIRE_SIZE_UINT + 32];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_owners_want want = {.first = pull->first, .ask_back = ask_back};
    memcpy(want.digests, ownership->table.digests, sizeof(want.digests));
    enum ppn_error error = wire_owners_want_encode(&want, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_OWNERS_WANT, .owners = ppn_written(&writer)};
    error = node_exchange_open(ownership->config.peers, &pull->member, &pull->exchange,
                               ppn_seconds(TIMEOUT_S), &frame);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "owners-unasked", "cause=\"%s\"", ppn_error_text(error));
}

/* Increments the id. Returns false if it already had the highest value. */
static bool step_past(struct ppn_request_id *id)
{
    for (size_t i = sizeof(id->bytes); i-- > 0;) {
        if (++id->bytes[i] != 0)
            return true;
    }
    return false;
}

/* Whether syncing with `asked` is enough. A member without `operate` could withhold records. */
static bool is_enough(const struct node_pool *pool, const struct ppn_node_id *asked)
{
    struct node_member member;
    uint32_t cursor = 0;
    if (asked != NULL && node_member_operates(pool, asked))
        return true;
    while (node_member_next(pool, &cursor, &member)) {
        if ((asked == NULL || (member.rights & PPN_RIGHT_OPERATE) != 0) &&
            is_peer(pool, &member.id))
            return false;
    }
    return true;
}

/* Returns NODE_OWNERSHIP_COMPARED_MAX if the member is not in `compared`. */
static uint32_t find_compared(const struct node_ownership *ownership,
                              const struct ppn_node_id *member)
{
    uint32_t at = 0;
    while (at < NODE_OWNERSHIP_COMPARED_MAX && !ppn_node_id_equal(&ownership->compared[at], member))
        at++;
    return at;
}

static void note_compared(struct node_ownership *ownership, const struct ppn_node_id *member)
{
    uint32_t at = find_compared(ownership, member);
    if (at == NODE_OWNERSHIP_COMPARED_MAX)
        at = ownership->compared_count++ % NODE_OWNERSHIP_COMPARED_MAX;
    ownership->compared[at] = *member;
    ownership->compared_at[at] = os_now(ownership->config.pool->loop);
}

static void on_answer(void *context, const struct wire_peer_frame *frame)
{
    struct node_ownership_pull *pull = context;
    struct node_ownership *ownership = pull->ownership;
    struct wire_owners owners;
    bool sound =
        frame->kind == WIRE_PEER_OWNERS && wire_owners_decode(frame->owners, &owners) == PPN_OK;
    node_exchange_close(&pull->exchange, false, PPN_OK, NULL);
    if (!sound)
        return;
    take_all(ownership, &pull->member, &owners);
    if (!owners.more || owners.count == 0) {
        ownership->synced = ownership->synced || is_enough(ownership->config.pool, &pull->member);
        note_compared(ownership, &pull->member);
        return;
    }
    pull->first = owners.records[owners.count - 1].vm;
    if (step_past(&pull->first) && ++pull->batches < BATCHES_MAX)
        ask(pull, false);
}

static void on_end(void *, enum ppn_error reason, const char *text)
{
    ppn_log(PPN_LOG_DEBUG, "owners-unanswered", "reason=\"%s\" text=\"%s\"", ppn_error_text(reason),
            text);
}

static void pull_from(struct node_ownership *ownership, const struct ppn_node_id *member,
                      bool ask_back)
{
    struct node_ownership_pull *idle = NULL;
    for (uint32_t i = 0; i < NODE_OWNERSHIP_PULLS_MAX; i++) {
        struct node_ownership_pull *pull = &ownership->pulls[i];
        if (!node_exchange_is_open(&pull->exchange))
            idle = pull;
        else if (ppn_node_id_equal(&pull->member, member))
            return;
    }
    if (idle == NULL || !is_peer(ownership->config.pool, member))
        return;
    *idle = (struct node_ownership_pull){
        .ownership = ownership,
        .exchange = {.context = idle, .on_frame = on_answer, .on_end = on_end},
        .member = *member};
    ask(idle, ask_back);
}

void node_ownership_meet(struct node_ownership *ownership, const struct ppn_node_id *member)
{
    pull_from(ownership, member, true);
}

static void compare_with_one(void *context)
{
    struct node_ownership *ownership = context;
    const struct node_pool *pool = ownership->config.pool;
    struct node_member member;
    struct ppn_node_id chosen;
    uint32_t cursor = 0, seen = 0;
    uint64_t chance = os_random_u64();
    bool asked = false;
    while (node_member_next(pool, &cursor, &member))
        seen++;
    for (uint32_t i = 0; i < seen && !asked; i++) {
        cursor = (uint32_t)((chance / 2 + i) % seen);
        chosen = node_member_next(pool, &cursor, &member) ? member.id : pool->identity.id;
        asked = node_member_alive(pool, &chosen) && is_peer(pool, &chosen);
    }
    if (asked)
        pull_from(ownership, &chosen, true);
    bool waits = !ownership->synced && !node_settled(pool);
    os_timer_after(&ownership->compare, waits ? ppn_ms(UNSYNCED_MS) : ppn_seconds(PERIOD_S));
}

void node_ownership_members(struct node_ownership *ownership)
{
    os_timer_after(&ownership->compare, ppn_ms(UNSYNCED_MS));
}

bool node_ownership_synced(const struct node_ownership *ownership)
{
    return ownership->synced || is_enough(ownership->config.pool, NULL);
}

bool node_ownership_compared(const struct node_ownership *ownership,
                             const struct ppn_node_id *member)
{
    return find_compared(ownership, member) < NODE_OWNERSHIP_COMPARED_MAX;
}

bool node_ownership_compared_within(const struct node_ownership *ownership,
                                    const struct ppn_node_id *member, struct ppn_duration time)
{
    uint32_t at = find_compared(ownership, member);
    return at < NODE_OWNERSHIP_COMPARED_MAX && !ppn_due(ppn_after(ownership->compared_at[at], time),
                                                        os_now(ownership->config.pool->loop));
}

/* ---- answering ---- */

static enum ppn_error answer(struct node_ownership *ownership, struct node_link *link,
                             const struct wire_peer_frame *frame)
{
    const struct ownership_table *table = &ownership->table;
    struct wire_owners_want want;
    struct wire_owners owners = {0};
    enum ppn_error error = wire_owners_want_decode(frame->owners, &want);
    if (error != PPN_OK)
        return error;
    uint32_t at = ownership_table_seek(table, &want.first);
    while ((at = ownership_table_differing(table, want.digests, at)) < table->count &&
           owners.count < WIRE_OWNERSHIP_BATCH_RECORDS)
        owners.records[owners.count++] = table->rows[at++]->record;
    owners.more = at < table->count;
    struct ppn_node_id peer = *node_link_peer(link);
    struct wire_peer_frame reply = {
        .kind = WIRE_PEER_OWNERS, .stream = frame->stream, .owners = encode(&owners)};
    if (node_link_send(link, &reply) == PPN_OK && want.ask_back &&
        memcmp(want.digests, table->digests, sizeof(want.digests)) != 0)
        pull_from(ownership, &peer, false);
    return PPN_OK;
}

enum ppn_error node_ownership_frame(struct node_ownership *ownership, struct node_link *link,
                                    const struct wire_peer_frame *frame)
{
    struct wire_owners owners;
    enum ppn_error error = frame->kind == WIRE_PEER_OWNERS_WANT
                               ? answer(ownership, link, frame)
                               : wire_owners_decode(frame->owners, &owners);
    if (error == PPN_OK && frame->kind == WIRE_PEER_OWNERS_PUSH)
        take_all(ownership, node_link_peer(link), &owners);
    return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
}

void node_ownership_sync_open(struct node_ownership *ownership)
{
    os_timer_init(&ownership->compare, ownership->config.pool->loop, compare_with_one, ownership);
    node_ownership_members(ownership);
}

void node_ownership_sync_close(struct node_ownership *ownership)
{
    os_timer_stop(&ownership->compare);
    for (uint32_t i = 0; i < NODE_OWNERSHIP_PULLS_MAX; i++)
        node_exchange_close(&ownership->pulls[i].exchange, false, PPN_OK, NULL);
}
