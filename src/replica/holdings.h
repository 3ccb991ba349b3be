// SPDX-License-Identifier: ISC
#pragma once

/* All copies that this node holds: whose orders count, which new ones it takes, and which go by
 * themselves. */

#include "replica/held.h"

struct node_holdings {
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct node_held *first;
    struct os_timer tick;
};

/* *holdings is zero, and stays in its place. Close it also after an error. */
enum ppn_error node_holdings_open(struct node_holdings *holdings, const struct node_flows *flows,
                                  struct ppn_failure *failure) PPN_CHECK;
void node_holdings_close(struct node_holdings *holdings);

/* NULL: none. */
struct node_held *node_holdings_find(const struct node_holdings *holdings,
                                     const struct ppn_request_id *vm);
void node_holdings_order(struct node_holdings *holdings, const struct ppn_node_id *from,
                         const struct wire_replica *message);
/* Looks at all copies soon. */
void node_holdings_touch(struct node_holdings *holdings);
/* The member that has the VM or had it last, as far as this node knows. False: nobody has. */
bool node_holdings_owner(const struct node_held *held, struct node_member *owner);
