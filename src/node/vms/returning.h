// SPDX-License-Identifier: ISC
#pragma once

/* While this machine was off, the holder of a VM's copy may have taken the VM over. So after a start
 * of the daemon such a VM waits for the records of that holder, or of another member that knows it
 * to be gone. The wait is bounded, because the holder may be off for good. */

#include "base/vm.h"
#include "node/pool/pool.h"

struct node_ownership;
struct node_returning;

enum {
    NODE_RETURNING_WAIT_S = 120,    /* from when this machine has an address in a network */
    NODE_RETURNING_WAIT_MAX_S = 600 /* from the start of the daemon */
};

/* NULL: out of memory. */
struct node_returning *node_returning_open(const struct node_pool *pool,
                                           struct node_ownership *ownership);
/* NULL is allowed. */
void node_returning_close(struct node_returning *returning);

/* Whether a VM whose copy is on `holder` must still wait; if so, why, for people. */
bool node_returning_waits(struct node_returning *returning, const struct ppn_request_id *vm,
                          const struct ppn_node_id *holder, char why[static PPN_REASON_MAX + 1]);
/* A person starts this VM, which ends its wait. */
void node_returning_vouch(struct node_returning *returning, const struct ppn_request_id *vm);
