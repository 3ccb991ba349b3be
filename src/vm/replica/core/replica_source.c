// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_source.h"

#include "lib/base/assert.h"
#include "lib/base/step.h"

enum {
    PROBE_AGAIN_FIRST_MS = 500,
    PROBE_AGAIN_MAX_MS = 20 * 1000,
    LONG_ROUND_MS = 60 * 1000,
    SAVE_AGAIN_MS = 5 * 1000,
    /* rarely, because the stored time matters only for one round after a restart, and at the same
     * moment for all VMs, so that they share a flush */
    SAVE_TIME_MS = 3600 * 1000,
    CAUGHT_UP_REST_MS = 1000,
    BUSY_MS = 1000,
    BUSY_STALLED_MS = 5000,
    BUSY_ROUNDS_MIN = 3 /* two tasks may each interrupt a long round */
};

void replica_source_init(struct replica_source *source, uint64_t epoch, uint64_t seed,
                         int64_t now_ms)
{
    /* Round numbers count up and probe numbers count down, so that the two never collide. */
    uint64_t first = (seed >> 2) + (UINT64_C(1) << 61);
    *source = (struct replica_source){.epoch = epoch,
                                      .grace_ms = (int64_t)REPLICA_GRACE_S * 1000,
                                      .round = first,
                                      .probes = first,
                                      .update_now = true,
                                      .started_ms = now_ms,
                                      .saved_ms = now_ms,
                                      .save_again_ms = now_ms,
                                      .rest_until_ms = now_ms,
                                      .chosen_ms = now_ms};
}

static bool is_target(const struct replica_source *source, const struct ppn_node_id *node)
{
    return ppn_node_id_equal(&source->target, node);
}

/* Whether this member has the complete replica that users see. */
static bool is_good(const struct replica_source *source, const struct ppn_node_id *node)
{
    return ppn_node_id_equal(&source->good, node);
}

struct replica_peer *replica_source_peer(struct replica_source *source,
                                         const struct ppn_node_id *node, bool add)
{
    struct replica_peer *spare = NULL;
    for (uint32_t i = 0; i < source->peer_count; i++) {
        struct replica_peer *peer = &source->peers[i];
        if (ppn_node_id_equal(&peer->node, node))
            return peer;
        if (!is_target(source, &peer->node) && !is_good(source, &peer->node) &&
            (spare == NULL || (spare->used && !peer->used)))
            spare = peer;
    }
    if (!add)
        return NULL;
    if (source->peer_count < REPLICA_PEERS_MAX)
        spare = &source->peers[source->peer_count++];
    PPN_ASSERT(spare != NULL);
    *spare = (struct replica_peer){.node = *node};
    return spare;
}

static void forget_good(struct replica_source *source)
{
    source->good = (struct ppn_node_id){{0}};
    source->dirty = true;
}

/* Schedules CONFIRM or ABANDON for the increment, if there is one. */
static void end_increment(struct replica_source *source, enum replica_source_work how)
{
    if (source->has_increment)
        source->owed = how;
    source->has_increment = false;
}

/* Ends the round, and schedules the cancellation of a TAKE or FETCH that is still running. */
static void end_round(struct replica_source *source)
{
    source->phase = REPLICA_RESTING;
    if (source->work != REPLICA_SOURCE_NOTHING && !source->unwanted) {
        source->unwanted = true;
        source->owed = REPLICA_SOURCE_CANCEL;
    }
}

void replica_source_restart(struct replica_source *source, int64_t now_ms)
{
    end_increment(source, REPLICA_SOURCE_ABANDON);
    end_round(source);
    source->update_now = true;
    source->rest_until_ms = now_ms;
}

void replica_source_forget_failures(struct replica_source *source)
{
    source->failures = 0;
}

bool replica_source_catch_up(struct replica_source *source, int64_t since_ms, int64_t now_ms)
{
    if (source->phase != REPLICA_RESTING) {
        /* Rest after a round that is recent enough, because on a slow link the next one would
         * follow at once, and the caller would never find the replica at rest. */
        if (source->taken_ms >= since_ms)
            source->rest_until_ms = now_ms + CAUGHT_UP_REST_MS;
        return false;
    }
    source->update_now |= source->data_ms < since_ms;
    return source->data_ms >= since_ms && source->confirmed && !source->has_increment;
}

