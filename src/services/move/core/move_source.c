// SPDX-License-Identifier: ISC
#include "services/move/core/move_source.h"

#include "lib/base/assert.h"
#include "lib/base/step.h"

static void enter(struct move_source *source, enum move_step step, struct ppn_instant now)
{
    source->record.step = step;
    source->saved = step == MOVE_STEP_RELEASED;
    source->prepared = source->heard = source->migrated = source->interrupted = false;
    source->work_at = source->send_at = source->heard_at = source->progress_at = now;
}

/* Requests the end of the move. The first reason is kept, and `advance` enters UNDO once no work is
 * in progress. */
static void end(struct move_source *source, const struct ppn_failure *failure)
{
    if (source->ending.code == PPN_OK)
        source->ending = *failure;
}

/* Begins another COPY round, unless the disk has no overlay left for it. */
static void copy_or_end(struct move_source *source, struct ppn_instant now)
{
    if (source->record.layer < MOVE_OVERLAYS_MAX)
        enter(source, MOVE_STEP_COPY, now);
    else
        end(source,
            &PPN_FAILURE(PPN_ERROR_BUSY, "the VM kept starting and stopping during the move"));
}

/* After a failed live switch, tries again after another COPY round. When no attempts are left or
 * the switch cannot converge, it restarts the guest if that is allowed, and otherwise ends the
 * move. */
static void switch_failed(struct move_source *source, const struct ppn_failure *failure,
                          struct ppn_instant now)
{
    struct move_source_record *record = &source->record;
    bool hopeless = failure->code == PPN_ERROR_TOO_BIG && source->work == MOVE_SOURCE_MIGRATE;
    if (++record->failed_switches < MOVE_LIVE_TRIES && !hopeless) {
        copy_or_end(source, now);
    } else if (record->may_restart) {
        record->live = false;
        enter(source, MOVE_STEP_HALT, now);
    } else if (source->ending.code == PPN_OK && hopeless) {
        (void)ppn_fail_with(&source->ending, PPN_ERROR_TIMEOUT, failure->advice,
                            "%.70s. Try again when it is less busy, or over a faster link. To move "
                            "it with a restart instead, use --restart",
                            failure->text);
    } else if (source->ending.code == PPN_OK) {
        (void)ppn_fail_with(&source->ending, failure->code, failure->advice,
                            "the live move failed %d times (%.150s). To move it with a restart "
                            "instead, use --restart",
                            MOVE_LIVE_TRIES, failure->text);
    }
}

void move_source_init(struct move_source *source, const struct move_source_record *record,
                      bool released, struct ppn_instant now)
{
    static const struct ppn_failure restarted = {.code = PPN_ERROR_CLOSED,
                                                 .text = "its node restarted"};
    *source = (struct move_source){.record = *record};
    enter(source, released ? MOVE_STEP_RELEASED : record->step, now);
    source->saved = true;
    if (source->record.step == MOVE_STEP_SWITCH)
        switch_failed(source, &restarted, now);
}

/* Whether the release is being written, or may be on the disk after an I/O error. */
static bool is_releasing(const struct move_source *source)
{
    return source->release_unsure || (source->working && source->work == MOVE_SOURCE_RELEASE);
}

bool move_source_cancel(struct move_source *source, const struct ppn_failure *why)
{
    PPN_ASSERT(why->code != PPN_OK);
    if (source->record.step == MOVE_STEP_RELEASED || is_releasing(source))
        return false;
    end(source, why);
    return true;
}

void move_source_target_gone(struct move_source *source)
{
    if (source->record.step == MOVE_STEP_RELEASED) {
        source->status.state = MOVE_STATE_LOST;
        source->heard = true;
    } else {
        end(source,
            &PPN_FAILURE(PPN_ERROR_UNREACHABLE, "the target is no longer a member of the pool"));
    }
}

static bool is_final(const struct move_status *status)
{
    return status->state == MOVE_STATE_ARRIVED || status->state == MOVE_STATE_LOST;
}

/* Whether a status was overtaken by a newer one, because it has fewer layers or no promise. */
static bool is_late(const struct move_source *source, const struct move_status *status)
{
    return status->layers < source->record.layer || (source->status.promised && !status->promised);
}

