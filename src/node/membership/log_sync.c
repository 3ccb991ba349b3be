// SPDX-License-Identifier: ISC
#include "node/membership/log_sync.h"

#include <stdlib.h>
#include <string.h>

#include "pool/admission/peer_penalty.h"
#include "pool/admission/sync.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "node/membership/log.h"
#include "node/membership/log_confirm.h"
#include "node/membership/time.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "lib/store/store.h"
#include "pool/wire/log.h"

enum {
    LOOK_S = 5,
    SYNC_PERIOD_S = 20,
    CONFIRM_ROUNDS = 5, /* of questions after a revocation, one a second */
    FORWARD_COUNT = 2   /* a receiver forwards new entries to about this many members */
};

struct node_log_sync {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_time *time;
    struct node_log *log;
    struct os_timer timer;
    struct ppn_instant sync_at;
    struct ppn_random random;
    struct admission_peer_penalties penalties; /* of members that send entries */
    bool awaits; /* waits for the answer of `asked`, which may show that this log is the latest */
    struct ppn_node_id asked;
    struct node_log_confirm confirm;
    struct os_timer confirm_timer;
    uint32_t confirm_rounds; /* that are left */
};

_Static_assert((int)ADMISSION_ENVELOPE_MAX <= (int)WIRE_LOG_ENTRY_MAX, "an entry fits a batch");

static bool encode_batch(const struct node_log_sync *sync, const uint32_t *indexes, uint32_t count,
                         bool more, struct ppn_writer *writer, uint32_t *taken)
{
    struct wire_log_batch batch;
    wire_log_batch_start(&batch, writer);
    for (*taken = 0; *taken < count; (*taken)++) {
        struct ppn_slice bytes = admission_record_at(sync->pool->log, indexes[*taken]).envelope;
        if (!wire_log_batch_add(&batch, bytes))
            break;
    }
    return wire_log_batch_finish(&batch, more || *taken < count) == PPN_OK && *taken > 0;
}

static void send_log_frame(struct node_log_sync *sync, const struct ppn_node_id *to,
                           const struct wire_peer_frame *frame)
{
    enum ppn_error error = node_peers_send(sync->peers, to, frame);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "log-unsent", "cause=\"%s\"", ppn_error_text(error));
}

/* Confirmations share the view table of gossip, because 0.2.0 takes a further table for damage.
 * Gossip skips keys of another size than its own. */
static const char confirm_prefix[] = "confirmed:";
enum { CONFIRM_KEY_SIZE = sizeof(confirm_prefix) - 1 + PPN_ID_SIZE };

static struct ppn_slice confirm_key(uint8_t key[static CONFIRM_KEY_SIZE],
                                    const struct ppn_node_id *member)
{
    memcpy(key, confirm_prefix, sizeof(confirm_prefix) - 1);
    memcpy(key + sizeof(confirm_prefix) - 1, member->bytes, PPN_ID_SIZE);
    return ppn_slice(key, CONFIRM_KEY_SIZE);
}

bool node_log_sync_pending(struct node_log_sync *sync, const struct ppn_node_id *member)
{
    uint8_t key[CONFIRM_KEY_SIZE];
    struct ppn_hash stored;
    size_t size;
    if (ppn_node_id_equal(member, &sync->pool->identity.id) ||
        !node_log_confirm_pending(&sync->confirm, sync->pool->log, member))
        return false;
    if (store_get_copy(sync->pool->store, STORE_VIEW_MEMBERS, confirm_key(key, member),
                       stored.bytes, PPN_HASH_SIZE, &size) != PPN_OK ||
        size != PPN_HASH_SIZE || !ppn_hash_equal(&stored, &sync->confirm.mark))
        return true;
    node_log_confirm_add(&sync->confirm, sync->pool->log, member);
    return false;
}

static void keep_confirmation(struct node_log_sync *sync, const struct ppn_node_id *member)
{
    uint8_t key[CONFIRM_KEY_SIZE];
    if (!node_log_sync_pending(sync, member))
        return;
    node_log_confirm_add(&sync->confirm, sync->pool->log, member);
    store_view_put(sync->pool->store, STORE_VIEW_MEMBERS, confirm_key(key, member),
                   ppn_slice(sync->confirm.mark.bytes, PPN_HASH_SIZE));
}

