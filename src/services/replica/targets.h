// SPDX-License-Identifier: ISC
#pragma once

/* Keeps one target (target.h) for each replica that this node stores. It decides whose orders to
 * obey, which new replicas to accept, and which replicas to delete without an order. */

#include "services/replica/target.h"

struct node_targets {
    const struct node_flows *flows;
    struct vm_replicas *store;
    struct node_target *first;
    struct os_timer tick;
};

/* *targets must be zeroed, and must not move afterwards. Close it even after an error. */
enum ppn_error node_targets_open(struct node_targets *targets, const struct node_flows *flows,
                                 struct ppn_failure *failure) PPN_CHECK;
void node_targets_close(struct node_targets *targets);

struct node_target *node_targets_find(const struct node_targets *targets,
                                      const struct ppn_request_id *vm);
void node_targets_order(struct node_targets *targets, const struct ppn_node_id *from,
                        const struct wire_replica *message);
/* Handles a source's message about snapshots. */
void node_targets_snapshots(struct node_targets *targets, const struct ppn_node_id *from,
                            const struct wire_replica *message);
/* Whether the replica of this VM has space for an update, according to the VM's latest listing. */
enum ppn_error node_targets_check_update(const struct node_targets *targets,
                                         const struct ppn_request_id *vm,
                                         struct ppn_failure *failure) PPN_CHECK;
/* Adds a target for a replica that was put into the store without an order. */
void node_targets_add(struct node_targets *targets, const struct ppn_request_id *vm);
/* Call it when a member has connected. If its daemon has started anew, the member gets the reports
 * of its replicas at once, because its files may have been restored. */
void node_targets_connected(struct node_targets *targets, const struct ppn_node_id *member,
                            uint64_t boot);
/* Schedules a refresh of all replicas. */
void node_targets_schedule_refresh(struct node_targets *targets);
/* Finds the member that owns the VM or owned it last, as far as this node knows. */
bool node_targets_owner(const struct node_target *target, struct node_member *owner);