static void forget_busy(struct replica_source *source)
{
    source->busy = (struct ppn_failure){0};
    source->staying_busy = (struct ppn_streak){0};
}

void replica_source_switch(struct replica_source *source, const struct ppn_node_id *target,
                           int64_t now_ms)
{
    replica_source_restart(source, now_ms);
    source->target = *target;
    source->dirty = true;
    source->confirmed = source->accepted = source->damaged = source->swapped = false;
    source->fault = REPLICA_FINE;
    source->failures = 0;
    source->spare_ms = source->unfit_ms = 0;
    source->filled_bytes = 0;
    forget_busy(source);
    if (ppn_node_id_is_zero(target))
        return;
    struct replica_peer *peer = replica_source_peer(source, target, true);
    peer->used = true;
    peer->fallback = peer->needs_age = peer->asking_age = false;
    peer->round = peer->ticket = 0;
}

void replica_source_swapped(struct replica_source *source, const struct ppn_node_id *member,
                            int64_t data_ms, int64_t now_ms)
{
    replica_source_switch(source, member, now_ms);
    forget_good(source);
    source->data_ms = data_ms;
    source->swapped = true;
}

bool replica_source_stays_busy(const struct replica_source *source)
{
    return source->staying_busy.count >= BUSY_ROUNDS_MIN &&
           ppn_streak_exceeds(&source->staying_busy, ppn_seconds(REPLICA_STALL_BUSY_S));
}

/* This function and the next return the pause before the next round. */
static int64_t count_busy(struct replica_source *source, const struct ppn_failure *failure,
                          bool at_target, int64_t now_ms)
{
    /* A target that is reading its own data is making progress. If that stops, it reports a real
     * failure. */
    if (failure->advice.cause == PPN_CAUSE_COPY_PREPARING)
        forget_busy(source);
    else
        ppn_streak_fail(&source->staying_busy, now_ms);

    source->busy = *failure;
    source->busy_at_target = at_target;
    source->stalled |= replica_source_stays_busy(source);
    return replica_source_stays_busy(source) ? BUSY_STALLED_MS : BUSY_MS;
}

static int64_t count_failure(struct replica_source *source, const struct ppn_failure *failure,
                             bool at_target, int64_t now_ms)
{
    forget_busy(source);
    ppn_streak_fail(&source->failing, now_ms);

    source->failure = *failure;
    source->failed_at_target = at_target;
    source->stalled |= ppn_streak_exceeds(&source->failing, ppn_seconds(REPLICA_STALL_FAILING_S));
    return ppn_to_ms(ppn_doubled(ppn_ms(REPLICA_REPEAT_MS), source->failures++,
                                 ppn_seconds(REPLICA_RETRY_MAX_S)));
}

/* Ends a round that has failed, and schedules the next one after a pause. */
static void rest_after(struct replica_source *source, const struct ppn_failure *failure,
                       bool at_target, int64_t now_ms)
{
    int64_t rest_ms = failure->code == PPN_ERROR_BUSY
                          ? count_busy(source, failure, at_target, now_ms)
                          : count_failure(source, failure, at_target, now_ms);
    source->rest_until_ms = now_ms + rest_ms;
    source->confirmed = false;
    source->update_now = true;
    end_round(source);
}

/* ---- what the shell reports ---- */

void replica_source_saved(struct replica_source *source, bool stored, int64_t now_ms)
{
    source->saving = false;
    source->dirty |= !stored;
    source->saved_ms = now_ms;
    source->save_again_ms = stored ? now_ms : now_ms + SAVE_AGAIN_MS;
}

void replica_source_space(struct replica_source *source, bool full, int64_t now_ms)
{
    if (source->full && !full && source->failures > 0)
        source->rest_until_ms = now_ms;
    source->full = full;
    source->update_now |= full && source->phase == REPLICA_RESTING &&
                          now_ms - source->round_ms >= (int64_t)REPLICA_EVERY_FULL_S * 1000;
}

