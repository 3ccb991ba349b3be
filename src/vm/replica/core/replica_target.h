// SPDX-License-Identifier: ISC
#pragma once

/* The target's side of one replica (replica.h). */

#include "vm/replica/core/replica.h"

/* after this long without an order, the target reports to the owner */
enum { REPLICA_REPORT_S = 60 };

/* ---- whose orders count ---- */

/* What the target knows about a member that claims to own the VM. */
struct replica_claim {
    uint64_t epoch;        /* the epoch that the member states */
    uint64_t record_epoch; /* the epoch of the VM's ownership record here; 0 if there is none */
    bool recorded;         /* that record names the member */
    bool assigned;         /* it showed an assignment of the VM to itself, which anybody can sign */
    bool listed;           /* the member lists the VM, and this node trusts that listing */
    bool listed_elsewhere; /* a trusted listing has the VM on another member */
    uint64_t replica_epoch; /* the epoch of the replica here; 0 if there is none */
    bool is_source;         /* that replica came from this member */
};

enum replica_right {
    REPLICA_OWNER,
    REPLICA_TOO_EARLY, /* the ownership record of that epoch has not arrived yet */
    REPLICA_NOT_OWNER
};

enum replica_right replica_evaluate_claim(const struct replica_claim *claim);

/* What a machine knows about a replica that it has been told to drop. */
struct replica_fate {
    bool complete;
    bool vm_exists;
    bool owner_changed;   /* recently, and after the replica's last update */
    bool by_takeover;     /* how the owner changed last */
    bool source_removed;  /* the machine that sent the replica is no longer a member */
    bool source_lists_it; /* that machine's last list has the VM as it was, with this replica */
};

/* Whether a takeover has started the VM from another replica, which may have been older. This
 * replica's state must then be saved. If the old machine is back, its trash has the newest data. */
bool replica_was_passed_over(const struct replica_fate *fate);

/* ---- the replica ---- */

enum replica_target_work {
    REPLICA_TARGET_NOTHING,
    REPLICA_TARGET_HASH,
    REPLICA_TARGET_RECEIVE, /* fetch the files for `order`; the replica stays as it is */
    REPLICA_TARGET_APPLY,   /* apply the files atomically; the data is from `order_data_ms` */
    REPLICA_TARGET_DROP,
    /* cancel the HASH or RECEIVE, which still ends with replica_target_done */
    REPLICA_TARGET_CANCEL
};

struct replica_target {
    /* The shell keeps these three fields in sync with the replica's files. */
    struct replica_point point;
    bool complete;
    uint64_t filled_bytes;
    int64_t data_ms; /* the shell sets it once, from the stored time */

    bool reserved; /* see replica_target_reserve */

    struct ppn_node_id asker; /* the member that has the ticket, or zero */
    uint64_t round, ticket, tickets;
    int64_t ticket_ms, report_ms;
    uint32_t early_reports; /* how many more reports are sent sooner than REPLICA_REPORT_S */
    enum replica_answer answer;
    struct ppn_failure failure;

    enum replica_target_work work;
    bool cancelled;
    struct replica_order order; /* the order that `work` carries out */
    int64_t order_data_ms;
};

/* The seed is random, so that no ticket is issued twice. */
void replica_target_init(struct replica_target *target, uint64_t seed, int64_t now_ms);

/* The next three functions return the work that the shell must begin. Pass only orders of the VM's
 * owner (see replica_evaluate_claim), and answer each with replica_target_state. */
enum replica_target_work replica_target_order(struct replica_target *target,
                                              const struct ppn_node_id *from,
                                              const struct replica_order *order, int64_t now_ms);
/* Reports the end of the work; `failure` is NULL on success. Then send the state to `asker`. */
enum replica_target_work replica_target_done(struct replica_target *target,
                                             const struct ppn_failure *failure);
/* Invalidates the ticket, because `asker` no longer owns the VM or a takeover has reserved the
 * replica. */
enum replica_target_work replica_target_invalidate_ticket(struct replica_target *target);

/* Reserves the replica for a takeover, so that it refuses all orders until it is released. Then
 * invalidate the ticket, which ends the work in progress. */
void replica_target_reserve(struct replica_target *target);
void replica_target_release(struct replica_target *target);

/* Whether RECEIVE has files to fetch. It has none for an update without changes, or if damage has
 * changed the replica's point since the order arrived. */
bool replica_target_needs_increment(const struct replica_target *target);

struct replica_state replica_target_state(const struct replica_target *target, uint64_t round);
/* Reports that the VM has a new owner. That owner ignores a report that arrives before the
 * ownership record, and soon chooses another target. So the report is repeated until the owner
 * sends an order. */
void replica_target_new_owner(struct replica_target *target, int64_t now_ms);
/* Whether to send *state to the VM's owner now, as an unsolicited report. */
bool replica_target_report_due(struct replica_target *target, int64_t now_ms,
                               struct replica_state *state);
int64_t replica_target_age_ms(const struct replica_target *target, int64_t now_ms);
/* Returns the age to put into `age_ms` of a state. */
int64_t replica_target_reported_age_ms(const struct replica_target *target, int64_t now_ms);
