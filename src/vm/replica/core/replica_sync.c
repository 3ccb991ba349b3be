// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_sync.h"

#include "lib/base/assert.h"
#include "lib/base/retry.h"

/* With the default timeout, a round trip may take 10 ms and a flush 60 ms, which a laptop's hard
 * disk achieves. A full window must drain in time even while a round uses half of the link. */
enum { ROUND_TRIPS_PER_TIMEOUT = 120, FLUSHES_PER_TIMEOUT = 20, WINDOWS_PER_TIMEOUT = 2 };

_Static_assert(WRITE_LOG_POINT_SIZE + 0 == REPLICA_POINT_SIZE, "a checkpoint names a point");

void replica_sync_init(struct replica_sync *sync, uint32_t timeout_ms, int64_t now_ms)
{
    *sync = (struct replica_sync){
        .order.timeout_ms = timeout_ms, .dirty = true, .pause_until_ms = now_ms};
}

struct write_log_cost replica_sync_limits(uint32_t timeout_ms)
{
    return (struct write_log_cost){.round_trip_us = timeout_ms * 1000 / ROUND_TRIPS_PER_TIMEOUT,
                                   .flush_us = timeout_ms * 1000 / FLUSHES_PER_TIMEOUT,
                                   .bytes_per_s = (uint64_t)WRITE_LOG_WINDOW * WINDOWS_PER_TIMEOUT *
                                                  1000 / timeout_ms};
}

enum replica_sync_fit replica_sync_fit(const struct write_log_cost *cost, uint32_t timeout_ms)
{
    struct write_log_cost limits = replica_sync_limits(timeout_ms);
    if (cost->round_trip_us > limits.round_trip_us)
        return REPLICA_SYNC_TOO_FAR;
    if (cost->flush_us > limits.flush_us)
        return REPLICA_SYNC_SLOW_DISK;
    return cost->bytes_per_s < limits.bytes_per_s ? REPLICA_SYNC_SLOW_LINK : REPLICA_SYNC_FIT;
}

static bool is_live(const struct replica_sync *sync, const struct replica_sync_facts *facts)
{
    return sync->order.log != 0 && facts->log_sender.log == sync->order.log &&
           facts->log_sender.live;
}

/* ---- the life of a log ---- */

static void set_log(struct replica_sync *sync, uint64_t log)
{
    sync->order.log = log;
    sync->order.checkpoints = sync->order.trimmed = 0;
    sync->dirty = true;
    sync->superseded = false;
}

static void stop(struct replica_sync *sync, struct replica_sync_updates *updates)
{
    set_log(sync, 0);
    sync->state = REPLICA_SYNC_OFF;
    updates->close = true;
}

/* A failure that has stalled the guest counts twice, so that a few of them cause a long pause. */
static void note_failure(struct replica_sync *sync, bool stalled, int64_t now_ms)
{
    sync->pause_until_ms =
        now_ms + ppn_to_ms(ppn_doubled(ppn_seconds(REPLICA_SYNC_PAUSE_S), sync->failures,
                                       ppn_seconds(REPLICA_SYNC_PAUSE_MAX_S)));
    sync->failures += stalled ? 2 : 1;
    sync->failed = true;
}

void replica_sync_probed(struct replica_sync *sync, uint64_t log, int64_t now_ms)
{
    if (sync->state != REPLICA_SYNC_PROBING) {
        if (log != 0)
            sync->pause_until_ms = now_ms;
        return;
    }
    sync->probed = true;
    sync->next_log = log;
    if (log == 0)
        note_failure(sync, false, now_ms);
}

/* Runs while there is no log. After the pause, a round first brings the replica past the end of the
 * old log (invariant 4). Then a probe runs, and the log begins if the probe succeeds. */
