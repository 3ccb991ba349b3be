// SPDX-License-Identifier: ISC
#include "services/move/core/move_target.h"

#include "lib/base/assert.h"

void move_target_init(struct move_target *target, const struct move_target_record *record,
                      struct ppn_instant now)
{
    *target = (struct move_target){.work_at = now, .send_at = now, .heard_at = now};
    if (record != NULL)
        target->record = target->stored = *record;
    target->has_stored = record != NULL;
}

static void fail(struct move_target *target, const struct ppn_failure *failure)
{
    if (target->failure.code == PPN_OK)
        target->failure = *failure;
}

/* Whether the PULL or LISTEN in progress is no longer needed, and should be interrupted. */
static bool is_work_useless(const struct move_target *target)
{
    bool failed = target->failure.code != PPN_OK;
    if (target->work == MOVE_TARGET_LISTEN)
        return failed || target->owned || target->order.kind == MOVE_ORDER_PULL;
    return target->work == MOVE_TARGET_PULL && failed;
}

void move_target_order(struct move_target *target, const struct move_order *order,
                       struct ppn_instant now)
{
    bool pull = order->kind == MOVE_ORDER_PULL;
    target->heard_at = target->send_at = now;
    if (order->kind == MOVE_ORDER_ABORT)
        move_target_superseded(target);
    if (!pull && order->kind != MOVE_ORDER_LISTEN)
        return;
    if (order->layer > target->record.layers) {
        fail(target, &PPN_FAILURE(PPN_ERROR_NOT_FOUND,
                                  "the target has deleted the data that it had received"));
        return;
    }
    /* For one layer the source may order LISTEN and then PULL, but never the other way round. */
    if (order->layer < target->record.layers ||
        (target->ordered && target->order.kind == MOVE_ORDER_PULL))
        return;
    target->order = *order;
    target->ordered = true;
}

void move_target_owned(struct move_target *target)
{
    if (target->has_stored && target->stored.promised && !target->record.dropping)
        target->owned = true;
}

void move_target_superseded(struct move_target *target)
{
    target->abandoned = true;
    if (!target->owned)
        fail(target, &PPN_FAILURE(PPN_ERROR_CANCELLED, "the move was cancelled"));
}

/* A failed LISTEN is only reported, because the source may try again or restart the guest. A failed
 * PULL or SAVE fails the move. All work except PULL and LISTEN is retried after a pause. */
static void work_failed(struct move_target *target, const struct ppn_failure *failure,
                        struct ppn_instant now)
{
    if (target->work == MOVE_TARGET_LISTEN) {
        target->listen_failure = *failure;
        return;
    }
    if (target->work == MOVE_TARGET_PULL || target->work == MOVE_TARGET_SAVE)
        fail(target, failure);
    if (target->work != MOVE_TARGET_PULL)
        target->work_at = ppn_after(now, ppn_seconds(MOVE_REPEAT_S));
}

void move_target_done(struct move_target *target, const struct ppn_failure *failure,
                      struct ppn_instant now)
{
    PPN_ASSERT(target->working);
    target->working = target->interrupted = false;
    target->send_at = now;
    if (failure != NULL) {
        work_failed(target, failure, now);
    } else if (target->work == MOVE_TARGET_SAVE) {
        target->stored = target->record;
        target->has_stored = true;
    } else if (target->work == MOVE_TARGET_PULL) {
        target->record.layers++;
        target->record.promised |= target->order.last;
        target->ordered = false;
        target->done_bytes = target->total_bytes = 0;
    } else if (target->work == MOVE_TARGET_LISTEN) {
        target->listening = true;
    } else if (target->work == MOVE_TARGET_FORGET) {
        target->forgotten = true;
        target->heard_at = now;
    } else {
        target->settled = true;
    }
}

static bool is_saved(const struct move_target *target)
{
    const struct move_target_record *a = &target->record, *b = &target->stored;
    return target->has_stored && a->layers == b->layers && a->promised == b->promised &&
           a->dropping == b->dropping;
}

static bool is_ordered(const struct move_target *target, enum move_order_kind kind)
{
    return target->ordered && target->order.kind == kind && target->failure.code == PPN_OK;
}

/* Updates the record from the orders and failures so far. No work may be in progress. */
static void decide(struct move_target *target)
{
    if (target->owned)
        return;
    if (target->abandoned || (target->failure.code != PPN_OK && !target->stored.promised))
        target->record.dropping = true;
    else if (is_ordered(target, MOVE_ORDER_LISTEN))
        target->record.promised = true;
}

/* Chooses the next action. The record is stored before the work that depends on it (invariant
 * 5). */
