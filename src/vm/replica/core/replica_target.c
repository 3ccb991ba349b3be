// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_target.h"

#include "lib/base/assert.h"

/* The pause doubles after each early report, starting at about half a second. */
enum { EARLY_REPORTS = 7 };

enum replica_right replica_evaluate_claim(const struct replica_claim *claim)
{
    if (claim->epoch < claim->replica_epoch)
        return REPLICA_NOT_OWNER;
    if (claim->epoch > 1 && claim->epoch > claim->record_epoch)
        return REPLICA_TOO_EARLY;

    /* An ownership record decides, if there is one. */
    if (claim->record_epoch != 0)
        return claim->recorded && claim->epoch == claim->record_epoch ? REPLICA_OWNER
                                                                      : REPLICA_NOT_OWNER;

    /* Without a record, the replica's own source is accepted. Any other member needs an assignment
     * that no trusted listing contradicts. To replace an existing replica, its own listing must be
     * trusted too. */
    if (claim->is_source)
        return REPLICA_OWNER;
    if (!claim->assigned || claim->listed_elsewhere)
        return REPLICA_NOT_OWNER;
    return claim->replica_epoch == 0 || claim->listed ? REPLICA_OWNER : REPLICA_NOT_OWNER;
}

void replica_target_init(struct replica_target *target, uint64_t seed, int64_t now_ms)
{
    *target = (struct replica_target){.tickets = seed >> 1, .report_ms = now_ms};
}

/* Only HASH and RECEIVE can be cancelled, because they do not change the replica. */
static enum replica_target_work cancel(struct replica_target *target)
{
    bool can = target->work == REPLICA_TARGET_HASH || target->work == REPLICA_TARGET_RECEIVE;
    if (!can || target->cancelled)
        return REPLICA_TARGET_NOTHING;
    target->cancelled = true;
    return REPLICA_TARGET_CANCEL;
}

/* Issues a new ticket, which invalidates the previous one. A repeated ASK keeps its ticket. */
static void give_ticket(struct replica_target *target, const struct ppn_node_id *to, uint64_t round,
                        int64_t now_ms)
{
    if (target->round == round && ppn_node_id_equal(&target->asker, to))
        return;
    target->asker = *to;
    target->round = round;
    target->ticket = ++target->tickets;
    target->ticket_ms = now_ms;
    target->order.ticket = 0;
    target->answer = REPLICA_IDLE;
}

static bool is_same_work(const struct replica_order *one, const struct replica_order *other)
{
    return one->kind == other->kind && one->epoch == other->epoch &&
           replica_point_equal(&one->base, &other->base) &&
           replica_point_equal(&one->point, &other->point);
}

/* Whether an UPDATE replaces the replica, starts from its point, or has already been applied. */
static bool fits(const struct replica_target *target, const struct replica_order *order)
{
    return replica_point_is_zero(&order->base) ||
           replica_point_equal(&order->base, &target->point) ||
           replica_point_equal(&order->point, &target->point);
}

bool replica_target_needs_increment(const struct replica_target *target)
{
    return !replica_point_equal(&target->order.point, &target->point) &&
           fits(target, &target->order);
}

static enum replica_target_work fail(struct replica_target *target,
                                     const struct ppn_failure *failure)
{
    target->answer = REPLICA_FAILED;
    target->failure = *failure;
    return REPLICA_TARGET_NOTHING;
}

/* Checks the invariants of replica.h before the shell begins this work. */
static void assert_may_begin(const struct replica_target *target, enum replica_target_work work)
{
    const struct replica_order *order = &target->order;

    /* 1: an increment applies only to its base. */
    if (work == REPLICA_TARGET_RECEIVE || work == REPLICA_TARGET_APPLY)
        PPN_ASSERT(order->kind == REPLICA_UPDATE && fits(target, order));

    /* 2: only the newest ticket counts, and earlier work has ended. */
    PPN_ASSERT(target->ticket == order->ticket);
    PPN_ASSERT(target->work == REPLICA_TARGET_NOTHING && !target->cancelled);

    /* 4: only the source's order deletes the replica. */
    PPN_ASSERT(work != REPLICA_TARGET_DROP || order->kind == REPLICA_DROP);
}

static enum replica_target_work begin(struct replica_target *target, enum replica_target_work work)
{
    static const struct ppn_failure changed = {.code = PPN_ERROR_CONFLICT,
                                               .text = "the replica changed in the meantime"};
    if (target->order.kind == REPLICA_UPDATE && !fits(target, &target->order))
        return fail(target, &changed);
    assert_may_begin(target, work);
    target->work = work;
    return work;
}

static void adopt(struct replica_target *target, const struct replica_order *order)
{
    target->order = *order;
    target->order_data_ms = target->ticket_ms - order->before_ms;
    target->answer = REPLICA_WORKING;
}

