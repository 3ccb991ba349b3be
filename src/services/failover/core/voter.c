// SPDX-License-Identifier: ISC
#include "services/failover/core/voter.h"

#include <stddef.h>

#include "lib/base/assert.h"

static bool is_target(const struct lease_voter *voter)
{
    return ppn_node_id_equal(&voter->self, &voter->row.lease.target);
}

/* Promises the owner that this voter will wait, and forgets the claims that have arrived so far. */
static void promise(struct lease_voter *voter, struct ppn_instant now)
{
    voter->promise = ppn_after(now, ppn_seconds(LEASE_PROMISE_S));
    voter->suspected = PPN_NEVER;
}

static void promise_grace_period(struct lease_voter *voter, struct ppn_instant now)
{
    voter->promise = ppn_after(now, ppn_seconds(LEASE_GRACE_S));
}

void lease_voter_init(struct lease_voter *voter, const struct ppn_node_id *self,
                      const struct lease_row *stored, uint64_t ticket, struct ppn_instant now)
{
    *voter = (struct lease_voter){.self = *self, .ticket = ticket, .stepped = now};
    promise(voter, now);
    if (stored == NULL)
        return;
    voter->row = *stored;
    promise_grace_period(voter, now);
}

static bool has_slept(const struct lease_voter *voter, struct ppn_instant now)
{
    return ppn_due(ppn_after(voter->stepped, ppn_seconds(LEASE_ASLEEP_S)), now);
}

/* A new ticket distinguishes later messages from those that are already in transit. */
static void forget_evidence(struct lease_voter *voter)
{
    voter->awake = false;
    voter->confirmation = (struct lease_confirmation){0};
    voter->ticket++;
}

/* A voter that has slept cannot know what happened in the meantime. */
static void notice_sleep(struct lease_voter *voter, struct ppn_instant now)
{
    if (has_slept(voter, now))
        forget_evidence(voter);
    voter->stepped = now;
}

/* An owner that has the lease asks about it as soon as it starts. One that does not ask may have
 * been restored to a time before the lease, and then runs the guest without it. */
static bool owner_has_forgotten(const struct lease_voter *voter)
{
    return voter->connected_run != 0 && voter->connected_run != voter->asking_run;
}

static void replace(struct lease_voter *voter, const struct lease *lease)
{
    voter->row = (struct lease_row){.lease = *lease};
    voter->disk.dirty = true;
    voter->retired.id = 0;
    voter->pinned_until = (struct ppn_instant){0};
    forget_evidence(voter);
}

static void drop(struct lease_voter *voter)
{
    replace(voter, &(struct lease){0});
}

/* Deletes the lease if this voter has it (`mine`). The answer is ENDED only once the deletion is on
 * the disk (invariant 4). */
static enum lease_kind on_retire(struct lease_voter *voter, bool mine)
{
    voter->ticket += 1; /* an ARM for the retired lease may still be on its way */
    if (mine) {
        struct lease lease = voter->row.lease;
        drop(voter);
        voter->retired = lease;
    }
    return lease_written(&voter->disk) ? LEASE_ENDED : LEASE_PROMISED;
}

/* Whether a manual takeover relies on this lease, so that it must not end. */
static bool is_pinned(const struct lease_voter *voter, struct ppn_instant now)
{
    return voter->row.lease.write_log != 0 &&
           (voter->pinning || ppn_before(now, voter->pinned_until));
}

/* Handles the owner's RENEW, ARM or RETIRE, and returns the answer. Only an ARM with the current
 * ticket gives the voter a new lease. */
static enum lease_kind on_question(struct lease_voter *voter, struct ppn_instant now,
                                   const struct lease_message *question,
                                   const struct lease_voter_facts *facts)
{
    bool mine = lease_equal(&question->lease, &voter->row.lease);
    bool fresh = question->ticket == voter->ticket;
    if (mine) {
        voter->asking_run = question->run;
        voter->confirmation.forgotten = false;
    }
    if (facts->later != LEASE_NO_LATER || voter->taking || (mine && voter->row.voted))
        return LEASE_REFUSED;
    if (!mine && question->kind != LEASE_RETIRE) {
        if (question->kind != LEASE_ARM || question->ticket != voter->ticket || !facts->willing)
            return LEASE_UNKNOWN;
        replace(voter, &question->lease);
        voter->asking_run = question->run;
    }
    promise(voter, now);
    if (question->kind == LEASE_RETIRE)
        return mine && is_pinned(voter, now) ? LEASE_PROMISED : on_retire(voter, mine);
    voter->awake |= fresh;
    voter->check_at = ppn_after(now, ppn_seconds(LEASE_CHECK_S));
    return lease_written(&voter->disk) ? LEASE_KEPT : LEASE_PROMISED;
}