void move_source_status(struct move_source *source, const struct move_status *status,
                        struct ppn_instant now)
{
    bool released = source->record.step == MOVE_STEP_RELEASED;
    if (released != is_final(status) || (released && source->heard))
        return;
    if (status->state == MOVE_STATE_FAILED) {
        struct ppn_failure failure = status->failure;
        failure.code = failure.code != PPN_OK ? failure.code : PPN_ERROR_REFUSED;
        end(source, &failure);
        return;
    }
    if (!released && is_late(source, status))
        return;
    if (status->layers != source->status.layers || status->done_bytes != source->status.done_bytes)
        source->progress_at = now;
    source->status = *status;
    source->heard = true;
    source->heard_at = now;
}

/* Decides what follows a failed action. Work that can no longer be undone (the release after an I/O
 * error, UNDO and RELEASED) is retried, and so is BUSY. Most other failures end the move. */
static void work_failed(struct move_source *source, const struct ppn_failure *failure,
                        struct ppn_instant now)
{
    enum move_step step = source->record.step;
    bool busy = failure->code == PPN_ERROR_BUSY && source->work != MOVE_SOURCE_RELEASE;
    source->work_at = ppn_after(now, ppn_seconds(MOVE_REPEAT_S));
    if (source->work == MOVE_SOURCE_MIGRATE || source->work == MOVE_SOURCE_PACK)
        switch_failed(source, failure, now);
    else if (source->work == MOVE_SOURCE_RELEASE && failure->code == PPN_ERROR_IO)
        source->release_unsure = true;
    else if (busy || source->release_unsure || step == MOVE_STEP_UNDO || step == MOVE_STEP_RELEASED)
        return;
    else if (step == MOVE_STEP_HALT && failure->code == PPN_ERROR_CONFLICT && source->record.live)
        copy_or_end(source, now);
    else
        end(source, failure);
}

void move_source_done(struct move_source *source, const struct ppn_failure *failure,
                      struct ppn_instant now)
{
    PPN_ASSERT(source->working);
    source->working = false;
    if (failure != NULL) {
        work_failed(source, failure, now);
    } else if (source->work == MOVE_SOURCE_SAVE) {
        source->saved = true;
    } else if (source->work == MOVE_SOURCE_MIGRATE) {
        source->migrated = true;
    } else if (source->work == MOVE_SOURCE_RELEASE) {
        source->release_unsure = false;
        enter(source, MOVE_STEP_RELEASED, now);
    } else {
        source->prepared = true;
        source->heard_at = source->progress_at = now;
    }
}

/* Chooses the next step, once the target has every layer below record.layer. */
static void choose_way(struct move_source *source, const struct move_guest *guest,
                       struct ppn_instant now)
{
    const struct move_source_record *record = &source->record;
    /* A guest that has crashed or lost power may start again, instead of staying off during the
     * transfer. */
    bool returns = guest->wanted && (record->live || record->may_restart);
    bool more = record->layer == 0 ||
                (record->layer < MOVE_COPY_ROUNDS && guest->overlay_bytes > MOVE_SMALL_BYTES);
    if (guest->runs && !record->live && !record->may_restart)
        end(source, &PPN_FAILURE(PPN_ERROR_CONFLICT,
                                 "the VM was started in the meantime; try the move again"));
    else if (record->layer < guest->overlays)
        copy_or_end(source, now);
    else if ((guest->runs || returns) && more)
        enter(source, MOVE_STEP_COPY, now);
    else
        enter(source, guest->runs && record->live ? MOVE_STEP_SWITCH : MOVE_STEP_HALT, now);
}

static bool is_past(struct ppn_instant since, int64_t seconds, struct ppn_instant now)
{
    return ppn_due(ppn_after(since, ppn_seconds(seconds)), now);
}

/* Ends a move that is not making progress. The limits are shorter while a guest that should be
 * running is shut down. */
static void check_timeouts(struct move_source *source, const struct move_guest *guest,
                           struct ppn_instant now)
{
    enum move_step step = source->record.step;
    bool halted = step == MOVE_STEP_LAST && guest->wanted;
    if ((step == MOVE_STEP_OFFER && is_past(source->heard_at, MOVE_OFFER_SILENCE_S, now)) ||
        (halted && is_past(source->heard_at, MOVE_HALTED_SILENCE_S, now)))
        end(source, &PPN_FAILURE(PPN_ERROR_TIMEOUT, "the target does not answer"));
    else if (is_past(source->progress_at, halted ? MOVE_HALTED_TIMEOUT_S : MOVE_TIMEOUT_S, now))
        end(source, &PPN_FAILURE(PPN_ERROR_TIMEOUT, "the transfer made no progress for too long"));
}

