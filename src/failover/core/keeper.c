// SPDX-License-Identifier: ISC
#include "failover/core/keeper.h"

#include <stddef.h>

static bool holds(const struct lease_keeper *keeper)
{
    return ppn_node_id_equal(&keeper->self, &keeper->row.term.holder);
}

static void promise(struct lease_keeper *keeper, struct ppn_instant now)
{
    keeper->promise = ppn_after(now, ppn_seconds(LEASE_PROMISE_S));
    keeper->suspected = PPN_NEVER;
}

void lease_keeper_init(struct lease_keeper *keeper, const struct ppn_node_id *self,
                       const struct lease_row *stored, uint64_t ticket, struct ppn_instant now)
{
    *keeper = (struct lease_keeper){.self = *self, .ticket = ticket};
    promise(keeper, now);
    if (stored == NULL)
        return;
    keeper->row = *stored;
    keeper->promise = ppn_after(now, ppn_seconds(LEASE_GRACE_S));
}

static void replace(struct lease_keeper *keeper, const struct lease_term *term)
{
    keeper->row = (struct lease_row){.term = *term};
    keeper->disk.dirty = true;
    keeper->ticket++;
}

static void drop(struct lease_keeper *keeper)
{
    replace(keeper, &(struct lease_term){0});
}

static enum lease_kind on_retire(struct lease_keeper *keeper, bool mine)
{
    keeper->ticket += 1; /* an ARM for the retired lease may still be on its way */
    if (mine)
        drop(keeper);
    return lease_written(&keeper->disk) ? LEASE_ENDED : LEASE_PROMISED;
}

static enum lease_kind on_question(struct lease_keeper *keeper, struct ppn_instant now,
                                   const struct lease_message *question,
                                   const struct lease_keeper_facts *facts)
{
    bool mine = lease_same_term(&question->term, &keeper->row.term);
    if (facts->later != LEASE_NO_LATER || keeper->taking || (mine && keeper->row.voted))
        return LEASE_REFUSED;
    if (!mine && question->kind != LEASE_RETIRE) {
        if (question->kind != LEASE_ARM || question->ticket != keeper->ticket || !facts->willing)
            return LEASE_UNKNOWN;
        replace(keeper, &question->term);
    }
    promise(keeper, now);
    if (question->kind == LEASE_RETIRE)
        return on_retire(keeper, mine);
    return lease_written(&keeper->disk) ? LEASE_KEPT : LEASE_PROMISED;
}

/* The witness wants a series of claims, since after a network outage one may outrun the owner. */
static bool suspects(struct lease_keeper *keeper, struct ppn_instant now)
{
    if (keeper->suspected.ns == PPN_NEVER.ns ||
        ppn_due(ppn_after(keeper->claimed, ppn_seconds(LEASE_CLAIM_GAP_S)), now))
        keeper->suspected = now;
    keeper->claimed = now;
    return ppn_due(ppn_after(keeper->suspected, ppn_seconds(LEASE_SUSPECT_S)), now);
}

static void on_claim(struct lease_keeper *keeper, struct ppn_instant now,
                     const struct lease_term *term, struct lease_updates *updates)
{
    if (!lease_same_term(term, &keeper->row.term)) {
        lease_send(updates, &term->holder,
                   &(struct lease_message){.kind = LEASE_UNKNOWN, .term = *term});
        return;
    }
    if (suspects(keeper, now) && ppn_due(keeper->promise, now) && !keeper->row.voted) {
        keeper->row.voted = true;
        keeper->disk.dirty = true;
    }
    keeper->vote_due = keeper->row.voted;
}

static void on_witness(struct lease_keeper *keeper, struct ppn_instant now,
                       const struct lease_message *answer, const struct lease_keeper_facts *facts,
                       struct lease_updates *updates)
{
    if (!lease_same_term(&answer->term, &keeper->row.term) || keeper->taking)
        return;
    if (answer->kind == LEASE_UNKNOWN)
        drop(keeper);
    else if (answer->kind == LEASE_VOTE && ppn_due(keeper->promise, now) && facts->willing)
        keeper->taking = updates->take = facts->later == LEASE_NO_LATER;
}