/* Returns false if the result of the work is no longer wanted. */
static bool end_work(struct replica_source *source)
{
    bool wanted = !source->unwanted;
    source->work = REPLICA_SOURCE_NOTHING;
    source->unwanted = false;
    if (source->owed == REPLICA_SOURCE_CANCEL)
        source->owed = REPLICA_SOURCE_NOTHING;
    return wanted;
}

static void enter(struct replica_source *source, enum replica_phase phase, int64_t now_ms)
{
    source->phase = phase;
    source->repeat_ms = source->heard_ms = now_ms;
}

void replica_source_taken(struct replica_source *source, const struct replica_point *base,
                          const struct replica_point *point, int64_t now_ms)
{
    source->has_increment = true;
    source->base = *base;
    source->point = *point;
    if (source->busy.advice.cause == PPN_CAUSE_COPY_PREPARING)
        forget_busy(source);
    if (end_work(source))
        enter(source, REPLICA_SENDING, now_ms);
    else
        end_increment(source, REPLICA_SOURCE_ABANDON);
}

void replica_source_needs_checksums(struct replica_source *source, int64_t now_ms)
{
    if (end_work(source))
        enter(source, REPLICA_HASHING, now_ms);
}

void replica_source_fetched(struct replica_source *source)
{
    if (!end_work(source))
        return;
    source->has_checksums = true;
    source->phase = REPLICA_TAKING;
}

void replica_source_failed(struct replica_source *source, const struct ppn_failure *failure,
                           int64_t now_ms)
{
    end_increment(source, REPLICA_SOURCE_ABANDON);
    if (end_work(source))
        rest_after(source, failure, false, now_ms);
}

/* ---- what members say ---- */

/* Records when the target began to fail. A refusal takes precedence over silence. */
static void note_fault(struct replica_source *source, enum replica_fault fault, int64_t since_ms)
{
    if (source->fault == REPLICA_FINE)
        source->fault_ms = since_ms;
    if (fault > source->fault)
        source->fault = fault;
}

static void on_refusal(struct replica_source *source, const struct replica_state *state,
                       int64_t now_ms)
{
    enum ppn_error code = state->failure.code;
    /* After any other failure the increment file itself may be bad, so it is not offered again. */
    bool sound = state->answer == REPLICA_REFUSED || code == PPN_ERROR_NO_SPACE ||
                 code == PPN_ERROR_TIMEOUT || code == PPN_ERROR_BUSY;
    if (!sound)
        end_increment(source, REPLICA_SOURCE_ABANDON);
    if (code != PPN_ERROR_BUSY)
        note_fault(source, REPLICA_REFUSING, now_ms);
    rest_after(source, &state->failure, true, now_ms);
}

/* The target has accepted the round. An increment from an earlier round is offered again if it
 * still fits the target's point. Otherwise a new one is taken. */
static void on_ticket(struct replica_source *source, const struct replica_state *state,
                      int64_t now_ms)
{
    source->accepted = true;
    source->ticket = state->ticket;
    source->ticket_ms = now_ms;
    source->target_point = state->point;
    source->filled_bytes = state->filled_bytes;
    source->has_checksums = false;
    bool fits = replica_point_equal(&source->base, &state->point) ||
                replica_point_equal(&source->point, &state->point) ||
                (replica_point_is_zero(&source->base) && !state->complete);
    if (!fits)
        end_increment(source, REPLICA_SOURCE_ABANDON);
    enter(source, source->has_increment ? REPLICA_SENDING : REPLICA_TAKING, now_ms);
}

static void end_good_round(struct replica_source *source)
{
    source->fault = REPLICA_FINE;
    source->failures = 0;
    source->failure.code = PPN_OK;
    source->failing = (struct ppn_streak){0};
    forget_busy(source);
    end_increment(source, REPLICA_SOURCE_CONFIRM);
    end_round(source);
}