static bool has_layer(const struct move_source *source)
{
    return source->prepared && source->heard && source->status.layers > source->record.layer;
}

static bool target_says(const struct move_source *source, enum move_state state)
{
    return source->heard && source->status.state == state &&
           source->status.layers == source->record.layer;
}

/* Goes to the next step if this one is complete. No work may be in progress. */
static void advance(struct move_source *source, const struct move_guest *guest,
                    struct ppn_instant now)
{
    struct move_source_record *record = &source->record;
    if (record->step == MOVE_STEP_UNDO || record->step == MOVE_STEP_RELEASED ||
        source->release_unsure)
        return;
    if (guest->diverged && !source->migrated)
        end(source,
            &PPN_FAILURE(PPN_ERROR_CONFLICT,
                         "the VM crashed or was killed during the switch; try the move again"));
    if (source->ending.code == PPN_OK && source->saved) {
        if (guest->catching_up) {
            source->progress_at = now;
            check_timeouts(source, guest, now);
        } else if (record->step == MOVE_STEP_OFFER && source->heard) {
            choose_way(source, guest, now);
        } else if (record->step == MOVE_STEP_COPY && has_layer(source)) {
            record->layer++;
            choose_way(source, guest, now);
        } else if (record->step == MOVE_STEP_HALT && source->prepared) {
            enter(source, MOVE_STEP_LAST, now);
        } else if (record->step == MOVE_STEP_SWITCH && !source->migrated &&
                   target_says(source, MOVE_STATE_CANNOT_LISTEN)) {
            switch_failed(source, &source->status.failure, now);
        } else if (!source->migrated) {
            check_timeouts(source, guest, now);
        }
    }
    if (source->ending.code != PPN_OK) {
        record->failure = source->ending;
        enter(source, MOVE_STEP_UNDO, now);
    }
}

/* Chooses the local action of the current step. The step is stored first, and the release is
 * written only when the target has everything and has promised (invariant 2). */
static bool wanted_work(const struct move_source *source, enum move_source_do *work)
{
    static const enum move_source_do first[] = {
        [MOVE_STEP_COPY] = MOVE_SOURCE_FREEZE,     [MOVE_STEP_HALT] = MOVE_SOURCE_HALT,
        [MOVE_STEP_LAST] = MOVE_SOURCE_HALT,       [MOVE_STEP_UNDO] = MOVE_SOURCE_STAY,
        [MOVE_STEP_RELEASED] = MOVE_SOURCE_RETIRE, [MOVE_STEP_SWITCH] = MOVE_SOURCE_PACK,
    };
    enum move_step step = source->record.step;
    bool complete = source->migrated || (step == MOVE_STEP_LAST && has_layer(source));
    if (!source->saved)
        *work = MOVE_SOURCE_SAVE;
    else if (source->release_unsure || (complete && source->status.promised))
        *work = MOVE_SOURCE_RELEASE;
    else if (step == MOVE_STEP_SWITCH && source->prepared && !source->migrated &&
             source->status.promised && target_says(source, MOVE_STATE_LISTENING))
        *work = MOVE_SOURCE_MIGRATE;
    else if (step != MOVE_STEP_OFFER && !source->prepared)
        *work = first[step];
    else
        return false;
    return true;
}

/* Returns whether the current step has an order for the target now, and fills *order. */
static bool wanted_order(const struct move_source *source, struct move_order *order)
{
    enum move_step step = source->record.step;
    *order = (struct move_order){.layer = source->record.layer, .last = step == MOVE_STEP_LAST};
    switch (step) {
    case MOVE_STEP_OFFER:
        order->kind = MOVE_ORDER_OFFER;
        return true;
    case MOVE_STEP_COPY:
    case MOVE_STEP_LAST:
        order->kind = MOVE_ORDER_PULL;
        return source->prepared;
    case MOVE_STEP_SWITCH:
        order->kind = MOVE_ORDER_LISTEN;
        return source->prepared && !source->working && !source->migrated;
    case MOVE_STEP_HALT:
        return false;
    case MOVE_STEP_UNDO:
        order->kind = MOVE_ORDER_ABORT;
        return source->saved && !source->told;
    case MOVE_STEP_RELEASED:
        order->kind = MOVE_ORDER_RELEASE;
        return !source->heard;
    }
    return false;
}

/* Returns whether the move is over: UNDO is done, or the source has retired its disk and the target
 * has sent its final status. */
