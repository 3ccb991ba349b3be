// SPDX-License-Identifier: ISC
#pragma once

/* What the owner's side (lease_owned.c) and the voter's side (lease_voters.c) share: storing rows,
 * sending messages, and looking up facts about the pool. */

#include "lib/model/vm.h"
#include "lib/os/os_loop.h"
#include "services/failover/core/lease.h"
#include "services/failover/lease_config.h"

struct node_lease_side {
    struct node_leases_config config;
    struct node_lease_write *writes;
    struct node_replicas *replicas; /* opened after the leases, but before the first step */
    struct os_timer *timer;         /* runs the step of both sides */
    bool leaving;
};

/* Identifies a stored row. It is the first member of the per-VM struct on both sides. */
struct node_lease_entry {
    struct ppn_request_id vm;
    struct ppn_node_id owner; /* zeros on the owner's side */
    struct ppn_instant doubt_at;
};

/* Runs the step of both sides in the next iteration of the loop. */
void node_lease_wake(const struct node_lease_side *side);

/* Sends the messages and begins the write in `updates`. `disk` must live until the write ends. */
void node_lease_perform_updates(struct node_lease_side *side, const struct node_lease_entry *entry,
                                const struct lease_row *row, struct lease_disk *disk,
                                const struct lease_updates *updates);
/* Drops the callbacks of pending writes. The writes themselves continue. */
void node_lease_forget_writes(struct node_lease_side *side);

/* `row` is NULL if the stored row cannot be read. Returns false if memory runs out. */
typedef bool node_lease_row_fn(void *context, const struct node_lease_entry *entry,
                               const struct lease_row *row);
enum ppn_error node_lease_load(const struct node_lease_side *side, node_lease_row_fn *fn,
                               void *context, struct ppn_failure *failure) PPN_CHECK;

enum lease_later node_lease_later(const struct node_lease_side *side, const struct lease *lease);
/* Whether this daemon or its machine is about to stop. */
bool node_lease_is_leaving(const struct node_lease_side *side);
/* Logs the event "vm-voters" with step=WHAT and the lease's voters. */
void node_lease_log(const struct node_lease_side *side, const struct lease *lease,
                    const char *what);