/* The target has applied the increment. Unless that was only a slice, the target now has the
 * replica that users see, and stray replicas are probed so that they can be deleted. */
static void on_updated(struct replica_source *source, const struct replica_state *state,
                       int64_t now_ms)
{
    source->filled_bytes = state->filled_bytes;
    if (state->filled_bytes > 0) { /* the next slice follows at once */
        source->update_now = true;
        end_good_round(source);
        return;
    }
    source->dirty |= !is_good(source, &source->target) ||
                     now_ms / SAVE_TIME_MS != source->saved_ms / SAVE_TIME_MS;
    source->dirty |= source->inherited;
    source->inherited = source->swapped = false;
    source->has_updated = true;
    source->good = source->target;
    source->data_ms = source->round_ms = source->taken_ms;
    source->lasted_ms = now_ms - source->taken_ms;
    source->confirmed = true;
    source->stalled = false;
    source->maintenance = state->failure;
    end_good_round(source);
    for (uint32_t i = 0; i < source->peer_count; i++)
        source->peers[i].probe_ms = now_ms;
    replica_source_peer(source, &source->target, true)->refused = false;
}

/* Advances the round with the target's answer. An answer with another ticket means that the target
 * has invalidated this round, so a new one begins. */
static void on_target(struct replica_source *source, const struct replica_state *state,
                      int64_t now_ms)
{
    static const struct ppn_failure invalidated = {
        .code = PPN_ERROR_BUSY, .text = "the replica's machine keeps restarting the update"};
    source->heard_ms = now_ms;
    if (source->fault == REPLICA_SILENT)
        source->fault = REPLICA_FINE;
    bool failed = state->answer == REPLICA_FAILED && source->phase != REPLICA_ASKING &&
                  state->ticket == source->ticket;
    if (state->answer == REPLICA_REFUSED || failed) {
        on_refusal(source, state, now_ms);
    } else if (source->phase == REPLICA_ASKING) {
        if (state->ticket != 0)
            on_ticket(source, state, now_ms);
    } else if (state->ticket != source->ticket) {
        (void)count_busy(source, &invalidated, true, now_ms);
        source->update_now = true;
        end_round(source);
    } else if (source->phase == REPLICA_HASHING && state->answer == REPLICA_NO_CHECKSUMS) {
        source->target_point = (struct replica_point){{0}};
        source->filled_bytes = 0;
        source->phase = REPLICA_TAKING;
    } else if (source->phase == REPLICA_HASHING && state->answer == REPLICA_HASHED) {
        source->phase = REPLICA_FETCHING;
    } else if (source->phase == REPLICA_SENDING && state->answer == REPLICA_UPDATED) {
        on_updated(source, state, now_ms);
    }
}

/* Records whether the member's replica is complete, and stops relying on it if it is not. */
static void note_replica(struct replica_source *source, struct replica_peer *peer,
                         const struct replica_state *state)
{
    peer->complete = state->complete;
    if (is_target(source, &peer->node))
        source->damaged =
            !state->complete && state->filled_bytes == 0 && !replica_point_is_zero(&state->point);
    if (!state->complete && is_good(source, &peer->node)) {
        forget_good(source);
        source->confirmed = false;
        source->update_now = true;
    }
}

/* A machine whose files were restored has an older replica than it once confirmed. It is safe to
 * believe such a report, because it can only make the replica count as older. */
static void note_age(struct replica_source *source, const struct replica_state *state,
                     int64_t now_ms)
{
    bool pending = source->has_increment || !source->confirmed;
    if (replica_point_equal(&state->point, &source->point) ||
        (pending && replica_point_equal(&state->point, &source->base)))
        return;

    if (state->age_ms > 0 && now_ms - state->age_ms < source->data_ms - REPLICA_REPEAT_MS)
        source->data_ms = now_ms - state->age_ms;
    source->update_now |= state->round == 0 && source->phase == REPLICA_RESTING;
}

static bool may_inherit(const struct replica_source *source)
{
    return source->epoch > 1 && !source->has_updated && !source->swapped &&
           (source->inherited || ppn_node_id_is_zero(&source->good));
}