/* Names the genesis as the only head. A node of any version answers that with its own heads. */
static void ask_to_confirm(struct node_log_sync *sync, const struct ppn_node_id *member)
{
    if (!node_log_sync_pending(sync, member))
        return;
    struct ppn_hash genesis = admission_record_at(sync->pool->log, 0).id;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_HEADS};
    frame.heads.bytes = ppn_slice(genesis.bytes, PPN_HASH_SIZE);
    send_log_frame(sync, member, &frame);
}

static void ask_all_to_confirm(void *context)
{
    struct node_log_sync *sync = context;
    struct node_member member;
    uint32_t cursor = 0;
    while (node_peers_up(sync->peers) && node_member_next(sync->pool, &cursor, &member)) {
        if (node_member_may_hear(sync->pool, &member.id))
            ask_to_confirm(sync, &member.id);
    }
    if (--sync->confirm_rounds > 0)
        os_timer_after(&sync->confirm_timer, ppn_seconds(1));
}

/* Entries that were made here go to all members that may be reachable. Other entries go only to a
 * few, because their author has already sent them to all members that it could reach. */
void node_log_sync_push(struct node_log_sync *sync, uint32_t first, uint32_t end, bool made_here)
{
    static uint8_t bytes[WIRE_LOG_BATCH_MAX];
    uint32_t indexes[64];
    uint32_t count = 0, taken = 0, cursor = 0, listening = 0;
    struct node_member member;
    if (!node_peers_up(sync->peers) || first >= end || end - first > 64)
        return;
    for (uint32_t i = first; i < end; i++)
        indexes[count++] = i;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (!encode_batch(sync, indexes, count, false, &writer, &taken))
        return;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_PUSH, .batch = ppn_written(&writer)};
    while (node_member_next(sync->pool, &cursor, &member))
        listening += node_member_may_hear(sync->pool, &member.id);
    cursor = 0;
    while (node_member_next(sync->pool, &cursor, &member)) {
        if (ppn_node_id_equal(&member.id, &sync->pool->identity.id) ||
            !node_member_may_hear(sync->pool, &member.id))
            continue;
        if (made_here || listening <= FORWARD_COUNT + 1 ||
            ppn_random_below(&sync->random, listening) < FORWARD_COUNT)
            send_log_frame(sync, &member.id, &frame);
    }
    if (made_here && admission_record_at(sync->pool->log, first).kind == ADMISSION_REVOKE) {
        sync->confirm_rounds = CONFIRM_ROUNDS;
        ask_all_to_confirm(sync);
    }
}

static const struct ppn_hash from_start;

static void send_want(struct node_log_sync *sync, const struct ppn_node_id *to,
                      struct ppn_hash after)
{
    static struct admission_sync_have have;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_WANT, .want.after = after};
    admission_sync_have(sync->pool->log, &have);
    frame.want.has.bytes = ppn_slice(have.ids, (size_t)have.id_count * PPN_HASH_SIZE);
    if (!node_log_latest(sync->log) && node_log_may_vouch(sync->pool, to)) {
        sync->asked = *to;
        sync->awaits = true;
    }
    send_log_frame(sync, to, &frame);
}

static void send_heads(struct node_log_sync *sync, const struct ppn_node_id *to)
{
    struct ppn_hash heads[ADMISSION_SYNC_HEADS_MAX];
    uint32_t count = admission_heads(sync->pool->log, heads, ADMISSION_SYNC_HEADS_MAX);
    if (count > ADMISSION_SYNC_HEADS_MAX)
        count = ADMISSION_SYNC_HEADS_MAX;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_HEADS};
    frame.heads.bytes = ppn_slice(heads, (size_t)count * PPN_HASH_SIZE);
    send_log_frame(sync, to, &frame);
}

void node_log_sync_meet(struct node_log_sync *sync, const struct ppn_node_id *peer)
{
    if (ppn_node_id_equal(peer, &sync->pool->identity.id))
        return;
    send_heads(sync, peer);
    /* A peer with the same heads does not answer LOG_HEADS, but it answers LOG_WANT. */
    if (!node_log_latest(sync->log) && node_log_may_vouch(sync->pool, peer))
        send_want(sync, peer, from_start);
    ask_to_confirm(sync, peer);
    node_time_ask(sync->time, peer);
}

