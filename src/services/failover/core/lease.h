// SPDX-License-Identifier: ISC
#pragma once

/* WHEN A VM MAY FAIL OVER AUTOMATICALLY
 *
 * A lease names three voters for one running guest: the node that runs it (the owner), the node
 * with its replica (the target), and a third node (the witness). Any two of them form a majority.
 * The owner may run the guest while the target or the witness promises to wait. The target takes
 * the VM over when its own promise has expired and it has the witness's vote.
 *
 * The voters of a lease never change. To replace one, the owner ends the lease, which needs the
 * answer of one other voter, and begins a new lease. Between two leases the VM is an ordinary one:
 * it is neither frozen nor taken over.
 *
 * A lease may name a write log (vm/replica/core/replica_sync.h). Until such a lease has ended, every
 * flush of the guest waits for the target. A manual lease serves only that purpose: it never leads
 * to a claim or a vote.
 *
 *   owner   FREE -> ASKING -> =disk= ARMING -> ARMED -> ENDING -> FREE     (=disk= is a write
 *                   RENEW            ARM       RENEW    RETIRE    FORGET    that must end first)
 *   voter   no lease -- ARM =disk= --> has it -- RETIRE =disk= --> no lease
 *   witness                            has it -- CLAIM  =disk= --> has voted; this is final
 *   target                             has it -- the vote ------> takes the VM over
 *
 * INVARIANTS
 *   1. A voter stores a lease only if the owner has stored it too and the guest has a fence, or if
 *      another voter has already ended it.
 *   2. The fence freezes the guest LEASE_HOLD_S after the owner sent the last request that got a
 *      promise. A voter's promise lasts LEASE_PROMISE_S from its answer, and also from its own
 *      start. All clocks keep running while a machine sleeps.
 *   3. Once the witness has voted, or the target has begun the takeover, that voter makes no more
 *      promises and does not end the lease.
 *   4. A voter that has answered ENDED never has that lease again: the lease is no longer on its
 *      disk, and an ARM that is still in transit has an outdated ticket.
 *   5. While a lease binds the owner, the owner neither launches the guest nor gives the VM away.
 *   6. A later epoch cancels a vote or an owner's lease only once that epoch is stored on the disk.
 *   7. Therefore, unless a user forces it or restores the owner's disk, a VM never runs twice, and
 *      never runs from an older disk after it has run from a newer one.
 *   8. While both other voters have a lease, only force (`ppn thaw`) frees its owner. With force,
 *      the user asserts that both are off. So if one of them has been running ever since the owner
 *      last renewed the lease, it can assume that no force was used. Restoring the owner's disk
 *      frees it too. A voter notices that if the owner connects and does not ask about the lease.
 *
 * WHAT CAN FAIL
 *   the owner dies, sleeps, hangs or is     The guest is frozen, and the target takes the VM over.
 *     cut off
 *   ... and returns before the takeover     A promise or ENDED thaws the guest.
 *   ... and returns after it                No voter promises, and the new ownership record sends
 *                                           the owner's disk to the trash.
 *   ... and returns during a manual         Both voters keep the lease if it names a log.
 *     takeover
 *   ... and returns with a restored disk    Nobody renews the lease, so an automatic one leads to
 *     that does not have the lease          a takeover. See invariant 8 for its verdict.
 *   the owner's daemon or machine stops,    The lease is ended first.
 *     or the guest is stopped or moved
 *   a voter shuts down, or cannot do its    It reports that, and the lease is ended.
 *     job
 *   the voters reach each other only        The owner ends the lease, and chooses another witness.
 *     through the owner
 *   one voter is silent                     The other one ends the lease after LEASE_SILENT_S.
 *   both are silent                         The guest is frozen until one answers, or a user thaws
 *                                           it.
 *   the owner and a voter die               Only a user can take the VM over.
 *   all lose power, or the network          The voters give the owner time to come back first.
 *   the takeover fails                      The target makes promises again, and retries later.
 *   a disk is full                          That node cannot vote, or begin or end a lease.
 *   a message is lost, late or duplicated   Requests are repeated, and each answer names its
 *                                           request.
 *
 * This code is pure. Each side has one object for each VM. Times come from CLOCK_BOOTTIME. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    LEASE_RENEW_S = 2,
    LEASE_HOLD_S = 14,
    LEASE_PROMISE_S = 17,
    LEASE_SILENT_S = 10,        /* a voter that is silent this long is replaced */
    LEASE_ARM_S = 6,            /* the time limit for ASKING, and for ARMING */
    LEASE_PAUSE_S = 3,          /* the pause before a new lease, if a voter ended the last one */
    LEASE_FAST_REPEAT_MS = 100, /* the request interval in the first LEASE_RENEW_S of a new state */
    LEASE_CLAIM_MS = 400,
    LEASE_DOUBT_S = 6,     /* the target claims the VM after this much silence from the owner */
    LEASE_SUSPECT_S = 8,   /* the witness votes when claims have arrived for this long ... */
    LEASE_CLAIM_GAP_S = 4, /* ... without a gap of this length */
    LEASE_GRACE_S = 180,   /* how long a voter promises to wait after it starts or shuts down */
    LEASE_RETRY_S = 30,    /* the pause after a failed takeover */
    LEASE_WRITE_AGAIN_S = 2,
    LEASE_ABANDON_S = 24 * 3600, /* a voter drops a lease after this much silence */
    /* ... or this much if it names a log, because a manual failover may come much later */
    LEASE_ABANDON_LOG_S = 30 * 24 * 3600,
    LEASE_CHECK_S = 4, /* after this much silence, the target asks the witness about such a lease */
    LEASE_PIN_S = 30,  /* a witness does not end the lease for this long after a binding CHECK */
    LEASE_ASLEEP_S = 10, /* a voter that does not run for this long counts as having been off */
    LEASE_MESSAGES_MAX = 2
};
_Static_assert(LEASE_HOLD_S * 102 + 200 <= LEASE_PROMISE_S * 100,
               "clocks may be 1 % fast or slow, and a guest may take 2 s to stand still");