static bool wanted_work(const struct move_target *target, enum move_target_do *work)
{
    if (target->forgotten)
        return false;
    if (target->settled)
        *work = MOVE_TARGET_FORGET;
    else if (target->owned)
        *work = MOVE_TARGET_ARRIVE;
    else if (target->record.dropping && (is_saved(target) || !target->has_stored))
        *work = MOVE_TARGET_DROP;
    else if (!is_saved(target))
        *work = MOVE_TARGET_SAVE;
    else if (is_ordered(target, MOVE_ORDER_PULL))
        *work = MOVE_TARGET_PULL;
    else if (is_ordered(target, MOVE_ORDER_LISTEN) && !target->listening &&
             target->listen_failure.code == PPN_OK)
        *work = MOVE_TARGET_LISTEN;
    else
        return false;
    return true;
}

/* The layers and the promise come from the stored record, because the source relies on them. */
void move_target_status(const struct move_target *target, struct move_status *status)
{
    *status = (struct move_status){.layers = target->stored.layers,
                                   .promised = target->stored.promised,
                                   .done_bytes = target->done_bytes,
                                   .total_bytes = target->total_bytes,
                                   .arrival = target->arrival};
    if (target->owned) {
        status->state = target->settled ? MOVE_STATE_ARRIVED : MOVE_STATE_ACCEPTED;
    } else if (target->failure.code != PPN_OK || target->record.dropping) {
        status->state = MOVE_STATE_FAILED;
        status->failure = target->failure;
        if (status->failure.code == PPN_OK)
            (void)ppn_fail(&status->failure, PPN_ERROR_CANCELLED, "the target abandoned the move");
    } else if (target->listening) {
        status->state = MOVE_STATE_LISTENING;
    } else if (target->listen_failure.code != PPN_OK) {
        status->state = MOVE_STATE_CANNOT_LISTEN;
        status->failure = target->listen_failure;
    }
}

/* The target reports nothing until its record is stored, unless it has failed. */
static bool has_status(const struct move_target *target)
{
    return target->has_stored || target->failure.code != PPN_OK;
}

static struct ppn_instant silence_ends(const struct move_target *target)
{
    int64_t seconds = target->forgotten ? MOVE_REMEMBER_S : MOVE_TARGET_TIMEOUT_S;
    return ppn_after(target->heard_at, ppn_seconds(seconds));
}

/* Checks the invariants of move.h before the shell begins `work`. */
static void assert_may_begin(const struct move_target *target)
{
    const struct move_target_record *stored = &target->stored;
    enum move_target_do work = target->work;

    /* 1 and 2: the VM arrives only after the release, on a disk that the target has promised. */
    PPN_ASSERT(work != MOVE_TARGET_ARRIVE || (target->owned && stored->promised));
    PPN_ASSERT(work != MOVE_TARGET_LISTEN || stored->promised);

    /* 4: a promised disk is given up only if the move is abandoned, and never after the release. */
    if (target->record.dropping) {
        PPN_ASSERT(!target->owned);
        PPN_ASSERT(!stored->promised || stored->dropping || target->abandoned);
    }

    /* 5: the stored record says DROPPING before a file is deleted, and names the layer that the
     * work builds on. */
    PPN_ASSERT(work != MOVE_TARGET_DROP || stored->dropping || !target->has_stored);
    if (work == MOVE_TARGET_PULL || work == MOVE_TARGET_LISTEN)
        PPN_ASSERT(target->has_stored && !stored->dropping &&
                   target->order.layer == stored->layers);

    /* 6: nothing else writes to the disk once it belongs to the VM. */
    PPN_ASSERT(!target->owned || work == MOVE_TARGET_ARRIVE || work == MOVE_TARGET_FORGET);
}

bool move_target_next(struct move_target *target, struct ppn_instant now,
                      enum move_target_do *action)
{
    bool silent = ppn_due(silence_ends(target), now);
    if (target->finished)
        return false;
    if (silent && !target->record.promised)
        fail(target, &PPN_FAILURE(PPN_ERROR_TIMEOUT,
                                  "the target has not heard from the source for too long"));
    if (!target->working)
        decide(target);
    if (ppn_due(target->send_at, now) && has_status(target)) {
        target->send_at = ppn_after(now, ppn_seconds(MOVE_REPORT_S));
        *action = MOVE_TARGET_SEND;
    } else if (target->working && !target->interrupted && is_work_useless(target)) {
        target->interrupted = true;
        *action = MOVE_TARGET_INTERRUPT;
    } else if (!target->working && ppn_due(target->work_at, now) &&
               wanted_work(target, &target->work)) {
        assert_may_begin(target);
        target->working = true;
        *action = target->work;
        if (target->work == MOVE_TARGET_PULL) {
            target->listening = false;
            target->listen_failure.code = PPN_OK;
        }
    } else if (target->forgotten && silent) {
        target->finished = true;
        *action = MOVE_TARGET_FINISH;
    } else {
        return false;
    }
    return true;
}

/* A silent source needs no deadline of its own, because the periodic reports are frequent
 * enough. */
struct ppn_instant move_target_deadline(const struct move_target *target)
{
    enum move_target_do work;
    struct ppn_instant at = has_status(target) ? target->send_at : PPN_NEVER;
    if (!target->working && wanted_work(target, &work))
        at = ppn_earlier(at, target->work_at);
    return target->finished ? PPN_NEVER : at;
}
