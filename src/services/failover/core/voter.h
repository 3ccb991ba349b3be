// SPDX-License-Identifier: ISC
#pragma once

/* The state machine of a target or a witness (lease.h). There is one for each pair of VM and owner,
 * so that no member can affect another member's lease. */

#include "services/failover/core/lease.h"

struct lease_voter {
    struct lease_row row;
    struct lease_disk disk;
    struct ppn_node_id self;
    uint64_t ticket;
    bool taking;                           /* target: the takeover has begun */
    bool vote_due;                         /* witness: the vote has not been sent yet */
    struct ppn_instant promise;            /* the voter has promised to wait until then */
    struct ppn_instant claim_at;           /* target: the earliest time for the next claim */
    struct ppn_instant suspected, claimed; /* witness: the first and the latest claim in a series */
    /* a lease whose owner gets ENDED as soon as it is deleted from the disk */
    struct lease retired;
    struct ppn_instant stepped;
    /* this voter has neither restarted nor slept since the owner last renewed the lease */
    bool awake;
    /* the runs of the owner's daemon that last asked about this lease and last connected, or 0 */
    uint64_t asking_run, connected_run;
    struct ppn_instant check_at; /* target: the earliest time for the next CHECK */
    struct lease_confirmation {
        bool given, awake, forgotten;
        struct ppn_instant asked;
    } confirmation; /* target: the witness's last CONFIRMED */
    /* The shell sets this on the target while a manual takeover relies on the confirmation. Neither
     * voter then ends the lease, so an owner that returns in the meantime cannot complete a flush
     * without the target. */
    bool pinning;
    struct ppn_instant pinned_until; /* witness: it does not end the lease before this time */
};

/* Facts about the lease in the message, or in the row if there is no message. */
struct lease_voter_facts {
    /* this node is not leaving, and can write to its disk; for an automatic lease, it is also not
     * `unable` */
    bool willing;
    /* this node is the target, and could not start that owner's replica automatically */
    bool unable;
    enum lease_later later;
    bool owner_removed; /* the owner is no longer a member */
};

/* `stored` may be NULL. `ticket` is random. */
void lease_voter_init(struct lease_voter *voter, const struct ppn_node_id *self,
                      const struct lease_row *stored, uint64_t ticket, struct ppn_instant now);
/* Call it every LEASE_CLAIM_MS, and after every other function here. */
void lease_voter_step(struct lease_voter *voter, struct ppn_instant now,
                      const struct lease_voter_facts *facts, struct lease_updates *updates);
void lease_voter_receive(struct lease_voter *voter, struct ppn_instant now,
                         const struct ppn_node_id *from, const struct lease_message *message,
                         const struct lease_voter_facts *facts, struct lease_updates *updates);
/* Reports a new connection with this run of the owner's daemon. */
void lease_voter_connected(struct lease_voter *voter, struct ppn_instant now, uint64_t run);
/* Reports that the takeover has failed, and will never write its ownership record. */
void lease_voter_failed(struct lease_voter *voter, struct ppn_instant now);
/* Asks the owner to end the lease, without waiting for the owner's next request. It also promises
 * to wait for LEASE_GRACE_S, because a voter that left due to a low battery may return without
 * having restarted. */
void lease_voter_leave(struct lease_voter *voter, struct ppn_instant now,
                       struct lease_updates *updates);
/* Whether the voter may be freed: it has no lease in memory or on disk, and its promise is over. */
bool lease_voter_idle(const struct lease_voter *voter, struct ppn_instant now);

/* Whether a replica has every write that its guest has flushed, or why that cannot be known. */
enum lease_verdict {
    LEASE_IN_SYNC,
    LEASE_NO_LOG,      /* there is no write log that continues from the replica's state */
    LEASE_NOT_NAMED,   /* the target has no lease that names the log */
    LEASE_UNCONFIRMED, /* the witness may have ended the lease; its answer may still arrive */
    LEASE_INTERRUPTED, /* both voters have been off, so a user may have thawed the guest */
    LEASE_FORGOTTEN    /* the owner has returned without the lease, and may have run the guest */
};

struct lease_verdict_facts {
    uint64_t epoch;           /* the VM's latest epoch before the takeover */
    uint64_t write_log;       /* the log that continues the replica or was replayed into it, or 0 */
    struct ppn_instant since; /* the answer to an earlier CHECK does not count */
};

/* `target` is NULL if this node has no voter for the VM and its owner. */
enum lease_verdict lease_verdict(const struct lease_voter *target, struct ppn_instant now,
                                 const struct lease_verdict_facts *facts);
