// SPDX-License-Identifier: ISC
#pragma once

/* The VMs of this node that have a lease, want one, or still have a fence. */

#include "services/failover/lease_side.h"
#include "services/replica/replicas.h"

struct node_owned {
    struct node_lease_side *side;
    struct node_owned_vm *first;
};

/* `row` is NULL if the stored row cannot be read. Returns false if memory runs out. */
bool node_owned_load(struct node_owned *owned, const struct ppn_request_id *vm,
                     const struct lease_row *row);
/* Call it after the rows are loaded. It finds the other VMs, and sets up the fences. */
void node_owned_open(struct node_owned *owned);
void node_owned_close(struct node_owned *owned);
void node_owned_vm_changed(struct node_owned *owned, const struct ppn_vm_info *info);
/* Returns when to call it again. */
struct ppn_instant node_owned_step(struct node_owned *owned, struct ppn_instant now);
void node_owned_receive(struct node_owned *owned, const struct ppn_node_id *from,
                        const struct lease_message *message);
enum replica_sync_lease node_owned_sync_state(const struct node_owned *owned,
                                              const struct ppn_request_id *vm);
/* Whether a lease binds any VM, or a log sender expects one. */
bool node_owned_any(const struct node_owned *owned);
/* Returns why silent voters keep a VM frozen or prevent its start, or NULL if they do not. */
const struct ppn_failure *node_owned_stall(const struct node_owned *owned,
                                           const struct ppn_request_id *vm);
void node_owned_force(struct node_owned *owned, const struct ppn_request_id *vm);