static bool knows_all(const struct node_log_sync *sync, struct wire_hashes hashes)
{
    for (uint32_t i = 0; i < wire_hashes_count(hashes); i++) {
        struct ppn_hash hash = wire_hashes_at(hashes, i);
        uint32_t index;
        if (!admission_record_find(sync->pool->log, &hash, &index))
            return false;
    }
    return true;
}

static void answer_heads(struct node_log_sync *sync, const struct ppn_node_id *peer,
                         struct wire_hashes theirs)
{
    struct ppn_hash heads[ADMISSION_SYNC_HEADS_MAX];
    uint32_t count = admission_heads(sync->pool->log, heads, ADMISSION_SYNC_HEADS_MAX);
    /* A list of the maximum length may be incomplete. */
    if (wire_hashes_count(theirs) >= ADMISSION_SYNC_HEADS_MAX || !knows_all(sync, theirs)) {
        send_want(sync, peer, from_start);
        return;
    }
    bool same = count == wire_hashes_count(theirs);
    for (uint32_t i = 0; same && i < count && i < ADMISSION_SYNC_HEADS_MAX; i++) {
        struct ppn_hash hash = wire_hashes_at(theirs, i);
        same = ppn_hash_equal(&hash, &heads[i]);
    }
    /* The peer lacks some entries. It will ask for them when it sees this node's heads. */
    if (!same)
        send_heads(sync, peer);
    else
        keep_confirmation(sync, peer);
}

/* Sends an empty batch, so that the peer knows that it lacks nothing. */
static void answer_nothing(struct node_log_sync *sync, const struct ppn_node_id *peer)
{
    uint8_t bytes[16];
    struct wire_log_batch batch;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    wire_log_batch_start(&batch, &writer);
    if (wire_log_batch_finish(&batch, false) != PPN_OK)
        return;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_ENTRIES, .batch = ppn_written(&writer)};
    send_log_frame(sync, peer, &frame);
}

static void answer_want(struct node_log_sync *sync, const struct ppn_node_id *peer,
                        const struct wire_log_want *want)
{
    static uint8_t bytes[WIRE_LOG_BATCH_MAX];
    static struct admission_sync_have have;
    static struct admission_sync_batch batch;
    uint32_t taken = 0;
    have = (struct admission_sync_have){.network = sync->pool->network, .after = want->after};
    have.id_count = wire_hashes_count(want->has);
    if (have.id_count > ADMISSION_SYNC_HAVE_MAX)
        have.id_count = ADMISSION_SYNC_HAVE_MAX;
    have.entry_count = have.id_count;
    for (uint32_t i = 0; i < have.id_count; i++)
        have.ids[i] = wire_hashes_at(want->has, i);
    if (admission_sync_answer(sync->pool->log, &have, &batch) != PPN_OK)
        return;
    if (batch.count == 0) {
        answer_nothing(sync, peer);
        return;
    }
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (!encode_batch(sync, batch.indexes, batch.count, batch.more, &writer, &taken))
        return;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_LOG_ENTRIES, .batch = ppn_written(&writer)};
    send_log_frame(sync, peer, &frame);
}

static bool is_empty(struct ppn_slice batch)
{
    struct wire_log_reader reader;
    return wire_log_read_start(&reader, batch) == PPN_OK && reader.left == 0;
}

/* The id of the last entry of an ingested batch that is not empty. */
static struct ppn_hash last_id(struct ppn_slice batch)
{
    struct wire_log_reader reader;
    struct ppn_slice bytes, last = {0};
    struct admission_envelope envelope;
    if (wire_log_read_start(&reader, batch) != PPN_OK)
        return from_start;
    while (wire_log_read_next(&reader, &bytes))
        last = bytes;
    return admission_envelope_decode(last, &envelope) == PPN_OK
               ? admission_body_id(admission_crypto_sodium(), envelope.body)
               : from_start;
}

