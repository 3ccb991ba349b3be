// SPDX-License-Identifier: ISC
#pragma once

/* Implements --restart-elsewhere and the leases of --sync. This node acts as the owner for its own
 * VMs, and as a voter for those of others. services/failover/core/lease.h has the states, the invariants and
 * the table of failures. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/model/vm.h"
#include "lib/os/os_loop.h"
#include "services/failover/core/voter.h"
#include "services/failover/lease_config.h"

struct node_leases;
struct node_replicas;
struct wire_peer_frame;

enum { NODE_LEAVE_S = 5 };

/* Call it before the loop runs, so that a stored lease can block a start. It calls no hook. */
enum ppn_error node_leases_open(const struct node_leases_config *config,
                                struct node_leases **leases, struct ppn_failure *failure) PPN_CHECK;
/* Lets leases name write logs. Call it before the loop runs. */
void node_leases_set_replicas(struct node_leases *leases, struct node_replicas *replicas);
/* The fences stay in place. `leases` may be NULL, here and in the next three functions. */
void node_leases_close(struct node_leases *leases);
/* Call it when a VM of this node has changed. */
void node_leases_touch(struct node_leases *leases, const struct ppn_vm_info *info);
/* Reports that the takeover begun by the hook `take` failed, and will never write its record. */
void node_leases_not_taken(struct node_leases *leases, const struct ppn_request_id *vm,
                           const struct ppn_failure *failure);
/* Ends all leases of this node before the daemon stops, and calls `done` within NODE_LEAVE_S.
 * Returns false, and does not call `done`, if there are no leases or the node is already
 * leaving. */
bool node_leases_leave(struct node_leases *leases, os_fn *done, void *context);

enum ppn_error node_leases_frame(struct node_leases *leases, const struct ppn_node_id *from,
                                 const struct wire_peer_frame *frame) PPN_CHECK;
/* Call it for each new connection with a member, with the run of its daemon. `leases` may be
 * NULL. */
void node_leases_connected(struct node_leases *leases, const struct ppn_node_id *member,
                           uint64_t run);

/* Returns why this node keeps failing to take over the VM automatically, or NULL. `leases` may be
 * NULL. */
const struct ppn_failure *node_leases_failing_takeover(const struct node_leases *leases,
                                                       const struct ppn_request_id *vm);
/* Whether this node would fail the VM over automatically if that owner fell silent. `leases` may be
 * NULL. */
bool node_leases_claims(const struct node_leases *leases, const struct ppn_request_id *vm,
                        const struct ppn_node_id *owner);
/* See `pinning` in struct lease_voter. `leases` may be NULL. */
void node_leases_pin(struct node_leases *leases, const struct ppn_request_id *vm, bool pinning);
/* Evaluates whether this node's replica of a VM, which came from that owner, has all flushed
 * writes. */
enum lease_verdict node_leases_verdict(const struct node_leases *leases,
                                       const struct ppn_request_id *vm,
                                       const struct ppn_node_id *owner,
                                       const struct lease_verdict_facts *facts);

/* Whether silent voters keep a VM of this node frozen or prevent its start. If so, it fills
 * `why`. */
bool node_leases_stalled(const struct node_leases *leases, const struct ppn_request_id *vm,
                         struct ppn_failure *why);
/* Lets a stalled VM run without its voters. Returns CONFLICT if the VM is not stalled. If its lease
 * names a log, `warning` describes the guarantee that is lost. */
enum ppn_error node_leases_thaw(struct node_leases *leases, const struct ppn_vm_info *info,
                                struct ppn_failure *warning, struct ppn_failure *failure) PPN_CHECK;
