// SPDX-License-Identifier: ISC
#pragma once

/* The holder's side of one copy (replica.h). */

#include "replica/core/replica.h"

enum { REPLICA_TELL_S = 60 }; /* a copy that nobody has asked about for so long tells its owner */

/* ---- whose orders count ---- */

/* What the holder knows of a member that says that it has the VM. */
struct replica_claim {
    uint64_t epoch;        /* as it says */
    uint64_t record_epoch; /* of the VM's ownership record here; 0: there is none */
    bool recorded;         /* that record names the member */
    bool assigned;         /* it showed an assignment of the VM to it. Anybody can sign one */
    bool listed;           /* this node believes the member's list, which has the VM */
    bool listed_elsewhere; /* this node believes that another member has the VM */
    uint64_t copy_epoch;   /* of the copy here; 0: there is none */
    bool is_source;        /* that copy came from this member */
};

enum replica_right {
    REPLICA_OWNER,
    REPLICA_TOO_EARLY, /* the record of its epoch has not come yet */
    REPLICA_NOT_OWNER
};

enum replica_right replica_judge(const struct replica_claim *claim);

/* ---- the copy ---- */

enum replica_holder_work {
    REPLICA_HOLDER_NOTHING,
    REPLICA_HOLDER_SUM,
    REPLICA_HOLDER_RECEIVE, /* what `order` needs; the copy stays as it is */
    REPLICA_HOLDER_APPLY,   /* all or nothing; it is from `order_data_ms` */
    REPLICA_HOLDER_DROP,
    REPLICA_HOLDER_CANCEL /* a SUM or RECEIVE; it still ends with replica_holder_done */
};

struct replica_holder {
    /* The shell keeps these two as its files are. */
    struct replica_point point;
    bool whole;
    int64_t data_ms; /* the shell sets it once, from the stored time */
    bool seized;

    struct ppn_node_id asker; /* the member that has the ticket; zero: nobody */
    uint64_t round, ticket, tickets;
    int64_t ticket_ms, tell_ms;
    enum replica_answer answer;
    struct ppn_failure failure;

    enum replica_holder_work work;
    bool cancelled;
    struct replica_order order; /* that the work is for */
    int64_t order_data_ms;
};

/* The seed is random, so that no ticket is given out twice. */
void replica_holder_init(struct replica_holder *holder, uint64_t seed, int64_t now_ms);

/* The next three return the work to begin. The order is from the VM's owner (replica_judge); answer
 * it with replica_holder_state. */
enum replica_holder_work replica_holder_order(struct replica_holder *holder,
                                              const struct ppn_node_id *from,
                                              const struct replica_order *order, int64_t now_ms);
/* The work ended; failure NULL: well. Then send the state to `asker`. */
enum replica_holder_work replica_holder_done(struct replica_holder *holder,
                                             const struct ppn_failure *failure);
/* Voids the ticket: the asker owns the VM no more, or the copy is being seized. */
enum replica_holder_work replica_holder_void(struct replica_holder *holder);

struct replica_state replica_holder_state(const struct replica_holder *holder, uint64_t round);
/* Whether to send *state to the VM's owner now, unasked. */
bool replica_holder_tell(struct replica_holder *holder, int64_t now_ms,
                         struct replica_state *state);
int64_t replica_holder_age_ms(const struct replica_holder *holder, int64_t now_ms);