/* Whatever a member reports, an inherited replica never counts as newer than a change that was made
 * here. */
static void inherit(struct replica_source *source, const struct ppn_node_id *from, int64_t data_ms)
{
    source->good = *from;
    source->data_ms = data_ms < source->started_ms ? data_ms : source->started_ms;
    source->inherited = true;
    source->swapped = false;
}

/* The age counts from when the question was sent, because the answer may have been delayed. If the
 * answer has neither a ticket nor a refusal, the target may be deleting or replacing the
 * replica. */
static void note_older_replica(struct replica_source *source, const struct ppn_node_id *from,
                               const struct replica_state *state, int64_t asked_ms)
{
    int64_t data_ms = asked_ms - state->age_ms;
    bool settled = state->ticket != 0 || state->answer == REPLICA_REFUSED;

    if (may_inherit(source) && settled && state->complete && state->age_ms > 0 &&
        (ppn_node_id_is_zero(&source->good) ||
         (!is_good(source, from) && data_ms > source->data_ms)))
        inherit(source, from, data_ms);
}

void replica_source_state(struct replica_source *source, const struct ppn_node_id *from,
                          const struct replica_state *state, int64_t now_ms)
{
    bool unsolicited = state->round == 0, absent = state->answer == REPLICA_ABSENT;
    struct replica_peer *peer = replica_source_peer(source, from, unsolicited);
    if (peer == NULL)
        return;
    if (is_good(source, from) && (unsolicited || state->round == source->round))
        note_age(source, state, now_ms);
    if (is_target(source, from)) {
        /* An unsolicited report means that the target has restarted, or has found damage. */
        if (unsolicited && (!state->complete || source->failures > 0)) {
            source->update_now = true;
            source->rest_until_ms = now_ms;
        }
        if (source->swapped && state->complete)
            inherit(source, from, source->data_ms);
        if (state->round != source->round || source->phase == REPLICA_RESTING)
            return;
        if (source->phase == REPLICA_ASKING)
            note_older_replica(source, from, state, source->asked_ms);
        on_target(source, state, now_ms);
        note_replica(source, peer, state);
        return;
    }
    if (!unsolicited && state->round != peer->round)
        return;
    source->dirty |= peer->used == absent;
    peer->used = !absent;
    peer->away = false;
    peer->ticket = state->ticket;
    peer->needs_age |=
        unsolicited && state->complete && may_inherit(source) && !is_good(source, from);
    if (!unsolicited && peer->asking_age && !peer->forbidden)
        note_older_replica(source, from, state, peer->asked_ms);
    peer->asking_age &= unsolicited;
    note_replica(source, peer, state);
}

/* ---- what to do ---- */

static struct replica_action send(const struct replica_source *source, const struct ppn_node_id *to,
                                  enum replica_order_kind kind, uint64_t round, uint64_t ticket)
{
    return (struct replica_action){
        .work = REPLICA_SOURCE_SEND,
        .to = *to,
        .order = {.kind = kind, .epoch = source->epoch, .round = round, .ticket = ticket}};
}

/* Whether a stray replica may be deleted (invariant 4). */
static bool may_drop(const struct replica_source *source, const struct replica_peer *peer)
{
    bool stored = !source->dirty && !source->saving;
    bool replaced = source->confirmed && source->fault == REPLICA_FINE;
    return stored && !is_good(source, &peer->node) && (replaced || peer->forbidden);
}

/* A busy target does not delete its replica, and only ends its current work. Ask again soon,
 * because a user may be waiting. */
static int64_t probe_pause_ms(struct replica_peer *peer)
{
    return ppn_to_ms(
        ppn_doubled(ppn_ms(PROBE_AGAIN_FIRST_MS), peer->probe_count++, ppn_ms(PROBE_AGAIN_MAX_MS)));
}

