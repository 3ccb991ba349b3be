// SPDX-License-Identifier: ISC
#pragma once

/* The VMs of this node that have a term, want one, or still have a fence. */

#include "failover/lease_side.h"

struct node_owned {
    struct node_lease_side *side;
    struct node_owned_vm *first;
};

/* `row` as in node_lease_row_fn. */
bool node_owned_load(struct node_owned *owned, const struct ppn_request_id *vm,
                     const struct lease_row *row);
/* After the rows are loaded: finds the other VMs, and puts up the fences. */
void node_owned_open(struct node_owned *owned);
void node_owned_close(struct node_owned *owned);
void node_owned_touch(struct node_owned *owned, const struct ppn_vm_info *info);
/* Returns when to call it again. */
struct ppn_instant node_owned_step(struct node_owned *owned, struct ppn_instant now);
void node_owned_hear(struct node_owned *owned, const struct ppn_node_id *from,
                     const struct lease_message *message);
/* Whether a term binds any VM. */
bool node_owned_any(const struct node_owned *owned);
/* Why a VM is frozen or cannot start. NULL: it is not, or not because of its keepers. */
const char *node_owned_stall(const struct node_owned *owned, const struct ppn_request_id *vm);
void node_owned_force(struct node_owned *owned, const struct ppn_request_id *vm);
