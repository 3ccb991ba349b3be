// SPDX-License-Identifier: ISC
#pragma once

/* Connects the scrubs of vm/scrub to the pool: to the machines with the replicas, and to the history. */

#include "node/api/rpc.h"
#include "node/pool/flows.h"

enum { NODE_SCRUB_READS_MAX = 4 }; /* the most reads that this machine serves at a time */

struct node_scrubs {
    const struct node_flows *flows;
    uint32_t reads;
};

/* Call it after the replicas are open. Returns NULL if memory runs out. */
struct node_scrubs *node_scrubs_open(const struct node_flows *flows);
/* Call it after closing everything that may wait for a repair. NULL is allowed. */
void node_scrubs_close(struct node_scrubs *scrubs);

/* Posts to /v1/copies/VM/ACTION on the machine with the VM's replica, which becomes call->member.
 * Fails with NOT_FOUND if there is no replica. Any other error means that its machine cannot be
 * queried now. */
enum ppn_error node_scrub_call(struct node_rpc *call, const struct ppn_request_id *vm,
                               const char *action, const json_t *body,
                               struct ppn_failure *failure) PPN_CHECK;