static struct replica_action ask_for_age(struct replica_source *source, struct replica_peer *peer,
                                         int64_t now_ms)
{
    peer->needs_age = peer->dropping = false;
    peer->asking_age = true;
    peer->asked_ms = now_ms;
    peer->round = --source->probes;
    return send(source, &peer->node, REPLICA_PROBE, peer->round, 0);
}

/* Deleting a stray replica takes two messages: a PROBE gets a ticket, and a DROP uses it. */
static struct replica_action next_for_strays(struct replica_source *source, int64_t now_ms)
{
    for (uint32_t i = 0; i < source->peer_count; i++) {
        struct replica_peer *peer = &source->peers[i];
        uint64_t ticket = peer->ticket;
        if (!peer->used || is_target(source, &peer->node))
            continue;
        peer->ticket = 0;
        if (peer->needs_age && !peer->forbidden)
            return ask_for_age(source, peer, now_ms);
        if (!may_drop(source, peer))
            continue;
        peer->asking_age = false;
        if (ticket != 0 && !peer->dropping) {
            peer->dropping = true;
            return send(source, &peer->node, REPLICA_DROP, peer->round, ticket);
        }
        if (now_ms < peer->probe_ms)
            continue;
        peer->dropping = false;
        peer->probe_ms = peer->forbidden ? now_ms + probe_pause_ms(peer) : INT64_MAX;
        peer->round = --source->probes;
        return send(source, &peer->node, REPLICA_PROBE, peer->round, 0);
    }
    return (struct replica_action){.work = REPLICA_SOURCE_NOTHING};
}

/* A round begins early, so that the replica is not older than `every_ms` when the round ends. */
static bool is_due(const struct replica_source *source, int64_t now_ms)
{
    int64_t lead_ms =
        source->lasted_ms < source->every_ms / 4 ? source->lasted_ms : source->every_ms / 4;
    return now_ms >= source->rest_until_ms &&
           (source->update_now || now_ms >= source->round_ms + source->every_ms - lead_ms);
}

/* Sends the message of the current phase when it is due, and notices a silent target. */
static struct replica_action repeat(struct replica_source *source, int64_t now_ms)
{
    if (now_ms - source->heard_ms >= (int64_t)REPLICA_SILENCE_S * 1000)
        note_fault(source, REPLICA_SILENT, source->heard_ms);
    if (now_ms < source->repeat_ms)
        return (struct replica_action){.work = REPLICA_SOURCE_NOTHING};
    source->repeat_ms = now_ms + REPLICA_REPEAT_MS;
    if (source->phase == REPLICA_ASKING)
        return send(source, &source->target, REPLICA_ASK, source->round, 0);
    if (source->phase != REPLICA_SENDING)
        return send(source, &source->target, REPLICA_CHECKSUMS, source->round, source->ticket);
    struct replica_action update =
        send(source, &source->target, REPLICA_UPDATE, source->round, source->ticket);
    update.order.base = source->base;
    update.order.point = source->point;
    if (source->taken_ms < source->ticket_ms)
        update.order.before_ms = replica_padded(source->ticket_ms - source->taken_ms);
    return update;
}

static struct replica_action next_for_target(struct replica_source *source, int64_t now_ms)
{
    /* Keep asking during a fetch, because only an answer reveals that the target has restarted and
     * withdrawn the table. */
    if (source->work == REPLICA_SOURCE_FETCH && !source->unwanted)
        return repeat(source, now_ms);
    if (source->work != REPLICA_SOURCE_NOTHING || ppn_node_id_is_zero(&source->target))
        return (struct replica_action){.work = REPLICA_SOURCE_NOTHING};
    if (source->phase == REPLICA_RESTING) {
        if (!is_due(source, now_ms))
            return (struct replica_action){.work = REPLICA_SOURCE_NOTHING};
        source->round++;
        source->asked_ms = now_ms;
        source->update_now = false;
        enter(source, REPLICA_ASKING, now_ms);
    }
    if (source->phase == REPLICA_TAKING) {
        source->taken_ms = now_ms;
        source->work = REPLICA_SOURCE_TAKE;
    } else if (source->phase == REPLICA_FETCHING) {
        source->work = REPLICA_SOURCE_FETCH;
    } else {
        return repeat(source, now_ms);
    }
    return (struct replica_action){.work = source->work, .to = source->target};
}