_Static_assert(LEASE_SILENT_S + LEASE_RENEW_S < LEASE_HOLD_S,
               "one silent voter does not freeze the guest");
_Static_assert(LEASE_DOUBT_S + LEASE_SUSPECT_S < LEASE_PROMISE_S, "the claims cost no time");
_Static_assert(LEASE_GRACE_S >= LEASE_PROMISE_S, "a start forgets no promise");

struct lease {
    struct ppn_request_id vm;
    uint64_t epoch;
    uint64_t id; /* random; 0 means no lease */
    struct ppn_node_id owner, target, witness;
    uint64_t write_log; /* 0 if the lease names no log */
    bool manual;        /* only a user can take the VM over; such a lease always names a log */
};

/* These values go over the wire, and must not change. */
enum lease_kind {
    LEASE_RENEW,
    LEASE_ARM,
    LEASE_RETIRE, /* also renews, until the lease has ended */
    LEASE_FORGET, /* the lease has ended, so a vote for it no longer counts */
    LEASE_CLAIM,  /* from the target to the witness */
    /* The answers. */
    LEASE_UNKNOWN,  /* the voter does not have this lease */
    LEASE_PROMISED, /* a promise, but the lease is not on the voter's disk */
    LEASE_KEPT,     /* a promise, and the lease is on the voter's disk */
    LEASE_ENDED,
    LEASE_REFUSED, /* no promise, because the VM is or may be taken over */
    LEASE_VOTE,    /* from the witness to the target */
    /* These two kinds are used only for a lease that names a log. Their `run` and `asked` come from
     * the target. */
    LEASE_CHECK, /* from the target: does the witness still have the lease? */
    LEASE_CONFIRMED
};

struct lease_message {
    enum lease_kind kind;
    struct lease lease;
    uint64_t run; /* identifies the run of the owner's daemon; answers repeat it and `asked` */
    struct ppn_instant asked; /* by the owner's clock */
    uint64_t ticket;          /* ARM repeats the ticket of the voter's last answer */
    /* in answers: the answering node can be a voter; in CHECK: the check is binding */
    bool willing;
    /* These two fields are sent only with a lease that names a log. */
    /* in the target's answers: it could not take the VM over automatically; in CONFIRMED: the owner
     * has returned without the lease, so the witness cannot vouch for the replica */
    bool unable;
    bool awake; /* in CONFIRMED: the witness can rule out force and a restore (invariant 8) */
};

/* What one side has on its disk. */
struct lease_row {
    struct lease lease;
    bool voted;  /* witness: it has voted for the takeover */
    bool forced; /* owner: a user let the guest run without its voters */
};

struct lease_disk {
    bool dirty, writing;
    bool failed; /* the last write failed */
    struct ppn_instant again;
};

struct lease_updates {
    bool store; /* write the side's row, or delete it if it has no lease; then call lease_stored */
    bool take;  /* begin the takeover; after a failure call lease_voter_failed */
    uint32_t count;
    struct {
        struct ppn_node_id to;
        struct lease_message message;
    } sends[LEASE_MESSAGES_MAX];
};

/* What this node knows about an ownership epoch that is later than the lease's. */
enum lease_later { LEASE_NO_LATER, LEASE_LATER_KNOWN, LEASE_LATER_STORED };

bool lease_equal(const struct lease *a, const struct lease *b);
void lease_send(struct lease_updates *updates, const struct ppn_node_id *to,
                const struct lease_message *message);

/* Whether the stored row equals the row in memory. */
bool lease_written(const struct lease_disk *disk);
/* Whether the caller must begin a write now. If so, the write counts as begun. */
bool lease_must_write(struct lease_disk *disk, struct ppn_instant now);
/* Reports the outcome of the write that `store` asked for. Call the step function afterwards. */
void lease_stored(struct lease_disk *disk, struct ppn_instant now, bool ok);
