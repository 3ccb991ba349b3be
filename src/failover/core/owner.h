// SPDX-License-Identifier: ISC
#pragma once

/* The side of the node that runs the VM (lease.h). */

#include "failover/core/lease.h"

enum lease_state { LEASE_FREE, LEASE_ASKING, LEASE_ARMING, LEASE_ARMED, LEASE_ENDING };

/* What the owner has heard from one keeper in this term. */
struct lease_heard {
    bool answered, kept;
    uint64_t ticket;
    struct ppn_instant promised; /* its last promise, or the term's beginning */
};

struct lease_owner {
    enum lease_state state;
    struct lease_row row;     /* has a term from ARMING on */
    struct lease_term asking; /* ASKING */
    struct lease_disk disk;
    uint64_t run;
    bool told;                   /* an ARM may have been sent */
    bool troubled;               /* a keeper was the reason for the last end */
    struct ppn_node_id trouble;  /* which one */
    struct lease_heard heard[2]; /* holder, witness */
    struct ppn_instant until;    /* for the fence; it never falls */
    struct ppn_instant since;    /* of the state */
    struct ppn_instant ask_at;
};

struct lease_owner_facts {
    /* The term that the VM should have now; id 0: none. A term goes on while this has its epoch and
     * its holder. */
    struct lease_term wanted;
    bool fenced; /* a fence watches the guest */
    enum lease_later later;
    bool holder_removed; /* the holder of row.term is no member any more */
};

/* `stored` may be NULL. `run` differs at each start of the daemon. */
void lease_owner_init(struct lease_owner *owner, const struct lease_row *stored, uint64_t run,
                      struct ppn_instant now);
/* Call it at lease_owner_due, and after any other call or a change of the facts. */
void lease_owner_step(struct lease_owner *owner, struct ppn_instant now,
                      const struct lease_owner_facts *facts, struct lease_updates *updates);
struct ppn_instant lease_owner_due(const struct lease_owner *owner);
void lease_owner_hear(struct lease_owner *owner, struct ppn_instant now,
                      const struct ppn_node_id *from, const struct lease_message *message,
                      struct lease_updates *updates);

/* Whether the guest may only run under a fence, until `until`. No other may be launched then. */
bool lease_owner_bound(const struct lease_owner *owner);
/* Whether the VM would start elsewhere if this machine died now. */
bool lease_owner_in_force(const struct lease_owner *owner);
/* A person vouches that the VM was not taken. The keepers are still asked to end the term. */
void lease_owner_force(struct lease_owner *owner, struct ppn_instant now);
