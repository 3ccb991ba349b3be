// SPDX-License-Identifier: ISC
#pragma once

/* The terms of other nodes' VMs, of which this node is the holder or the witness. */

#include "failover/lease_side.h"

enum { NODE_KEPT_MAX = 8192 }; /* PPN_VMS_MAX of them for one owner */

struct node_kept {
    struct node_lease_side *side;
    struct node_kept_term *first;
    uint32_t count;
};

/* `row` as in node_lease_row_fn. */
bool node_kept_load(struct node_kept *kept, const struct node_lease_entry *entry,
                    const struct lease_row *row);
void node_kept_close(struct node_kept *kept);
/* Returns when to call it again. */
struct ppn_instant node_kept_step(struct node_kept *kept, struct ppn_instant now);
void node_kept_hear(struct node_kept *kept, const struct ppn_node_id *from,
                    const struct lease_message *message);
void node_kept_not_taken(struct node_kept *kept, const struct ppn_request_id *vm,
                         const struct ppn_failure *failure);
/* Whether any term is left, also on the disk. */
bool node_kept_any(const struct node_kept *kept);
