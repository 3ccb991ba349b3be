// SPDX-License-Identifier: ISC
#pragma once

/* --restart-elsewhere: this node as the owner of its VMs' terms, and as a keeper for others.
 * failover/core/lease.h has the states, the invariants and the table of failures. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/id.h"
#include "base/vm.h"
#include "failover/lease_config.h"
#include "os/os_loop.h"

struct node_leases;
struct wire_peer_frame;

enum { NODE_LEAVE_S = 5 };

/* Before the loop runs: a stored term keeps its VM from starting. No hook is called from inside. */
enum ppn_error node_leases_open(const struct node_leases_config *config,
                                struct node_leases **leases, struct ppn_failure *failure) PPN_CHECK;
/* The fences stay. NULL is allowed, here and in the next three. */
void node_leases_close(struct node_leases *leases);
/* This own VM has changed. */
void node_leases_touch(struct node_leases *leases, const struct ppn_vm_info *info);
/* The takeover that the hook `take` began has failed, and will never write its record. */
void node_leases_not_taken(struct node_leases *leases, const struct ppn_request_id *vm,
                           const struct ppn_failure *failure);
/* The daemon is about to stop: ends all terms that it has a part in, and calls `done` within
 * NODE_LEAVE_S. False: there are none, or it is leaving already; `done` is not called then. */
bool node_leases_leave(struct node_leases *leases, os_fn *done, void *context);

enum ppn_error node_leases_frame(struct node_leases *leases, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame) PPN_CHECK;

/* Whether an own VM is frozen, or cannot start, because its keepers are silent; if so, why. */
bool node_leases_stalled(const struct node_leases *leases, const struct ppn_request_id *vm,
                         char why[static PPN_REASON_MAX + 1]);
/* Lets such a VM run without its keepers. CONFLICT: it is not one. */
enum ppn_error node_leases_thaw(struct node_leases *leases, const struct ppn_vm_info *info,
                                struct ppn_failure *failure) PPN_CHECK;