/* Checks the invariants of replica.h before the shell carries out this action. */
static void assert_invariants(const struct replica_source *source,
                              const struct replica_action *action)
{
    const struct replica_order *order = &action->order;
    bool sends = action->work == REPLICA_SOURCE_SEND;

    /* 2: an increment goes only to the target, and with a ticket. */
    if (sends && order->kind == REPLICA_UPDATE)
        PPN_ASSERT(source->has_increment && is_target(source, &action->to) && order->ticket != 0);

    /* 3: an inherited replica has no change that this owner made. */
    if (source->inherited && !ppn_node_id_is_zero(&source->good))
        PPN_ASSERT(source->data_ms <= source->started_ms);

    /* 4: the source does not rely on a replica that it deletes, and has stored that. */
    if (sends && order->kind == REPLICA_DROP) {
        PPN_ASSERT(!is_good(source, &action->to) && !is_target(source, &action->to));
        PPN_ASSERT(!source->saving && !source->dirty);
    }

    /* 5: at most one increment is in flight. */
    PPN_ASSERT(action->work != REPLICA_SOURCE_TAKE || !source->has_increment);
}

struct replica_action replica_source_next(struct replica_source *source, int64_t now_ms)
{
    struct replica_action action = {.work = source->owed};
    source->owed = REPLICA_SOURCE_NOTHING;
    source->stalled |= source->fault == REPLICA_SILENT &&
                       now_ms - source->fault_ms >= (int64_t)REPLICA_STALL_SILENT_S * 1000;
    /* Without a target there are no rounds that could fail. */
    source->stalled |= source->inherited && ppn_node_id_is_zero(&source->target) &&
                       now_ms - source->started_ms >= (int64_t)REPLICA_STALL_BUSY_S * 1000;
    if (action.work != REPLICA_SOURCE_NOTHING)
        return action;
    if (source->dirty && !source->saving && now_ms >= source->save_again_ms) {
        source->dirty = false;
        source->saving = true;
        return (struct replica_action){.work = REPLICA_SOURCE_SAVE};
    }
    action = next_for_target(source, now_ms);
    if (action.work == REPLICA_SOURCE_NOTHING)
        action = next_for_strays(source, now_ms);
    assert_invariants(source, &action);
    return action;
}

struct ppn_node_id replica_source_updated(const struct replica_source *source)
{
    return source->inherited ? (struct ppn_node_id){{0}} : source->good;
}

bool replica_source_is_empty(const struct replica_source *source)
{
    for (uint32_t i = 0; i < source->peer_count; i++)
        if (source->peers[i].used)
            return false;
    return !source->dirty && !source->saving && source->work == REPLICA_SOURCE_NOTHING &&
           source->owed == REPLICA_SOURCE_NOTHING;
}

const struct ppn_node_id *replica_source_outdated(const struct replica_source *source,
                                                  int64_t changed_ms)
{
    /* A takeover prefers the newest replica, so older ones do not matter while it exists. */
    if (!ppn_node_id_is_zero(&source->good))
        return source->data_ms > changed_ms ? NULL : &source->good;
    for (uint32_t i = 0; i < source->peer_count; i++) {
        const struct replica_peer *peer = &source->peers[i];
        if (peer->used && (peer->complete || peer->forbidden))
            return &peer->node;
    }
    bool taken =
        source->has_increment || (source->work == REPLICA_SOURCE_TAKE && !source->unwanted);
    return taken && source->taken_ms <= changed_ms ? &source->target : NULL;
}

bool replica_source_round_is_long(const struct replica_source *source, int64_t now_ms)
{
    return source->phase != REPLICA_RESTING && source->phase != REPLICA_ASKING &&
           now_ms - source->ticket_ms > LONG_ROUND_MS;
}

int64_t replica_source_age_ms(const struct replica_source *source, int64_t now_ms)
{
    return replica_padded(now_ms - source->data_ms);
}