static void begin_log(struct replica_sync *sync, const struct replica_sync_facts *facts,
                      bool wanted, int64_t now_ms, struct replica_sync_updates *updates)
{
    /* No new log begins while a lease names the old one, because it would let flushes return that
     * the lease still blocks. */
    bool may = wanted && facts->attached && facts->lease != REPLICA_SYNC_LEASED;
    if (sync->state == REPLICA_SYNC_OFF) {
        if (!may || now_ms < sync->pause_until_ms)
            return;
        updates->update_now = !sync->superseded && facts->resting;
        updates->probe = sync->superseded;
        sync->state = updates->probe ? REPLICA_SYNC_PROBING : REPLICA_SYNC_OFF;
        sync->probed = false;
    } else if (!may || (sync->probed && sync->next_log == 0)) {
        stop(sync, updates);
    } else if (sync->probed) {
        PPN_ASSERT(sync->superseded); /* invariant 4 */
        set_log(sync, sync->next_log);
        sync->state = REPLICA_SYNC_CATCHING_UP;
        sync->began_ms = now_ms;
        updates->begins = true;
    }
}

/* Runs while there is a log. It notices a broken log, retires one that is no longer wanted, and
 * requests a round when the replica has to catch up or the log has grown too long. */
static void watch_log(struct replica_sync *sync, const struct replica_sync_facts *facts,
                      bool wanted, int64_t now_ms, struct replica_sync_updates *updates)
{
    const struct write_log_status *sender = &facts->log_sender;
    if (now_ms - sync->began_ms >= (int64_t)REPLICA_SYNC_STEADY_S * 1000)
        sync->failures = 0;
    if (!facts->attached || (sender->log == sync->order.log && !sender->live)) {
        bool known = facts->attached && sender->end < WRITE_LOG_FAILED;
        sync->end = known ? sender->end : WRITE_LOG_FAILED;
        note_failure(sync, sync->end == WRITE_LOG_SILENT || sync->end == WRITE_LOG_SLOW, now_ms);
        updates->broke = facts->wanted;
        stop(sync, updates);
    } else if (!wanted || sync->state == REPLICA_SYNC_RETIRING) {
        sync->state = REPLICA_SYNC_RETIRING;
        if (facts->lease != REPLICA_SYNC_LEASED)
            stop(sync, updates);
    } else if (is_live(sync, facts) && facts->resting) {
        updates->update_now = sync->state == REPLICA_SYNC_CATCHING_UP ||
                              sender->position - sync->order.trimmed > REPLICA_SYNC_TRIM_BYTES;
    }
}

/* Tells the log sender whether a lease may name the log. The log is offered to the leases only
 * after the log sender has confirmed that (invariant 5). */
static void follow_lease(struct replica_sync *sync, const struct replica_sync_facts *facts)
{
    bool in_sync = sync->state == REPLICA_SYNC_IN_SYNC;
    bool leased = facts->lease == REPLICA_SYNC_LEASED ||
                  (facts->lease == REPLICA_SYNC_LEASE_WANTED && in_sync);
    if (sync->order.leased != leased) {
        sync->order.leased = leased;
        sync->leased_serial = sync->order.serial + 1;
        sync->dirty = true;
    }
    bool confirmed = leased && facts->log_sender.serial >= sync->leased_serial;
    sync->offered = in_sync && confirmed ? sync->order.log : 0;
}

/* ---- rounds ---- */

bool replica_sync_taking(struct replica_sync *sync, const struct replica_sync_facts *facts)
{
    bool clear = sync->order.log != 0 ? is_live(sync, facts) : !facts->log_sender.live;
    sync->round = (struct replica_sync_round){.begun = clear && !facts->unknown,
                                              .log = sync->order.log,
                                              .from = facts->log_sender.position};
    return sync->round.begun;
}

bool replica_sync_may_be_logged(const struct replica_sync *sync, const struct replica_point *point)
{
    return !replica_point_is_zero(point) &&
           (!sync->knows_logged || replica_point_equal(&sync->logged, point));
}

bool replica_sync_needs_new_point(struct replica_sync *sync, const struct replica_point *base)
{
    /* An earlier daemon may have left a log, even if synchronous replication has since been turned
     * off. */
    if (!sync->knows_logged)
        sync->logged = *base;
    sync->knows_logged = true;

    return sync->round.log == 0 && replica_sync_may_be_logged(sync, base);
}

