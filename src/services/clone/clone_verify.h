// SPDX-License-Identifier: ISC
#pragma once

/* Verifies the snapshot that a clone or an export reads (vm/host/damage/vm_verifier.h).
 *
 *   prepare --> begin, together with the copy --> both have ended --> the copy may be used
 *                 ^                |
 *                 +---- repair <---+ a mismatch */

#include "node/vms/task_repair.h"
#include "vm/host/damage/vm_verifier.h"

struct node_clone_verify {
    /* Set by the owner, who zeroes the rest. The callbacks get `repair->context`. */
    const struct node_task_repair *repair;
    struct os_loop *loop;
    void (*prepared)(void *context);
    uint64_t (*copied_bytes)(void *context); /* returns UINT64_MAX once the copy has ended */
    /* Without a failure, `verifier.needs_repair` tells whether the copy must be repeated. */
    void (*verified)(void *context, const struct ppn_failure *failure);

    struct vm_verifier verifier;
    struct scrub_header table;
    struct vm_scrub_waiter *waiter;
    struct os_timer timeout;
};

/* The snapshot must exist, and the VM must allow rounds. Returns false if there is nothing to wait
 * for. */
bool node_clone_verify_prepare(struct node_clone_verify *verify);
/* If `verifier.helper` is set after this call, `verified` will be called. */
void node_clone_verify_begin(struct node_clone_verify *verify, const struct vm_snapshot *snapshot);
/* No callback follows. Returns whether anything was running. */
bool node_clone_verify_cancel(struct node_clone_verify *verify);