void lease_keeper_hear(struct lease_keeper *keeper, struct ppn_instant now,
                       const struct ppn_node_id *from, const struct lease_message *message,
                       const struct lease_keeper_facts *facts, struct lease_updates *updates)
{
    const struct lease_term *term = &message->term;
    bool holder = ppn_node_id_equal(&keeper->self, &term->holder);
    bool witness = ppn_node_id_equal(&keeper->self, &term->witness);
    bool by_owner = ppn_node_id_equal(from, &term->owner);
    *updates = (struct lease_updates){0};
    if (by_owner && (holder || witness) && message->kind <= LEASE_RETIRE) {
        struct lease_message answer = *message;
        answer.kind = on_question(keeper, now, message, facts);
        answer.ticket = keeper->ticket;
        answer.willing = facts->willing && !keeper->disk.failed;
        lease_send(updates, from, &answer);
    } else if (by_owner && witness && message->kind == LEASE_FORGET) {
        if (lease_same_term(term, &keeper->row.term))
            drop(keeper);
    } else if (witness && message->kind == LEASE_CLAIM && ppn_node_id_equal(from, &term->holder)) {
        on_claim(keeper, now, term, updates);
    } else if (holder && ppn_node_id_equal(from, &term->witness)) {
        on_witness(keeper, now, message, facts, updates);
    }
}

static bool is_over(const struct lease_keeper *keeper, struct ppn_instant now,
                    const struct lease_keeper_facts *facts)
{
    bool abandoned = ppn_due(ppn_after(keeper->promise, ppn_seconds(LEASE_ABANDON_S)), now);
    return facts->later == LEASE_LATER_STORED ||
           (abandoned && !keeper->taking && (!keeper->row.voted || facts->owner_removed));
}

static void claim(struct lease_keeper *keeper, struct ppn_instant now,
                  struct lease_updates *updates)
{
    struct ppn_instant doubt =
        ppn_after(keeper->promise, ppn_seconds(LEASE_DOUBT_S - LEASE_PROMISE_S));
    if (!ppn_due(doubt, now) || !ppn_due(keeper->claim_at, now))
        return;
    keeper->claim_at = ppn_after(now, ppn_ms(LEASE_CLAIM_MS / 2));
    lease_send(updates, &keeper->row.term.witness,
               &(struct lease_message){.kind = LEASE_CLAIM, .term = keeper->row.term});
}

void lease_keeper_step(struct lease_keeper *keeper, struct ppn_instant now,
                       const struct lease_keeper_facts *facts, struct lease_updates *updates)
{
    *updates = (struct lease_updates){0};
    if (keeper->row.term.id != 0 && is_over(keeper, now, facts)) {
        keeper->taking = false;
        drop(keeper);
    }
    updates->store = lease_must_write(&keeper->disk, now);
    if (keeper->row.voted && keeper->vote_due && lease_written(&keeper->disk)) {
        keeper->vote_due = false;
        lease_send(updates, &keeper->row.term.holder,
                   &(struct lease_message){.kind = LEASE_VOTE, .term = keeper->row.term});
    }
    if (holds(keeper) && facts->willing && facts->later == LEASE_NO_LATER && !keeper->taking)
        claim(keeper, now, updates);
}

void lease_keeper_failed(struct lease_keeper *keeper, struct ppn_instant now)
{
    keeper->taking = false;
    keeper->claim_at = ppn_after(now, ppn_seconds(LEASE_RETRY_S));
}

void lease_keeper_leave(const struct lease_keeper *keeper, struct lease_updates *updates)
{
    *updates = (struct lease_updates){0};
    if (keeper->row.term.id != 0)
        lease_send(updates, &keeper->row.term.owner,
                   &(struct lease_message){.kind = LEASE_REFUSED, .term = keeper->row.term});
}

bool lease_keeper_idle(const struct lease_keeper *keeper, struct ppn_instant now)
{
    return keeper->row.term.id == 0 && lease_written(&keeper->disk) &&
           ppn_due(keeper->promise, now);
}