/* The witness votes only after a series of claims, because after a network outage a single claim
 * may arrive before the owner's next request. */
static bool count_claim(struct lease_voter *voter, struct ppn_instant now)
{
    if (voter->suspected.ns == PPN_NEVER.ns ||
        ppn_due(ppn_after(voter->claimed, ppn_seconds(LEASE_CLAIM_GAP_S)), now))
        voter->suspected = now;
    voter->claimed = now;
    return ppn_due(ppn_after(voter->suspected, ppn_seconds(LEASE_SUSPECT_S)), now);
}

/* On the witness: votes for the takeover once the claims have lasted long enough and its own
 * promise has expired. lease_voter_step sends the vote when it is on the disk. */
static void on_claim(struct lease_voter *voter, struct ppn_instant now, const struct lease *lease,
                     struct lease_updates *updates)
{
    if (!lease_equal(lease, &voter->row.lease)) {
        lease_send(updates, &lease->target,
                   &(struct lease_message){.kind = LEASE_UNKNOWN, .lease = *lease});
        return;
    }
    if (count_claim(voter, now) && ppn_due(voter->promise, now) && !voter->row.voted) {
        voter->row.voted = true;
        voter->disk.dirty = true;
    }
    voter->vote_due = voter->row.voted;
}

/* On the witness: tells the target whether it still has the lease. A binding CHECK also keeps the
 * lease from ending for LEASE_PIN_S. */
static void on_check(struct lease_voter *voter, struct ppn_instant now,
                     const struct lease_message *question, const struct lease_voter_facts *facts,
                     struct lease_updates *updates)
{
    struct lease_message answer = *question;
    bool kept = lease_equal(&voter->row.lease, &question->lease) && facts->later == LEASE_NO_LATER;
    answer.kind = kept ? LEASE_CONFIRMED : LEASE_UNKNOWN;
    answer.unable = owner_has_forgotten(voter);
    answer.awake = voter->awake && !answer.unable; /* a target that is too old reads only this */
    if (kept && question->willing)
        voter->pinned_until = ppn_after(now, ppn_seconds(LEASE_PIN_S));
    lease_send(updates, &question->lease.target, &answer);
}

/* A confirmation stays valid if the witness restarts later, because the target has been running in
 * the meantime. */
static void on_confirmed(struct lease_voter *voter, struct ppn_instant now,
                         const struct lease_message *answer)
{
    if (answer->run != voter->ticket || ppn_before(now, answer->asked))
        return;
    voter->confirmation.given = true;
    voter->confirmation.awake |= answer->awake;
    if (answer->unable || answer->awake)
        voter->confirmation.forgotten = answer->unable;
    voter->confirmation.asked = answer->asked;
}

/* On the target: handles a message from the witness. A vote starts the takeover only if the
 * target's own promise has expired too. */
static void on_witness(struct lease_voter *voter, struct ppn_instant now,
                       const struct lease_message *answer, const struct lease_voter_facts *facts,
                       struct lease_updates *updates)
{
    if (!lease_equal(&answer->lease, &voter->row.lease) || voter->taking)
        return;
    if (answer->kind == LEASE_UNKNOWN)
        drop(voter);
    else if (answer->kind == LEASE_CONFIRMED)
        on_confirmed(voter, now, answer);
    else if (answer->kind == LEASE_VOTE && ppn_due(voter->promise, now) && facts->willing)
        voter->taking = updates->take = facts->later == LEASE_NO_LATER && !answer->lease.manual;
}

