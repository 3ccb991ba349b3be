// SPDX-License-Identifier: ISC
#pragma once

/* The startup wait. While this machine was off, the machine with a VM's replica may have taken the
 * VM over. So after the daemon starts, such a VM waits for the ownership records of the replica's
 * machine, or of another member if that machine is gone. The wait is bounded, because the replica's
 * machine may be off permanently. */

#include "node/pool/pool.h"

struct node_ownership;
struct node_startup_wait;
struct vm_record;

enum {
    NODE_STARTUP_WAIT_S = 120,    /* counted from when this machine has a network address */
    NODE_STARTUP_WAIT_MAX_S = 600 /* counted from the start of the daemon */
};

/* Returns NULL if memory runs out. */
struct node_startup_wait *node_startup_wait_open(const struct node_pool *pool,
                                                 struct node_ownership *ownership);
/* NULL is allowed. */
void node_startup_wait_close(struct node_startup_wait *startup_wait);

/* Whether a VM whose replica is on `target` must still wait. If so, `why` has the reason for
 * users. */
bool node_startup_wait_applies(struct node_startup_wait *startup_wait,
                               const struct vm_record *record, const struct ppn_node_id *target,
                               struct ppn_failure *why);
/* Skips the wait for this VM, because a person has started it. */
void node_startup_wait_skip(struct node_startup_wait *startup_wait,
                            const struct ppn_request_id *vm);
