// SPDX-License-Identifier: ISC
#pragma once

/* The leases of other nodes' VMs in which this node votes, as the target or the witness. */

#include "services/failover/core/voter.h"
#include "services/failover/lease_side.h"

enum { NODE_VOTERS_MAX = 8192 }; /* one owner may use at most PPN_VMS_MAX of them */

struct node_voters {
    struct node_lease_side *side;
    struct node_voter *first;
    uint32_t count;
};

/* `row` is NULL if the stored row cannot be read. Returns false if memory runs out. */
bool node_voters_load(struct node_voters *voters, const struct node_lease_entry *entry,
                      const struct lease_row *row);
void node_voters_close(struct node_voters *voters);
/* Returns when to call it again. */
struct ppn_instant node_voters_step(struct node_voters *voters, struct ppn_instant now);
void node_voters_receive(struct node_voters *voters, const struct ppn_node_id *from,
                         const struct lease_message *message);
/* See node_leases_connected. */
void node_voters_connected(struct node_voters *voters, const struct ppn_node_id *member,
                           uint64_t run);
void node_voters_not_taken(struct node_voters *voters, const struct ppn_request_id *vm,
                           const struct ppn_failure *failure);
/* See node_leases_failing_takeover. */
const struct ppn_failure *node_voters_failing_takeover(const struct node_voters *voters,
                                                       const struct ppn_request_id *vm);
void node_voters_pin(struct node_voters *voters, const struct ppn_request_id *vm, bool pinning);
/* Returns NULL if there is no such voter, or if the VM has changed owner since the lease began. */
const struct lease_voter *node_voters_find(const struct node_voters *voters,
                                           const struct ppn_request_id *vm,
                                           const struct ppn_node_id *owner);
/* Whether any lease is left, in memory or on the disk. */
bool node_voters_any(const struct node_voters *voters);
