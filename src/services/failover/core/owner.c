// SPDX-License-Identifier: ISC
#include "services/failover/core/owner.h"

#include <stddef.h>

#include "lib/base/assert.h"

static const struct lease *lease_of(const struct lease_owner *owner)
{
    return owner->state == LEASE_ASKING ? &owner->asking : &owner->row.lease;
}

/* Index 0 is the target, and index 1 is the witness. */
static const struct ppn_node_id *voter(const struct lease_owner *owner, size_t index)
{
    return index == 0 ? &lease_of(owner)->target : &lease_of(owner)->witness;
}

static bool has_passed(struct ppn_instant since, int64_t seconds, struct ppn_instant now)
{
    return ppn_due(ppn_after(since, ppn_seconds(seconds)), now);
}

static void enter(struct lease_owner *owner, enum lease_state state, struct ppn_instant now)
{
    owner->state = state;
    owner->since = owner->ask_at = now;
}

void lease_owner_init(struct lease_owner *owner, const struct lease_row *stored, uint64_t run,
                      struct ppn_instant now)
{
    *owner = (struct lease_owner){.run = run};
    if (stored == NULL)
        return;

    /* A daemon never continues a stored lease. It ends it, and then begins a new one. */
    owner->row = *stored;
    owner->told = true;
    enter(owner, LEASE_ENDING, now);
}

static void become_free(struct lease_owner *owner, struct ppn_instant now)
{
    owner->disk.dirty |= owner->row.lease.id != 0;
    owner->row = (struct lease_row){0};
    owner->told = false;
    enter(owner, LEASE_FREE, now);
}

/* A lease for which no ARM was sent is on no voter's disk, so it ends at once. Any other lease
 * binds the owner until a voter answers ENDED. */
static void end_lease(struct lease_owner *owner, struct ppn_instant now)
{
    if (!owner->told)
        become_free(owner, now);
    else if (owner->state != LEASE_ENDING)
        enter(owner, LEASE_ENDING, now);
}

/* Ends the lease because of this voter, and remembers the voter for the choice of the next
 * lease. */
static void end_because_of(struct lease_owner *owner, size_t index, struct ppn_instant now)
{
    if (owner->state == LEASE_ENDING)
        return;
    owner->voter_failed = true;
    owner->failed_voter = *voter(owner, index);
    end_lease(owner, now);
}

/* Moves the fence's deadline forward after a promise. It counts from when the request was sent,
 * because the voter made its promise after that. */
static void extend(struct lease_owner *owner, struct ppn_instant asked)
{
    struct ppn_instant until = ppn_after(asked, ppn_seconds(LEASE_HOLD_S));
    if (ppn_before(owner->until, until))
        owner->until = until;
}

static void begin_asking(struct lease_owner *owner, const struct lease *lease,
                         struct ppn_instant now)
{
    if (lease->id == 0 || (owner->voter_failed && !has_passed(owner->since, LEASE_PAUSE_S, now)))
        return;
    owner->asking = *lease;
    owner->heard[0] = owner->heard[1] = (struct lease_heard){.promised = now};
    enter(owner, LEASE_ASKING, now);
}

/* A voter's promise counts from the ARM, which is only sent after this function. So the first
 * deadline is safe even if no answer arrives. */
static void begin_arming(struct lease_owner *owner, struct ppn_instant now)
{
    owner->row.lease = owner->asking;
    owner->disk.dirty = true;
    extend(owner, now);
    enter(owner, LEASE_ARMING, now);
}

/* Advances from ASKING to ARMING when both voters have answered, and to ARMED when both have stored
 * the lease. Ends the lease if a voter takes too long, or falls silent. */
static void watch_voters(struct lease_owner *owner, struct ppn_instant now)
{
    const struct lease_heard *heard = owner->heard;
    if (owner->state == LEASE_ASKING && heard[0].answered && heard[1].answered) {
        begin_arming(owner, now);
    } else if (owner->state == LEASE_ARMING && heard[0].kept && heard[1].kept) {
        owner->voter_failed = false;
        enter(owner, LEASE_ARMED, now);
    } else if (owner->state == LEASE_ARMED) {
        size_t quieter = ppn_before(heard[1].promised, heard[0].promised);
        if (has_passed(heard[quieter].promised, LEASE_SILENT_S, now))
            end_because_of(owner, quieter, now);
    } else if (has_passed(owner->since, LEASE_ARM_S, now)) {
        end_because_of(owner, owner->state == LEASE_ASKING ? heard[0].answered : heard[0].kept,
                       now);
    }
}

static bool is_wanted(const struct lease *lease, const struct lease *wanted)
{
    return wanted->id != 0 && wanted->epoch == lease->epoch &&
           wanted->write_log == lease->write_log && wanted->manual == lease->manual &&
           ppn_node_id_equal(&wanted->target, &lease->target);
}

/* Sends the request of the current state to both voters. An ARM waits until the lease is on this
 * disk and the guest has its fence (invariant 1). */
static void ask(struct lease_owner *owner, struct ppn_instant now, bool fenced,
                struct lease_updates *updates)
{
    struct lease_message message = {.lease = *lease_of(owner), .run = owner->run, .asked = now};
    bool fast = owner->state != LEASE_ARMED && !has_passed(owner->since, LEASE_RENEW_S, now);
    owner->ask_at =
        ppn_after(now, fast ? ppn_ms(LEASE_FAST_REPEAT_MS) : ppn_seconds(LEASE_RENEW_S));
    if (owner->state == LEASE_ARMING) {
        if (!lease_written(&owner->disk) || !fenced)
            return;
        owner->told = true;
        message.kind = LEASE_ARM;
    } else {
        message.kind = owner->state == LEASE_ENDING ? LEASE_RETIRE : LEASE_RENEW;
    }
    for (size_t i = 0; i < 2; i++) {
        message.ticket = owner->heard[i].ticket;
        lease_send(updates, voter(owner, i), &message);
    }
}

