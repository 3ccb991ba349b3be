// SPDX-License-Identifier: ISC
#include <string.h>

#include "../admission/fixture.h"
#include "node/membership/log.h"
#include "node/membership/log_sync.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "lib/store/store.h"
#include "pool/wire/log.h"

/* Two nodes compare their logs through real frames. The store and the connection are replaced. */

#pragma GCC diagnostic ignored "-Wmissing-prototypes"

enum { FIRST = 10, ROGUE = 12, FRAMES_MAX = 32 };

static struct side {
    struct fixture f;
    struct node_pool pool;
    struct node_log_sync *sync;
    bool latest;
    struct ppn_hash stored; /* the confirmation of the other side */
} sides[2];

static struct sent {
    uint32_t to;
    struct wire_peer_frame frame;
    uint8_t bytes[WIRE_LOG_BATCH_MAX];
} frames[FRAMES_MAX];
static uint32_t frame_count;
static struct os_loop *loop;
static struct fixture old;

enum ppn_error __wrap_node_peers_send(struct side *side, const struct ppn_node_id *to,
                                      const struct wire_peer_frame *frame)
{
    (void)to;
    cr_assert_lt(frame_count, FRAMES_MAX, "they talk without end");
    struct sent *sent = &frames[frame_count++];
    sent->to = side == &sides[0];
    sent->frame = *frame;
    struct ppn_slice *borrowed = frame->kind == WIRE_PEER_LOG_HEADS  ? &sent->frame.heads.bytes
                                 : frame->kind == WIRE_PEER_LOG_WANT ? &sent->frame.want.has.bytes
                                                                     : &sent->frame.batch;
    borrowed->data = memcpy(sent->bytes, borrowed->data, borrowed->size);
    return PPN_OK;
}

const struct ppn_node_id *__wrap_node_link_peer(const struct side *side)
{
    return &side->pool.identity.id;
}

enum ppn_error __wrap_node_log_batch(struct side *side, const struct ppn_node_id *sender,
                                     struct ppn_slice batch, bool *more,
                                     struct ppn_failure *failure)
{
    struct wire_log_reader reader;
    struct ppn_slice envelope;
    cr_assert_eq(wire_log_read_start(&reader, batch), PPN_OK);
    *more = reader.more;
    while (wire_log_read_next(&reader, &envelope))
        cr_assert_neq(
            admission_ingest(side->f.log, side->f.now, sender, envelope, &side->f.update, failure),
            ADMISSION_REFUSED);
    return PPN_OK;
}

bool __wrap_node_log_latest(const struct side *side)
{
    return side->latest;
}

void __wrap_node_log_set_latest(struct side *side)
{
    side->latest = true;
}

void __wrap_node_time_ask(void)
{
}

void __wrap_store_view_put(struct side *side, enum store_table table, struct ppn_slice key,
                           struct ppn_slice value)
{
    cr_assert(table == STORE_VIEW_MEMBERS && key.size != PPN_ID_SIZE + 1, "gossip must skip it");
    cr_assert_eq(value.size, PPN_HASH_SIZE);
    memcpy(side->stored.bytes, value.data, value.size);
}

enum ppn_error __wrap_store_get_copy(const struct side *side, enum store_table table,
                                     struct ppn_slice key, void *buffer, size_t capacity,
                                     size_t *size)
{
    (void)table;
    (void)key;
    *size = capacity;
    memcpy(buffer, side->stored.bytes, capacity);
    return PPN_OK;
}

static void open_sync(struct side *side)
{
    side->sync = node_log_sync_open(&(struct node_log_sync_config){
        .pool = &side->pool, .peers = (void *)side, .log = (void *)side});
}

static void start(void)
{
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
    old = fixture_new();
    for (uint8_t node = FIRST; node <= ROGUE; node++)
        admit(&old, &old.founder, node, "node");
    for (uint32_t i = 0; i < 2; i++) {
        struct side *side = &sides[i];
        side->f = fixture_empty(&old);
        copy_all(&old, &side->f);
        side->latest = true;
        side->pool.loop = loop;
        side->pool.log = side->f.log;
        side->pool.identity.id = node_id((uint8_t)(FIRST + i));
        side->pool.store = (void *)side;
        open_sync(side);
    }
}

static void stop(void)
{
    for (uint32_t i = 0; i < 2; i++) {
        node_log_sync_close(sides[i].sync);
        fixture_free(&sides[i].f);
    }
    fixture_free(&old);
    os_loop_close(loop);
}

TestSuite(log_sync, .init = start, .fini = stop);

static void first_meets_second(void)
{
    frame_count = 0;
    node_log_sync_meet(sides[0].sync, &sides[1].pool.identity.id);
    for (uint32_t i = 0; i < frame_count; i++)
        node_log_sync_frame(sides[frames[i].to].sync, (void *)&sides[!frames[i].to],
                            &frames[i].frame);
}

static struct admission_made junk(uint32_t number)
{
    struct admission_keypair rogue = pair(ROGUE), *by = &rogue;
    struct admission_vm vm = {
        .id = {{7, (uint8_t)number, (uint8_t)(number >> 8)}}, .home = node_id(FIRST), .attempt = 1};
    return make_by(&old, &by, 1, (struct admission_entry){.kind = ADMISSION_VM, .as.vm = vm});
}

Test(log_sync, a_revocation_passes_more_heads_than_fit_into_an_answer)
{
    for (uint32_t number = 0, bytes = 0; bytes < WIRE_LOG_BATCH_MAX * 3 / 2; number++) {
        struct admission_made made = junk(number);
        bytes += made.size;
        for (uint32_t i = 0; i < 2; i++)
            cr_assert_eq(admission_ingest(sides[i].f.log, old.now, NULL,
                                          admission_made_slice(&made), &sides[i].f.update, NULL),
                         ADMISSION_ACCEPTED);
    }
    first_meets_second(); /* with equal logs, too, it ends */
    struct admission_key rogue = pair(ROGUE).key;
    revoke(&sides[0].f, &old.founder, &rogue);
    first_meets_second();
    cr_assert_not(is_member(&sides[1].f, ROGUE));
}

Test(log_sync, an_entry_without_its_parent_from_a_third_node_blocks_no_key)
{
    struct admission_made parent = junk(1);
    cr_assert_eq(ingest(&old, &parent), ADMISSION_ACCEPTED);
    struct admission_made orphan = junk(2);
    cr_assert_eq(ingest(&sides[0].f, &orphan), ADMISSION_PENDING);
    sides[0].latest = false;
    first_meets_second();
    cr_assert(sides[0].latest);
}

static bool pending_after_restart(void)
{
    node_log_sync_close(sides[0].sync);
    open_sync(&sides[0]);
    return node_log_sync_pending(sides[0].sync, &sides[1].pool.identity.id);
}

Test(log_sync, a_confirmation_outlasts_a_restart_but_not_the_next_revocation)
{
    struct admission_key rogue = pair(ROGUE).key, next = pair(ROGUE + 1).key;
    admit(&sides[0].f, &old.founder, ROGUE + 1, "next");
    revoke(&sides[0].f, &old.founder, &rogue);
    cr_assert(pending_after_restart());
    first_meets_second(); /* the entries pass */
    first_meets_second();
    cr_assert_not(pending_after_restart());
    revoke(&sides[0].f, &old.founder, &next);
    cr_assert(pending_after_restart());
}