/* Checks the invariants of lease.h before the shell sends this message. */
static void assert_may_send(const struct lease_voter *voter, const struct lease_message *message)
{
    enum lease_kind kind = message->kind;
    bool has_it = lease_equal(&message->lease, &voter->row.lease);

    /* 3: after its vote or the start of the takeover, a voter promises nothing. */
    if (kind == LEASE_PROMISED || kind == LEASE_KEPT)
        PPN_ASSERT(!voter->taking && !(has_it && voter->row.voted));

    /* 3 and 4: these three messages state what is on the disk. */
    if (kind == LEASE_KEPT || kind == LEASE_ENDED || kind == LEASE_VOTE)
        PPN_ASSERT(lease_written(&voter->disk) && has_it == (kind != LEASE_ENDED));
    PPN_ASSERT(kind != LEASE_VOTE || voter->row.voted);
}

/* Checks the invariants of lease.h before the shell carries out the updates. `had_voted` is from
 * before the event. */
static void assert_invariants(const struct lease_voter *voter, struct ppn_instant now,
                              bool had_voted, const struct lease_updates *updates)
{
    /* 2: a voter keeps its promise. */
    if (updates->take || (voter->row.voted && !had_voted))
        PPN_ASSERT(!ppn_before(now, voter->promise) && !voter->row.lease.manual);
    PPN_ASSERT(!updates->take || is_target(voter));

    for (uint32_t i = 0; i < updates->count; i++)
        assert_may_send(voter, &updates->sends[i].message);
}

void lease_voter_receive(struct lease_voter *voter, struct ppn_instant now,
                         const struct ppn_node_id *from, const struct lease_message *message,
                         const struct lease_voter_facts *facts, struct lease_updates *updates)
{
    const struct lease *lease = &message->lease;
    bool target = ppn_node_id_equal(&voter->self, &lease->target);
    bool witness = ppn_node_id_equal(&voter->self, &lease->witness);
    bool by_owner = ppn_node_id_equal(from, &lease->owner);
    bool from_target = ppn_node_id_equal(from, &lease->target);
    bool had_voted = voter->row.voted;
    *updates = (struct lease_updates){0};
    notice_sleep(voter, now);
    if (by_owner && (target || witness) && message->kind <= LEASE_RETIRE) {
        struct lease_message answer = *message;
        answer.kind = on_question(voter, now, message, facts);
        answer.ticket = voter->ticket;
        answer.willing = facts->willing && !voter->disk.failed;
        answer.unable = facts->unable;
        lease_send(updates, from, &answer);
    } else if (by_owner && witness && message->kind == LEASE_FORGET) {
        if (lease_equal(lease, &voter->row.lease))
            drop(voter);
    } else if (from_target && witness && message->kind == LEASE_CLAIM && !lease->manual) {
        on_claim(voter, now, lease, updates);
    } else if (from_target && witness && message->kind == LEASE_CHECK) {
        on_check(voter, now, message, facts, updates);
    } else if (target && ppn_node_id_equal(from, &lease->witness)) {
        on_witness(voter, now, message, facts, updates);
    }
    assert_invariants(voter, now, had_voted, updates);
}

/* Whether to drop the lease without the owner's request: a later epoch is stored, or the owner has
 * been silent for a very long time. Silence does not end a lease that has a vote, as long as the
 * owner is a member. */
static bool is_over(const struct lease_voter *voter, struct ppn_instant now,
                    const struct lease_voter_facts *facts)
{
    int64_t timeout_s = voter->row.lease.write_log != 0 ? LEASE_ABANDON_LOG_S : LEASE_ABANDON_S;
    bool abandoned = ppn_due(ppn_after(voter->promise, ppn_seconds(timeout_s)), now);
    return facts->later == LEASE_LATER_STORED ||
           (abandoned && !voter->taking && (!voter->row.voted || facts->owner_removed));
}

/* On the target: asks the witness for its vote once the owner has been silent for LEASE_DOUBT_S. */
static void claim(struct lease_voter *voter, struct ppn_instant now, struct lease_updates *updates)
{
    struct ppn_instant doubt =
        ppn_after(voter->promise, ppn_seconds(LEASE_DOUBT_S - LEASE_PROMISE_S));
    if (voter->row.lease.manual || !ppn_due(doubt, now) || !ppn_due(voter->claim_at, now))
        return;
    voter->claim_at = ppn_after(now, ppn_ms(LEASE_CLAIM_MS / 2));
    lease_send(updates, &voter->row.lease.witness,
               &(struct lease_message){.kind = LEASE_CLAIM, .lease = voter->row.lease});
}