enum replica_target_work replica_target_order(struct replica_target *target,
                                              const struct ppn_node_id *from,
                                              const struct replica_order *order, int64_t now_ms)
{
    static const enum replica_target_work works[] = {[REPLICA_CHECKSUMS] = REPLICA_TARGET_HASH,
                                                     [REPLICA_UPDATE] = REPLICA_TARGET_RECEIVE,
                                                     [REPLICA_DROP] = REPLICA_TARGET_DROP};
    if (target->reserved)
        return REPLICA_TARGET_NOTHING;
    target->report_ms = now_ms + (int64_t)REPLICA_REPORT_S * 1000;
    target->early_reports = 0;
    if (order->kind == REPLICA_ASK || order->kind == REPLICA_PROBE) {
        /* Issue no ticket while the point is changing, because the source bases its increment on
         * that point. */
        if (target->work != REPLICA_TARGET_DROP && target->work != REPLICA_TARGET_APPLY)
            give_ticket(target, from, order->round, now_ms);
        return REPLICA_TARGET_NOTHING;
    }
    bool valid = order->ticket == target->ticket && ppn_node_id_equal(&target->asker, from);
    /* One ticket serves CHECKSUMS, UPDATE and DROP, once each and in that order. */
    bool late = target->order.ticket == order->ticket && order->kind <= target->order.kind;
    if (!valid || late)
        return REPLICA_TARGET_NOTHING;
    if (target->work == REPLICA_TARGET_NOTHING) {
        adopt(target, order);
        return begin(target, works[order->kind]);
    }

    /* If the work in progress is the same, it continues under the new ticket. Otherwise it is
     * cancelled, and the source repeats its order. */
    if (!target->cancelled && is_same_work(&target->order, order)) {
        adopt(target, order);
        return REPLICA_TARGET_NOTHING;
    }
    return cancel(target);
}

enum replica_target_work replica_target_done(struct replica_target *target,
                                             const struct ppn_failure *failure)
{
    enum replica_target_work work = target->work;
    bool cancelled = target->cancelled, awaited = target->order.ticket != 0;
    PPN_ASSERT(work != REPLICA_TARGET_NOTHING);
    target->work = REPLICA_TARGET_NOTHING;
    target->cancelled = false;
    if (work == REPLICA_TARGET_APPLY && failure == NULL)
        target->data_ms = target->order_data_ms;
    /* The answer with a newer ticket may have told the source the current point, so the source must
     * send a new order. */
    if (cancelled || !awaited) {
        target->answer = REPLICA_IDLE;
        return REPLICA_TARGET_NOTHING;
    }
    if (failure != NULL && work == REPLICA_TARGET_HASH && failure->code == PPN_ERROR_NOT_FOUND) {
        target->answer = REPLICA_NO_CHECKSUMS;
        return REPLICA_TARGET_NOTHING;
    }
    if (failure != NULL)
        return fail(target, failure);
    if (work == REPLICA_TARGET_RECEIVE)
        return begin(target, REPLICA_TARGET_APPLY);
    target->answer = work == REPLICA_TARGET_HASH    ? REPLICA_HASHED
                     : work == REPLICA_TARGET_APPLY ? REPLICA_UPDATED
                                                    : REPLICA_ABSENT;
    return REPLICA_TARGET_NOTHING;
}

enum replica_target_work replica_target_invalidate_ticket(struct replica_target *target)
{
    target->asker = (struct ppn_node_id){{0}};
    target->round = target->ticket = target->order.ticket = 0;
    target->answer = REPLICA_IDLE;
    return cancel(target);
}

void replica_target_reserve(struct replica_target *target)
{
    target->reserved = true;
}

void replica_target_release(struct replica_target *target)
{
    target->reserved = false;
}

struct replica_state replica_target_state(const struct replica_target *target, uint64_t round)
{
    static const struct ppn_failure reserved = {.code = PPN_ERROR_REFUSED,
                                                .text = "the VM is being started from its replica"};
    struct replica_state state = {.answer = REPLICA_IDLE,
                                  .round = round,
                                  .point = target->point,
                                  .complete = target->complete,
                                  .filled_bytes = target->filled_bytes};
    if (target->reserved) {
        state.answer = REPLICA_REFUSED;
        state.failure = reserved;
    } else if (round == target->round) {
        state.answer = target->answer;
        state.ticket = target->ticket;
        if (target->answer == REPLICA_FAILED)
            state.failure = target->failure;
    }
    return state;
}

void replica_target_new_owner(struct replica_target *target, int64_t now_ms)
{
    target->report_ms = now_ms;
    target->early_reports = EARLY_REPORTS;
}

bool replica_target_report_due(struct replica_target *target, int64_t now_ms,
                               struct replica_state *state)
{
    if (now_ms < target->report_ms || target->reserved)
        return false;
    target->report_ms = now_ms + ((int64_t)REPLICA_REPORT_S * 1000 >> target->early_reports);
    if (target->early_reports > 0)
        target->early_reports--;
    *state = (struct replica_state){.point = target->point,
                                    .complete = target->complete,
                                    .age_ms = replica_target_reported_age_ms(target, now_ms)};
    return true;
}

int64_t replica_target_reported_age_ms(const struct replica_target *target, int64_t now_ms)
{
    int64_t age_ms = replica_target_age_ms(target, now_ms);
    bool stays = target->complete && target->work != REPLICA_TARGET_DROP;
    return stays && age_ms > 0 && age_ms <= REPLICA_TIME_MAX_MS ? age_ms : 0;
}

int64_t replica_target_age_ms(const struct replica_target *target, int64_t now_ms)
{
    return replica_padded(now_ms - target->data_ms);
}

bool replica_was_passed_over(const struct replica_fate *fate)
{
    return fate->complete && fate->vm_exists && fate->owner_changed &&
           (fate->source_removed ? fate->by_takeover : fate->source_lists_it);
}