static bool finish(struct move_source *source)
{
    enum move_step step = source->record.step;
    if (!source->prepared || (step != MOVE_STEP_UNDO && step != MOVE_STEP_RELEASED) ||
        (step == MOVE_STEP_RELEASED && !source->heard))
        return false;
    if (step == MOVE_STEP_RELEASED && source->status.state == MOVE_STATE_LOST)
        (void)ppn_fail(&source->record.failure, PPN_ERROR_NOT_FOUND,
                       "the VM was handed over, and the target is gone or has lost it");
    source->finished = true;
    return true;
}

/* This function and the next check the invariants of move.h before the shell acts. */
static void assert_may_send(const struct move_source *source, enum move_order_kind kind)
{
    enum move_step step = source->record.step;

    /* 1: the target hears of the release only when that is durable. */
    PPN_ASSERT((kind == MOVE_ORDER_RELEASE) == (step == MOVE_STEP_RELEASED));

    /* 3: a layer is pulled only when its step is stored, and the guest no longer writes to it. */
    PPN_ASSERT(kind != MOVE_ORDER_PULL || (source->saved && source->prepared));

    /* 4: ABORT follows a durable UNDO, and never a release. */
    if (kind == MOVE_ORDER_ABORT)
        PPN_ASSERT(step == MOVE_STEP_UNDO && source->saved && !is_releasing(source));
}

static void assert_may_begin(const struct move_source *source,
                             const struct move_source_action *action)
{
    const struct move_source_record *record = &source->record;
    enum move_step step = record->step;
    PPN_ASSERT(source->saved || action->kind == MOVE_SOURCE_SAVE);

    /* 1: the source gives the VM up only after the release, and keeps it only without one. */
    PPN_ASSERT((action->kind == MOVE_SOURCE_RETIRE) == (step == MOVE_STEP_RELEASED));
    PPN_ASSERT(!source->release_unsure || action->kind == MOVE_SOURCE_RELEASE);

    /* 2 and 3: the guest cannot write, the target has everything and has promised, and no UNDO has
     * begun. A release that may be on the disk is repeated, whatever has been reported since. */
    if (action->kind == MOVE_SOURCE_RELEASE && !source->release_unsure) {
        PPN_ASSERT(step == MOVE_STEP_SWITCH ? source->migrated
                                            : step == MOVE_STEP_LAST && has_layer(source));
        PPN_ASSERT(source->status.promised && source->ending.code == PPN_OK);
    }

    /* 7: a guest is shut down only with consent. */
    PPN_ASSERT(!action->may_stop || record->may_restart);
}

bool move_source_next(struct move_source *source, const struct move_guest *guest,
                      struct ppn_instant now, struct move_source_action *action)
{
    *action = (struct move_source_action){0};
    if (source->finished)
        return false;
    if (!source->working)
        advance(source, guest, now);
    if (ppn_due(source->send_at, now) && wanted_order(source, &action->order)) {
        source->send_at = ppn_after(now, ppn_seconds(MOVE_REPEAT_S));
        source->told = action->order.kind == MOVE_ORDER_ABORT;
        action->kind = MOVE_SOURCE_SEND;
        assert_may_send(source, action->order.kind);
        return true;
    }
    if (source->working) {
        if (source->work != MOVE_SOURCE_MIGRATE || source->ending.code == PPN_OK ||
            source->interrupted)
            return false;
        source->interrupted = true;
        action->kind = MOVE_SOURCE_INTERRUPT;
        return true;
    }
    if (ppn_due(source->work_at, now) && wanted_work(source, &source->work)) {
        const struct move_source_record *record = &source->record;
        source->working = true;
        action->kind = source->work;
        /* Never stop the guest in LAST: if it runs then, it has changed a layer that the target may
         * have pulled. */
        action->may_stop = record->step == MOVE_STEP_HALT && record->may_restart && !record->live;
        assert_may_begin(source, action);
        return true;
    }
    action->kind = MOVE_SOURCE_FINISH;
    return finish(source);
}

struct ppn_instant move_source_deadline(const struct move_source *source)
{
    struct move_order order;
    enum move_source_do work;
    struct ppn_instant at = wanted_order(source, &order) ? source->send_at : PPN_NEVER;
    if (!source->working && wanted_work(source, &work))
        at = ppn_earlier(at, source->work_at);
    return source->finished ? PPN_NEVER : at;
}