/* Whether a voter may have the lease on its disk, so that the owner cannot simply give it up. */
static bool needs_voter(const struct lease_owner *owner)
{
    return owner->told && lease_owner_bound(owner);
}

/* Checks the invariants of lease.h before the shell carries out a step's updates. */
static void assert_invariants(const struct lease_owner *owner,
                              const struct lease_owner_facts *facts,
                              const struct lease_updates *updates)
{
    /* 1: the voters are asked to store only a lease that binds this node, on its disk too. */
    for (uint32_t i = 0; i < updates->count; i++) {
        const struct lease_message *message = &updates->sends[i].message;
        if (message->kind == LEASE_ARM) {
            PPN_ASSERT(facts->fenced && lease_written(&owner->disk));
            PPN_ASSERT(needs_voter(owner) && lease_equal(&message->lease, &owner->row.lease));
        }
    }

    /* 5 and 8: a lease binds the owner from ARMING on, and force always ends it. */
    if (owner->state != LEASE_ENDING) {
        PPN_ASSERT(lease_owner_bound(owner) ==
                   (owner->state == LEASE_ARMING || owner->state == LEASE_ARMED));
        PPN_ASSERT(!owner->row.forced);
    }
}

void lease_owner_step(struct lease_owner *owner, struct ppn_instant now,
                      const struct lease_owner_facts *facts, struct lease_updates *updates)
{
    bool needed_voter = needs_voter(owner);
    *updates = (struct lease_updates){0};
    if (owner->state == LEASE_FREE)
        begin_asking(owner, &facts->wanted, now);
    else if (facts->later == LEASE_LATER_STORED || (owner->row.forced && facts->target_removed))
        become_free(owner, now);
    else if (!is_wanted(lease_of(owner), &facts->wanted))
        end_lease(owner, now);
    else if (owner->state != LEASE_ENDING)
        watch_voters(owner, now);
    updates->store = lease_must_write(&owner->disk, now);
    if (owner->state != LEASE_FREE && ppn_due(owner->ask_at, now))
        ask(owner, now, facts->fenced, updates);

    /* Invariants 6 and 8: without a voter's answer, only a stored later epoch frees the owner. */
    if (needed_voter && !needs_voter(owner))
        PPN_ASSERT(LEASE_LATER_STORED == facts->later);
    assert_invariants(owner, facts, updates);
}

struct ppn_instant lease_owner_due(const struct lease_owner *owner)
{
    return owner->state == LEASE_FREE ? PPN_NEVER : owner->ask_at;
}

/* One ENDED answer releases the owner from the lease. The witness is ordered to forget the lease,
 * in case it has already voted. */
static void on_ended(struct lease_owner *owner, struct ppn_instant now,
                     struct lease_updates *updates)
{
    const struct lease_message forget = {.kind = LEASE_FORGET, .lease = owner->row.lease};
    lease_send(updates, &forget.lease.witness, &forget);
    become_free(owner, now);
}

void lease_owner_receive(struct lease_owner *owner, struct ppn_instant now,
                         const struct ppn_node_id *from, const struct lease_message *message,
                         struct lease_updates *updates)
{
    size_t index = ppn_node_id_equal(from, voter(owner, 1));
    struct lease_heard *heard = &owner->heard[index];
    enum lease_kind kind = message->kind;
    struct ppn_instant until = owner->until;
    *updates = (struct lease_updates){0};
    if (owner->state == LEASE_FREE || !lease_equal(&message->lease, lease_of(owner)) ||
        !ppn_node_id_equal(from, voter(owner, index)))
        return;
    if (kind == LEASE_ENDED && owner->state == LEASE_ENDING) {
        on_ended(owner, now, updates);
        return;
    }

    /* A promise counts only if it answers a request from the current run of the daemon. `asked` is
     * a time on this machine's boot clock, and may mean nothing in another run. */
    bool ours = message->run == owner->run && ppn_due(message->asked, now);
    if (ours && (kind == LEASE_PROMISED || kind == LEASE_KEPT)) {
        extend(owner, message->asked);
        heard->promised = now;
        heard->kept |= kind == LEASE_KEPT;
    }
    /* Invariant 2: no answer puts the fence's deadline more than LEASE_HOLD_S ahead. */
    if (ppn_before(until, owner->until))
        PPN_ASSERT(ppn_due(owner->until, ppn_after(now, ppn_seconds(LEASE_HOLD_S))));
    if (ours && index == 0)
        owner->target_unable = message->unable;
    heard->answered = true;
    heard->ticket = message->ticket;
    /* An answer to a request from before ARMED may still say UNKNOWN, which is harmless. */
    bool lost = kind == LEASE_UNKNOWN && owner->state == LEASE_ARMED &&
                ppn_before(owner->since, message->asked);
    if (!message->willing || kind == LEASE_REFUSED || lost)
        end_because_of(owner, index, now);
}

bool lease_owner_bound(const struct lease_owner *owner)
{
    return owner->row.lease.id != 0 && !owner->row.forced;
}

bool lease_owner_holds_flushes(const struct lease_owner *owner)
{
    return lease_owner_bound(owner) && owner->row.lease.write_log != 0;
}

bool lease_owner_in_force(const struct lease_owner *owner)
{
    return owner->state == LEASE_ARMED;
}

void lease_owner_force(struct lease_owner *owner, struct ppn_instant now)
{
    if (!lease_owner_bound(owner))
        return;
    owner->row.forced = true;
    owner->disk.dirty = true;
    end_lease(owner, now);
}