/* On the target: asks the witness whether it still has a lease that names a log. The answer decides
 * the verdict of a takeover. */
static void check(struct lease_voter *voter, struct ppn_instant now, struct lease_updates *updates)
{
    const struct lease_message question = {.kind = LEASE_CHECK,
                                           .lease = voter->row.lease,
                                           .run = voter->ticket,
                                           .asked = now,
                                           .willing = voter->pinning};
    if (question.lease.write_log == 0 || !ppn_due(voter->check_at, now))
        return;
    voter->check_at = ppn_after(now, ppn_ms(LEASE_CLAIM_MS / 2));
    lease_send(updates, &question.lease.witness, &question);
}

void lease_voter_step(struct lease_voter *voter, struct ppn_instant now,
                      const struct lease_voter_facts *facts, struct lease_updates *updates)
{
    *updates = (struct lease_updates){0};
    notice_sleep(voter, now);
    if (voter->row.lease.id != 0 && is_over(voter, now, facts)) {
        /* Invariant 6: a vote lasts as long as its owner may return with the guest. */
        PPN_ASSERT(!voter->row.voted || LEASE_LATER_STORED == facts->later || facts->owner_removed);
        voter->taking = false;
        drop(voter);
    }
    updates->store = lease_must_write(&voter->disk, now);
    if (voter->row.voted && voter->vote_due && lease_written(&voter->disk)) {
        voter->vote_due = false;
        lease_send(updates, &voter->row.lease.target,
                   &(struct lease_message){.kind = LEASE_VOTE, .lease = voter->row.lease});
    }
    /* Send ENDED now instead of at the next RETIRE, because the guest's flushes may be waiting for
     * it. */
    if (voter->retired.id != 0 && lease_written(&voter->disk)) {
        lease_send(updates, &voter->retired.owner,
                   &(struct lease_message){.kind = LEASE_ENDED, .lease = voter->retired});
        voter->retired.id = 0;
    }
    assert_invariants(voter, now, voter->row.voted, updates);
    if (!is_target(voter) || voter->taking || facts->later != LEASE_NO_LATER)
        return;
    check(voter, now, updates);
    if (facts->willing)
        claim(voter, now, updates);
}

/* After a long silence, even the same run must ask again, because a snapshot that includes the
 * machine's memory brings that run back. */
void lease_voter_connected(struct lease_voter *voter, struct ppn_instant now, uint64_t run)
{
    voter->connected_run = run;
    if (ppn_due(voter->promise, now))
        voter->asking_run = 0;
}

void lease_voter_failed(struct lease_voter *voter, struct ppn_instant now)
{
    voter->taking = false;
    voter->claim_at = ppn_after(now, ppn_seconds(LEASE_RETRY_S));
}

void lease_voter_leave(struct lease_voter *voter, struct ppn_instant now,
                       struct lease_updates *updates)
{
    *updates = (struct lease_updates){0};
    if (voter->row.lease.id == 0)
        return;
    promise_grace_period(voter, now);
    lease_send(updates, &voter->row.lease.owner,
               &(struct lease_message){.kind = LEASE_REFUSED, .lease = voter->row.lease});
}

bool lease_voter_idle(const struct lease_voter *voter, struct ppn_instant now)
{
    return voter->row.lease.id == 0 && lease_written(&voter->disk) && ppn_due(voter->promise, now);
}

enum lease_verdict lease_verdict(const struct lease_voter *target, struct ppn_instant now,
                                 const struct lease_verdict_facts *facts)
{
    if (facts->write_log == 0)
        return LEASE_NO_LOG;
    if (target == NULL || !is_target(target) || target->row.lease.write_log != facts->write_log ||
        target->row.lease.epoch != facts->epoch)
        return LEASE_NOT_NAMED;
    const struct lease_confirmation *witness = &target->confirmation;
    bool confirmed = witness->given && ppn_due(facts->since, witness->asked);
    /* A target that is taking the VM over has the witness's vote, and a witness that has voted
     * never ends the lease. */
    if (has_slept(target, now) || !(confirmed || target->taking))
        return LEASE_UNCONFIRMED;
    if (owner_has_forgotten(target) || witness->forgotten)
        return LEASE_FORGOTTEN;
    return target->awake || witness->awake ? LEASE_IN_SYNC : LEASE_INTERRUPTED;
}
