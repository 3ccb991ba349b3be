// SPDX-License-Identifier: ISC
#pragma once

/* The side of the holder and of the witness (lease.h). There is one for each VM and owner, so that
 * no member can touch the term of another. */

#include "failover/core/lease.h"

struct lease_keeper {
    struct lease_row row;
    struct lease_disk disk;
    struct ppn_node_id self;
    uint64_t ticket;
    bool taking;                 /* the holder */
    bool vote_due;               /* the witness has not sent its vote yet */
    struct ppn_instant promise;  /* until when */
    struct ppn_instant claim_at; /* the holder: not before */
    struct ppn_instant suspected,
        claimed; /* the witness: the first and the last of a row of claims */
};

/* About the term of the message, or else about that of the row. */
struct lease_keeper_facts {
    bool willing; /* it stays, and as the holder it could start the copy of that owner and epoch */
    enum lease_later later;
    bool owner_removed; /* it is no member any more */
};

/* `stored` may be NULL. `ticket` is random. */
void lease_keeper_init(struct lease_keeper *keeper, const struct ppn_node_id *self,
                       const struct lease_row *stored, uint64_t ticket, struct ppn_instant now);
/* Call it every LEASE_CLAIM_MS, and after any other call. */
void lease_keeper_step(struct lease_keeper *keeper, struct ppn_instant now,
                       const struct lease_keeper_facts *facts, struct lease_updates *updates);
void lease_keeper_hear(struct lease_keeper *keeper, struct ppn_instant now,
                       const struct ppn_node_id *from, const struct lease_message *message,
                       const struct lease_keeper_facts *facts, struct lease_updates *updates);
/* The takeover has failed, and will never write its record. */
void lease_keeper_failed(struct lease_keeper *keeper, struct ppn_instant now);
/* Asks the owner to end the term, without waiting for its next question. */
void lease_keeper_leave(const struct lease_keeper *keeper, struct lease_updates *updates);
/* Whether it may be freed: it has no term, also not on its disk, and nobody has asked for a while. */
bool lease_keeper_idle(const struct lease_keeper *keeper, struct ppn_instant now);