static void take_entries(struct node_log_sync *sync, const struct ppn_node_id *peer,
                         const struct wire_peer_frame *frame)
{
    struct ppn_failure failure = {0};
    struct ppn_hash missing;
    bool more = false;
    enum ppn_error error = node_log_batch(sync->log, peer, frame->batch, &more, &failure);
    if (error != PPN_OK) {
        struct ppn_instant now = os_now(sync->pool->loop);
        bool muted = admission_peer_penalty_refused(&sync->penalties, now, peer, error);
        char scratch[PPN_FINGERPRINT_TEXT];
        ppn_log(
            muted ? PPN_LOG_WARN : PPN_LOG_DEBUG, "log-refused",
            "from=%s muted_s=%lld cause=\"%s\"", node_member_name(sync->pool, peer, scratch),
            (long long)(admission_peer_penalty_muted(&sync->penalties, now, peer).ns / 1000000000),
            failure.text);
        return;
    }
    bool answers = frame->kind == WIRE_PEER_LOG_ENTRIES && sync->awaits &&
                   ppn_node_id_equal(&sync->asked, peer);
    if (answers)
        sync->awaits = false;
    /* Only pending entries from this peer count: anybody can send an entry whose parent never
     * comes. */
    bool lacks = more || admission_missing(sync->pool->log, peer, &missing, 1) > 0;
    if (lacks && !is_empty(frame->batch))
        send_want(sync, peer,
                  frame->kind == WIRE_PEER_LOG_ENTRIES ? last_id(frame->batch) : from_start);
    else if (!lacks && answers && node_log_may_vouch(sync->pool, peer))
        node_log_set_latest(sync->log);
}

void node_log_sync_frame(struct node_log_sync *sync, struct node_link *link,
                         const struct wire_peer_frame *frame)
{
    const struct ppn_node_id peer = *node_link_peer(link);
    if (admission_peer_penalty_muted(&sync->penalties, os_now(sync->pool->loop), &peer).ns > 0)
        return;
    if (frame->kind == WIRE_PEER_LOG_HEADS)
        answer_heads(sync, &peer, frame->heads);
    else if (frame->kind == WIRE_PEER_LOG_WANT)
        answer_want(sync, &peer, &frame->want);
    else
        take_entries(sync, &peer, frame);
}

/* Compares heads and clocks with one random member. */
static void meet_somebody(struct node_log_sync *sync)
{
    struct node_member member, chosen, voucher;
    uint32_t cursor = 0, alive = 0, vouchers = 0;
    while (node_member_next(sync->pool, &cursor, &member)) {
        if (ppn_node_id_equal(&member.id, &sync->pool->identity.id) ||
            !node_member_alive(sync->pool, &member.id))
            continue;
        if (ppn_random_below(&sync->random, ++alive) == 0)
            chosen = member;
        if (!node_log_latest(sync->log) && node_log_may_vouch(sync->pool, &member.id) &&
            ppn_random_below(&sync->random, ++vouchers) == 0)
            voucher = member;
    }
    if (alive > 0)
        node_log_sync_meet(sync, vouchers > 0 ? &voucher.id : &chosen.id);
}

static void on_timer(void *context)
{
    struct node_log_sync *sync = context;
    struct ppn_instant now = os_now(sync->pool->loop);
    /* Ask more often while a clock is wrong, so that the alarm ends soon after it is corrected.
     * Also ask more often until this log is known to be the latest, because no key signs here
     * before. */
    bool hurry = node_time_check(sync->time) || !node_log_latest(sync->log);
    if (hurry || ppn_due(sync->sync_at, now)) {
        if (sync->pool->phase == NODE_MEMBER)
            meet_somebody(sync);
        sync->sync_at = ppn_after(now, ppn_seconds(SYNC_PERIOD_S));
    }
    os_timer_after(&sync->timer, ppn_seconds(LOOK_S));
}

struct node_log_sync *node_log_sync_open(const struct node_log_sync_config *config)
{
    struct node_log_sync *sync = calloc(1, sizeof(*sync));
    if (sync == NULL)
        return NULL;
    sync->pool = config->pool;
    sync->peers = config->peers;
    sync->time = config->time;
    sync->log = config->log;
    ppn_random_init(&sync->random, config->pool->boot);
    admission_peer_penalty_init(&sync->penalties);
    os_timer_init(&sync->timer, config->pool->loop, on_timer, sync);
    os_timer_init(&sync->confirm_timer, config->pool->loop, ask_all_to_confirm, sync);
    os_timer_after(&sync->timer, ppn_seconds(LOOK_S));
    return sync;
}

void node_log_sync_close(struct node_log_sync *sync)
{
    if (sync == NULL)
        return;
    os_timer_stop(&sync->timer);
    os_timer_stop(&sync->confirm_timer);
    free(sync);
}
