// SPDX-License-Identifier: ISC
#pragma once

/* Reconciles the VMs on this node's disk with the ownership records and the log. */

#include "lib/base/id.h"
#include "lib/base/limits.h"

struct node_ownership;
struct node_pool;
struct vm_host;

/* Verifies the assignment of each local VM, and stores in the VM whether it names this machine.
 * Later decisions then need no signature check. */
void node_reconcile_verify(const struct node_pool *pool, struct vm_host *host);

/* The VMs that the records assign to this node, if the daemon started without any VM. Their disk
 * may simply not be mounted, so they do not count as deleted. */
struct node_missing_vms {
    uint32_t count;
    struct ppn_request_id vms[PPN_VMS_MAX];
};
void node_reconcile_note_missing(const struct node_pool *pool, const struct vm_host *host,
                                 struct node_missing_vms *missing);

/* Stops and trashes each local VM that this node no longer owns, and ends the record of each VM
 * that this node has deleted. Returns false if work is still pending, and must then be called
 * again. */
bool node_reconcile(const struct node_pool *pool, struct node_ownership *ownership,
                    struct vm_host *host, struct node_missing_vms *missing);
