// SPDX-License-Identifier: ISC
#pragma once

/* The state machine of the node that runs the VM (lease.h). */

#include "services/failover/core/lease.h"

enum lease_state { LEASE_FREE, LEASE_ASKING, LEASE_ARMING, LEASE_ARMED, LEASE_ENDING };

/* What the owner has received from one voter in this lease. */
struct lease_heard {
    bool answered, kept;
    uint64_t ticket;
    struct ppn_instant promised; /* the time of its last promise, or else of the lease's start */
};

struct lease_owner {
    enum lease_state state;
    struct lease_row row; /* contains a lease from the state ARMING on */
    struct lease asking;  /* the proposed lease, during ASKING */
    struct lease_disk disk;
    uint64_t run;
    bool told;                       /* an ARM may have been sent */
    bool voter_failed;               /* a voter caused the end of the last lease */
    struct ppn_node_id failed_voter; /* the voter that caused it */
    /* the target's last answer says that it accepts only a manual lease */
    bool target_unable;
    struct lease_heard heard[2]; /* the target, and then the witness */
    struct ppn_instant until;    /* the fence's deadline; it never moves back */
    struct ppn_instant since;    /* when `state` was entered */
    struct ppn_instant ask_at;
};

struct lease_owner_facts {
    /* The lease that the VM should have now, with id 0 for none. The current lease continues as
     * long as it has the same epoch, target, log and `manual` as this one. */
    struct lease wanted;
    bool fenced; /* a fence watches the guest */
    enum lease_later later;
    bool target_removed; /* the target in the stored lease is no longer a member */
};

/* `stored` may be NULL. `run` differs at each start of the daemon. */
void lease_owner_init(struct lease_owner *owner, const struct lease_row *stored, uint64_t run,
                      struct ppn_instant now);
/* Call it at lease_owner_due, after every other function here, and when the facts change. */
void lease_owner_step(struct lease_owner *owner, struct ppn_instant now,
                      const struct lease_owner_facts *facts, struct lease_updates *updates);
struct ppn_instant lease_owner_due(const struct lease_owner *owner);
void lease_owner_receive(struct lease_owner *owner, struct ppn_instant now,
                         const struct ppn_node_id *from, const struct lease_message *message,
                         struct lease_updates *updates);

/* Whether the guest may run only under a fence, until `until`. While this holds, no new guest is
 * launched. */
bool lease_owner_bound(const struct lease_owner *owner);
/* Whether the owner is bound by a lease that names a log. Every flush must then wait for the
 * target. */
bool lease_owner_holds_flushes(const struct lease_owner *owner);
/* Whether both other voters have the lease. Unless the lease is manual, the VM would now fail over
 * if this node died. */
bool lease_owner_in_force(const struct lease_owner *owner);
/* Frees the owner because a user asserts that the VM was not taken over. The voters are still asked
 * to end the lease. */
void lease_owner_force(struct lease_owner *owner, struct ppn_instant now);
