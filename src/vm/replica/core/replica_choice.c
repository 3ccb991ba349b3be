// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_choice.h"

enum {
    FIRST_GRACE_SHARE = 8, /* divides the grace period while the target's replica is incomplete */
    STEP_MAX_MS = 10000,   /* a longer gap between two calls means that the machine slept */
    SLOW_SAMPLE_BYTES = 8 << 20,
    SLOW_BYTES_PER_MS = 250, /* 2 Mbit/s */
    /* long, because asking a member that refuses delays the target's round */
    ASK_AGAIN_MS = 600000,
    BEHIND_ROUNDS = 3,
    BEHIND_EXTRA_MS = 30 * 1000
};

struct view {
    const struct replica_candidate *candidates;
    uint32_t count;
};

static const struct replica_candidate *find(struct view view, const struct ppn_node_id *node)
{
    for (uint32_t i = 0; i < view.count; i++)
        if (ppn_node_id_equal(&view.candidates[i].node, node))
            return &view.candidates[i];
    return NULL;
}

static void evaluate_peers(struct replica_source *source, struct view view, int64_t now_ms)
{
    static const struct ppn_node_id nobody;
    for (uint32_t i = 0; i < source->peer_count; i++) {
        struct replica_peer *peer = &source->peers[i];
        const struct replica_candidate *member = find(view, &peer->node);
        bool forbidden = member == NULL || member->fit == REPLICA_FORBIDDEN;
        if (forbidden && !peer->forbidden) {
            peer->probe_ms = now_ms;
            peer->probe_count = 0;
        }
        peer->forbidden = forbidden;
        if (!forbidden)
            continue;
        if (ppn_node_id_equal(&source->target, &peer->node))
            replica_source_switch(source, &nobody, now_ms);
        if (ppn_node_id_equal(&source->good, &peer->node)) {
            source->good = nobody;
            source->dirty = true;
        }
        source->dirty |= member == NULL && peer->used;
        peer->used &= member != NULL;
    }
}

/* Finds a substitute for the target. A member with a complete replica is preferred, because it
 * needs only the differences. `at_once` means that the substitute should even replace a target
 * whose initial replication is still running. */
static const struct replica_candidate *find_spare(struct replica_source *source, struct view view,
                                                  int64_t now_ms, bool *at_once)
{
    const struct replica_candidate *best = NULL;
    for (uint32_t i = 0; i < view.count; i++) {
        const struct replica_candidate *member = &view.candidates[i];
        const struct replica_peer *peer = replica_source_peer(source, &member->node, false);
        bool has_one = peer != NULL && peer->used && peer->complete;
        if (!member->alive || member->fit < (has_one ? REPLICA_KEEPS : REPLICA_FITS) ||
            ppn_node_id_equal(&member->node, &source->target) ||
            (peer != NULL && now_ms < peer->avoided_until_ms))
            continue;
        if (has_one && !peer->refused && !peer->away) {
            *at_once = !peer->fallback;
            return member;
        }
        if (best == NULL || (member->fit == REPLICA_FITS_SYNC && best->fit != REPLICA_FITS_SYNC))
            best = member;
    }
    return best;
}

static bool has_waited(const struct replica_source *source, bool complete, int64_t now_ms)
{
    int64_t grace_ms = complete ? source->grace_ms : source->grace_ms / FIRST_GRACE_SHARE;
    int64_t spare_ms = (int64_t)REPLICA_SPARE_S * 1000;
    return now_ms - source->fault_ms >= grace_ms &&
           source->spare_ms >= (spare_ms < grace_ms ? spare_ms : grace_ms);
}

static void leave_target(struct replica_source *source, const struct replica_candidate *spare,
                         int64_t now_ms)
{
    struct replica_peer *peer = replica_source_peer(source, &source->target, true);
    peer->away = source->fault == REPLICA_SILENT;
    peer->refused |= source->fault == REPLICA_REFUSING;
    if (source->fault == REPLICA_REFUSING)
        peer->avoided_until_ms = now_ms + (int64_t)REPLICA_AVOID_S * 1000;
    replica_source_switch(source, &spare->node, now_ms);
}

void replica_choose(struct replica_source *source, const struct replica_candidate *candidates,
                    uint32_t count, int64_t now_ms)
{
    struct view view = {candidates, count};
    int64_t step_ms = now_ms - source->chosen_ms;
    bool at_once = false;
    source->chosen_ms = now_ms;
    evaluate_peers(source, view, now_ms);
    const struct replica_candidate *spare = find_spare(source, view, now_ms, &at_once);
    const struct replica_candidate *target = find(view, &source->target);
    if (target == NULL) {
        if (spare != NULL)
            replica_source_switch(source, &spare->node, now_ms);
        return;
    }
    if (!target->alive && source->fault == REPLICA_FINE) {
        source->fault = REPLICA_SILENT;
        source->fault_ms = now_ms;
    }
    /* Only an answer shows that the target is back, so ask now: the next round may be a day
     * away. */
    source->update_now |=
        target->alive && source->fault == REPLICA_SILENT && source->phase == REPLICA_RESTING;
    bool faulty = source->fault != REPLICA_FINE;
    bool counts = spare != NULL && faulty && step_ms <= STEP_MAX_MS;
    source->spare_ms = counts ? source->spare_ms + step_ms : 0;
    if (spare == NULL)
        return;
    bool complete = replica_source_peer(source, &source->target, true)->complete;
    /* A target that has some slices is worth waiting for, like a target that has a complete
     * replica. */
    bool has_data = complete || source->filled_bytes > 0;
    if (target->fit == REPLICA_UNSUITED || (faulty && has_waited(source, has_data, now_ms)) ||
        (!complete && !source->damaged &&
         (at_once || (!has_data && source->fault == REPLICA_REFUSING))))
        leave_target(source, spare, now_ms);
}

