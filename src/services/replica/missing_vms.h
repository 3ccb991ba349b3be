// SPDX-License-Identifier: ISC
#pragma once

/* Finds the VMs that this machine has lost without removing them, for example because its files
 * were restored from an older backup. The machine knows of such a VM only because the replica's
 * machine keeps reporting the replica to its owner, or because it has an older replica itself.
 * Nothing is stored, and a report affects only the list of problems.
 *
 * A VM stops being missing when it is back, another machine takes it over, or its replica is deleted
 * or no longer reported. */

#include "services/replica/replica_link.h"
#include "vm/replica/core/replica_missing.h"

struct alert_missing_vms;
struct node_senders;
struct node_replicas;
struct vm_replicas;

/* Returns what a machine has last said about its missing VMs. That is part of its health report,
 * which a higher layer keeps (services/monitor/health.h). */
struct node_missing_hook {
    const struct alert_missing_vms *(*of)(const void *context, const struct ppn_node_id *node);
    const void *context;
};

void node_replicas_set_missing_hook(struct node_replicas *replicas, struct node_missing_hook hook);
/* Calls the hook. Returns NULL if there is no hook. */
const struct alert_missing_vms *node_replicas_missing_of(const struct node_replicas *replicas,
                                                         const struct ppn_node_id *node);

struct node_missing_list {
    const struct node_senders *senders;
    int64_t opened_ms;
    struct replica_missing reports;
};

/* Whether the VM is neither here nor anywhere else, and nobody has removed it here. */
bool node_vm_is_missing(const struct node_senders *senders, const struct ppn_request_id *vm);

/* Handles an unsolicited report from a target. */
void node_missing_vms_report(struct node_missing_list *missing, const struct ppn_node_id *from,
                             const struct wire_replica *message);
/* Removes the VMs that are no longer missing, and adds those that have a replica only in `store`.
 * Returns false while the list may be incomplete, because the daemon has only just started. */
bool node_missing_vms_review(struct node_missing_list *missing, const struct vm_replicas *store);