void replica_sync_taken(struct replica_sync *sync, const struct replica_point *point)
{
    PPN_ASSERT(sync->round.begun);
    sync->round.waits = true;
    if (sync->round.log == 0 || sync->round.log != sync->order.log)
        return;
    sync->logged = *point;
    memcpy(sync->order.checkpoint.point, point->bytes, sizeof(point->bytes));
    sync->order.checkpoint.from = sync->round.from;
    sync->order.checkpoints++;
    sync->dirty = true;
}

void replica_sync_cancel(struct replica_sync *sync)
{
    sync->round = (struct replica_sync_round){0};
}

/* Releases the round's increment once its checkpoint is on the target's disk, or abandons it if the
 * log has ended (invariant 3). */
static void await_checkpoint(struct replica_sync *sync, const struct replica_sync_facts *facts,
                             struct replica_sync_updates *updates)
{
    struct replica_sync_round *round = &sync->round;
    if (round->log != 0 && round->log != sync->order.log) {
        updates->abandon = true;
        replica_sync_cancel(sync);
    } else if (round->log == 0 || facts->log_sender.checkpoints == sync->order.checkpoints) {
        updates->offer = true;
        round->waits = false;
    }
}

void replica_sync_confirmed(struct replica_sync *sync)
{
    if (!sync->round.begun || sync->round.log != sync->order.log)
        return;
    if (sync->round.log == 0) {
        sync->superseded = true;
        return;
    }
    /* The round may have gone to a new target, and the old one still needs all of its log. */
    if (sync->state == REPLICA_SYNC_RETIRING)
        return;
    sync->order.trimmed = sync->round.from;
    sync->dirty = true;
    if (sync->state == REPLICA_SYNC_CATCHING_UP) {
        sync->state = REPLICA_SYNC_IN_SYNC;
        sync->failed = false;
    }
}

/* Checks the invariants of replica_sync.h before the shell carries out a step's updates. */
static void assert_invariants(const struct replica_sync *sync,
                              const struct replica_sync_facts *facts,
                              const struct replica_sync_updates *updates)
{
    const struct write_log_order *order = &sync->order;
    bool has_log = sync->state != REPLICA_SYNC_OFF && sync->state != REPLICA_SYNC_PROBING;
    PPN_ASSERT(has_log == (order->log != 0));

    /* 3: an increment is offered only while its log runs, and after its checkpoint is synced. */
    if (updates->offer && sync->round.log != 0)
        PPN_ASSERT(order->log == sync->round.log &&
                   order->checkpoints == facts->log_sender.checkpoints);

    /* 5: a lease may name only the log of a replica that is in sync. `leased` is set first, and
     * stays set under the lease, during which no other log begins. */
    if (sync->offered != 0)
        PPN_ASSERT(sync->state == REPLICA_SYNC_IN_SYNC && sync->offered == order->log &&
                   order->leased);
    if (facts->lease == REPLICA_SYNC_LEASED)
        PPN_ASSERT(order->leased && !updates->begins);
}

struct replica_sync_updates
replica_sync_step(struct replica_sync *sync, const struct replica_sync_facts *facts, int64_t now_ms)
{
    struct replica_sync_updates updates = {0};
    bool same = ppn_node_id_equal(&sync->target, &facts->target);
    bool wanted = facts->wanted && same && !ppn_node_id_is_zero(&facts->target);
    if (sync->order.log != 0)
        watch_log(sync, facts, wanted, now_ms, &updates);
    else
        begin_log(sync, facts, wanted, now_ms, &updates);
    if (sync->state == REPLICA_SYNC_OFF && (!same || !facts->wanted)) {
        sync->target = facts->target;
        sync->superseded = sync->failed = false;
        sync->failures = 0;
        sync->pause_until_ms = now_ms;
    }
    follow_lease(sync, facts);
    if (sync->round.waits)
        await_checkpoint(sync, facts, &updates);
    updates.order = sync->dirty;
    sync->order.serial += sync->dirty;
    sync->dirty = false;
    assert_invariants(sync, facts, &updates);
    return updates;
}