/* Switches away from a target that works, and returns the entry of the new target. */
static struct replica_peer *try_target(struct replica_source *source,
                                       const struct ppn_node_id *node, int64_t now_ms)
{
    replica_source_peer(source, &source->target, true)->fallback = true;
    replica_source_switch(source, node, now_ms);
    return replica_source_peer(source, node, true);
}

bool replica_is_unfit(enum ppn_cause cause)
{
    return cause >= PPN_CAUSE_SYNC_NO_SPACE && cause <= PPN_CAUSE_SYNC_OLD_TARGET;
}

bool replica_stays_unfit(struct replica_source *source, enum ppn_sync_state state,
                         enum ppn_cause cause, int64_t now_ms)
{
    if (state == PPN_SYNC_OFF || state == PPN_SYNC_IN_STEP)
        source->unfit_ms = 0;
    if (!replica_is_unfit(cause))
        return false;
    int64_t step_ms = now_ms - source->chosen_ms;
    source->unfit_ms += step_ms < STEP_MAX_MS ? step_ms : STEP_MAX_MS;
    return source->unfit_ms >= (int64_t)PPN_SYNC_OVERDUE_S * 1000;
}

bool replica_choose_for_sync(struct replica_source *source,
                             const struct replica_candidate *candidates, uint32_t count,
                             int64_t now_ms)
{
    if (ppn_node_id_is_zero(&source->good) || !ppn_node_id_equal(&source->good, &source->target))
        return false;
    for (const struct replica_candidate *next = candidates; next < candidates + count; next++) {
        const struct replica_peer *peer = replica_source_peer(source, &next->node, false);
        if (!next->alive || next->fit != REPLICA_FITS_SYNC ||
            ppn_node_id_equal(&next->node, &source->target) ||
            (peer != NULL && peer->tried_for_sync))
            continue;
        replica_source_peer(source, &source->target, true)->tried_for_sync = true;
        try_target(source, &next->node, now_ms)->tried_for_sync = true;
        return true;
    }
    return false;
}

void replica_choose_for_failover(struct replica_source *source,
                                 const struct replica_candidate *candidates, uint32_t count,
                                 int64_t now_ms)
{
    /* Update the complete replica between two attempts, so that it does not become outdated while
     * other members fail. */
    if (ppn_node_id_equal(&source->good, &source->target) && !source->confirmed &&
        source->fault == REPLICA_FINE)
        return;
    for (const struct replica_candidate *next = candidates; next < candidates + count; next++) {
        const struct replica_peer *peer = replica_source_peer(source, &next->node, false);
        if (!next->alive || next->fit < REPLICA_FITS ||
            (peer != NULL && peer->avoided_until_ms != 0 &&
             now_ms < peer->avoided_until_ms + ASK_AGAIN_MS))
            continue;
        /* This also delays the next attempt with a member that is alive but never answers. */
        try_target(source, &next->node, now_ms)->avoided_until_ms = now_ms;
        return;
    }
}

bool replica_link_is_slow(bool was_slow, uint64_t bytes, int64_t lasted_ms)
{
    /* The duration of a small increment says little about the speed of the link. */
    if (bytes < SLOW_SAMPLE_BYTES)
        return was_slow;
    return (uint64_t)lasted_ms > bytes / SLOW_BYTES_PER_MS;
}

int64_t replica_every_ms(uint32_t asked_s, bool battery, bool slow)
{
    int64_t usual_s = battery ? REPLICA_EVERY_BATTERY_S
                      : slow  ? REPLICA_EVERY_SLOW_S
                              : REPLICA_EVERY_S;
    return (asked_s != 0 ? asked_s : usual_s) * 1000;
}

bool replica_routine_is_due(const struct replica_source *source, int64_t now_ms)
{
    const int64_t usual_ms = (int64_t)REPLICA_EVERY_S * 1000;
    int64_t step_ms = source->every_ms < 2 * usual_ms ? source->every_ms : usual_ms;
    int64_t due_ms = (source->round_ms + source->every_ms) / step_ms * step_ms;

    bool idle = source->phase == REPLICA_RESTING && source->confirmed && !source->update_now &&
                replica_point_equal(&source->base, &source->point);
    return idle && now_ms >= due_ms && now_ms - source->round_ms >= source->every_ms / 2;
}

bool replica_is_recent(const struct replica_source *source, int64_t now_ms)
{
    return !ppn_node_id_is_zero(&source->good) &&
           now_ms - source->data_ms <= BEHIND_ROUNDS * source->every_ms + BEHIND_EXTRA_MS;
}

enum ppn_replica_state replica_shown(const struct replica_source *source, int64_t now_ms)
{
    if (!ppn_node_id_is_zero(&source->good))
        return replica_is_recent(source, now_ms) && !source->stalled ? PPN_REPLICA_CURRENT
                                                                     : PPN_REPLICA_BEHIND;
    if (source->damaged)
        return PPN_REPLICA_DAMAGED;
    return source->accepted && source->fault != REPLICA_REFUSING ? PPN_REPLICA_FIRST
                                                                 : PPN_REPLICA_NONE;
}
